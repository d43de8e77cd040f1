package stats

import (
	"math"
	"slices"
)

// Level is the steady state of a series of rates: the part that follows its warm-up.
type Level struct {
	Rate    float64 // the mean
	Error   float64 // the standard error of Rate, as a share of it
	Seconds int     // the length of that part
	// Change is the share by which the rate still rises, or falls if it is negative. It is 0 if the rate is level.
	Change float64
	// Lost is the work that was not done during the warm-up, in seconds at Rate. It is 0 unless the rate is level.
	Lost float64

	batches int // the number of groups of seconds from which Error is estimated
}

const (
	// The error is estimated from batches: groups of consecutive seconds with at least batchMessages on average, so
	// that rounding to whole messages hardly counts as noise. An error from fewer than minBatches is not trusted.
	batchMessages = 10
	minBatches    = 5
	// Two halves are level if they differ by less than this share, or than this many standard errors.
	levelTolerance = 0.03
	levelErrors    = 2
)

// LevelOf returns the steady state of rates, which has the messages finished in each second. It tries several
// warm-ups, from 20 % to 50 % of the time since the first message. The part after a warm-up is level if its two halves
// agree, and the level part with the smallest error wins (White 1997). If no part is level, it returns the rate of the
// last quarter of the series, with the Change of the last half.
func LevelOf(rates []float64) Level {
	first := slices.IndexFunc(rates, func(rate float64) bool { return rate > 0 })
	if first < 0 {
		return Level{}
	}
	rates = rates[first:]
	const steps = 6 // from the shortest warm-up to the longest
	var levelParts []Level
	for i := range steps + 1 {
		warmUpShare := 0.2 + 0.3*float64(i)/steps
		if part := describeLevel(rates[int(warmUpShare*float64(len(rates))):]); part.Change == 0 {
			levelParts = append(levelParts, part)
		}
	}
	if len(levelParts) == 0 {
		return describeLastQuarter(rates)
	}
	best := levelParts[0]
	for _, part := range levelParts[1:] {
		if part.batches >= minBatches && part.Error < best.Error {
			best = part
		}
	}
	// A warm-up of 10 s at 70 % of the rate has lost 3 s of work.
	if warmUp := rates[:len(rates)-best.Seconds]; len(warmUp) > 0 && best.Rate > 0 {
		best.Lost = float64(len(warmUp)) * max(0, 1-Mean(warmUp)/best.Rate)
	}
	return best
}

// describeLastQuarter returns the latest rate of a series that still changes. Error and Change are of its last half.
func describeLastQuarter(rates []float64) Level {
	level := describeLevel(rates[len(rates)/2:])
	level.Seconds -= level.Seconds / 2
	level.Rate = Mean(rates[len(rates)-level.Seconds:])
	return level
}

// Growth returns how fast the oldest message's age rises in the last seconds of waits, which has that age for each
// second. The age also varies while consumers keep up, so it returns 0 unless the slope is significantly above 3 %.
func Growth(waits []float64, seconds int) float64 {
	const minSamples = 6
	const maxKeptUp = 0.03 // seconds per second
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
		minSeconds      = 10
		enoughSeconds   = 30
		enoughPrecision = 0.02
		warmUpSeconds   = 40
	)
	level := LevelOf(rates)
	isLevel := level.Change == 0 && level.Seconds >= minSeconds && level.batches >= minBatches
	isPrecise := level.Error <= enoughPrecision || level.Seconds >= enoughSeconds
	isWarm := level.Rate >= expected || len(rates) >= warmUpSeconds
	return isLevel && isPrecise && isWarm && Growth(waits, level.Seconds) == 0
}

// describeLevel returns the Level of a series without a warm-up. It estimates the error from the differences of
// successive batch means (von Neumann 1941), since a trend hardly changes those differences.
func describeLevel(rates []float64) Level {
	level := Level{Rate: Mean(rates), Seconds: len(rates)}
	if level.Rate == 0 {
		level.Change = -1 // the work has stopped, which counts as a fall of 100 %
		return level
	}
	batchSeconds := int(math.Ceil(batchMessages / level.Rate))
	level.batches = len(rates) / batchSeconds
	if level.batches < 2 {
		return level
	}
	var squares float64
	for end := 2 * batchSeconds; end <= len(rates); end += batchSeconds {
		step := Mean(rates[end-batchSeconds:end]) - Mean(rates[end-2*batchSeconds:end-batchSeconds])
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
