package stats

import (
	"math"
	"slices"
)

// Level is the part of a series of rates that follows its start.
type Level struct {
	Rate    float64 // the mean
	Error   float64 // the standard error of Rate, as a share of it
	Seconds int
	// Change is the share by which the rate still rises, or falls if it is negative. It is 0 if the rate is level.
	Change float64
	// Lost is the work that the start lacked, in seconds at Rate. It is 0 unless the rate is level.
	Lost float64

	batches int
}

const (
	// A batch has enough messages that rounding to whole ones hardly counts as noise.
	batchMessages = 10
	minBatches    = 5
	// Two halves are level if they differ by less than this share, or than this many standard errors.
	levelTolerance = 0.03
	levelErrors    = 2
)

// LevelOf returns the level part of the messages that were finished in consecutive seconds. That is an end of the
// series whose halves agree, with between a half and four fifths of the seconds since the first message. Of several, it
// is the one with the smallest error (White 1997). If there is none, it returns the last quarter, with its Change.
func LevelOf(rates []float64) Level {
	first := slices.IndexFunc(rates, func(rate float64) bool { return rate > 0 })
	if first < 0 {
		return Level{}
	}
	rates = rates[first:]
	const starts = 6 // to try
	var level, best Level
	for i := range starts + 1 {
		share := 0.2 + 0.3*float64(i)/starts
		level = describeLevel(rates[int(share*float64(len(rates))):])
		isBetter := level.batches >= minBatches && level.Error < best.Error
		if isBest := best.Seconds == 0 || isBetter; isBest && level.Change == 0 {
			best = level
		}
	}
	if start := rates[:len(rates)-best.Seconds]; best.Seconds > 0 {
		if len(start) > 0 && best.Rate > 0 {
			best.Lost = float64(len(start)) * max(0, 1-Mean(start)/best.Rate)
		}
		return best
	}
	level.Seconds -= level.Seconds / 2
	level.Rate = Mean(rates[len(rates)-level.Seconds:])
	return level
}

// Growth returns by how much a wait that is sampled each second has grown per second, over the last so many samples. It
// is 0 unless that is significant, and more than consumers that keep up can cause.
func Growth(waits []float64, seconds int) float64 {
	const minSamples, maxKeptUp = 6, 0.03
	waits = waits[max(0, len(waits)-seconds):]
	times := make([]float64, len(waits))
	for i := range times {
		times[i] = float64(i)
	}
	if slope := Slope(times, waits); len(waits) >= minSamples && slope.Low > maxKeptUp {
		return slope.Mid
	}
	return 0
}

// HasLevelled reports whether a saturated run may end: its rate is level, and either precise or measured for long
// enough. waits has the age of the oldest message in each second, which must not grow; it may be nil. A rate below
// expected gets more time, since some instances may still be warming up.
func HasLevelled(rates, waits []float64, expected float64) bool {
	const (
		minSeconds, enoughSeconds = 10, 30
		enoughPrecision           = 0.02
		warmUpSeconds             = 40
	)
	level := LevelOf(rates)
	isLevel := level.Change == 0 && level.Seconds >= minSeconds && level.batches >= minBatches
	isPrecise := level.Error <= enoughPrecision || level.Seconds >= enoughSeconds
	isWarm := level.Rate >= expected || len(rates) >= warmUpSeconds
	return isLevel && isPrecise && isWarm && Growth(waits, level.Seconds) == 0
}

// describeLevel estimates the error from the differences of successive batches (von Neumann 1941), which a trend
// hardly changes.
func describeLevel(rates []float64) Level {
	level := Level{Rate: Mean(rates), Seconds: len(rates)}
	if level.Rate == 0 {
		level.Change = -1
		return level
	}
	size := int(math.Ceil(batchMessages / level.Rate))
	level.batches = len(rates) / size
	if level.batches < 2 {
		return level
	}
	var squares float64
	for end := 2 * size; end <= len(rates); end += size {
		step := Mean(rates[end-size:end]) - Mean(rates[end-2*size:end-size])
		squares += step * step
	}
	variance := squares / float64(2*(level.batches-1))
	level.Error = math.Sqrt(variance/float64(level.batches)) / level.Rate
	half := len(rates) / 2
	change := (Mean(rates[half:]) - Mean(rates[:half])) / level.Rate
	if math.Abs(change) > max(levelTolerance, levelErrors*2*level.Error) { // a difference of halves has twice the error
		level.Change = change
	}
	return level
}
