package planrun

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/input/recording"
	"spillway/internal/profile"
)

// ReadTraffic gives a request the traffic of a file, and returns a description of how it was read. A mean
// above 0 scales the traffic to that rate. The error has no exit code.
func ReadTraffic(req *plan.Request, path string, mean float64) (description string, err error) {
	file, err := readTrafficFile(path, mean)
	if err == nil && file.traffic.Span() < req.Outage {
		err = fmt.Errorf("the traffic lasts %s, which is shorter than the --outage of %s; use a longer recording (it has %s)",
			spanText(file.traffic.Span()), spanText(req.Outage), profile.Printable(file.reading))
	}
	if err == nil {
		req.Traffic, file.hardDays, err = file.traffic.HardestDays()
	}
	if err != nil {
		return "", fmt.Errorf("--traffic %s: %w", profile.Printable(path), err)
	}
	req.Rate = file.traffic.Mean()
	reading := profile.Printable(file.reading)
	notes := file.describe(mean)
	req.TrafficFile = &plan.TrafficFile{Name: profile.Printable(filepath.Base(path)), Reading: reading, Notes: notes}
	if start := file.start; start != nil {
		req.TrafficFile.Start = &start.Time
		req.TrafficFile.IsUTC = start.IsUTC
		req.TrafficFile.Days = file.hardDays
	}
	return profile.Printable(path) + ": " + reading + "\n  " + strings.Join(notes, "\n  "), nil
}

// trafficFile is the traffic of a file, and how it was read. Its figures are from before any scaling.
type trafficFile struct {
	traffic    *plan.Traffic
	start      *recording.Start // may be nil
	reading    string
	notes      []string
	hardDays   []int // the days that are planned for, from 1; nil for all
	mean       float64
	peak       float64
	peakWindow time.Duration // the time over which peak is the mean
}

// readTrafficFile reads a file in either layout. A mean above 0 scales its traffic to that rate.
func readTrafficFile(path string, mean float64) (trafficFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return trafficFile{}, err
	}
	defer file.Close()
	recorded, err := recording.Read(file)
	switch {
	case err != nil:
		return trafficFile{}, err
	case recorded.Intervals != nil:
		return trafficOfIntervals(recorded.Intervals, mean), nil
	default:
		return trafficOfArrivals(recorded.Arrivals, mean)
	}
}

func trafficOfIntervals(intervals *recording.Intervals, mean float64) trafficFile {
	traffic := plan.IntervalTraffic(intervals.Rates, intervals.Step, mean)
	sum := 0.0
	for _, rate := range intervals.Rates {
		sum += rate
	}
	file := trafficFile{
		traffic:    traffic,
		reading:    fmt.Sprintf("%s intervals of %s, read from %s", format.Count(len(intervals.Rates)), spanText(intervals.Step), intervals.Reading),
		start:      intervals.Start,
		notes:      intervals.Notes,
		mean:       sum / float64(len(intervals.Rates)),
		peak:       slices.Max(intervals.Rates),
		peakWindow: intervals.Step,
	}
	if intervals.Step > time.Minute {
		file.notes = append(file.notes, "the plan cannot see bursts within "+spanText(intervals.Step)+"; export shorter intervals if there are any")
	}
	return file
}

// trafficOfArrivals converts a file with one row for each message. It asks for the unit of times without
// one that may be milliseconds: they would last for months, or are whole numbers more than a second apart.
func trafficOfArrivals(arrivals *recording.Arrivals, mean float64) (trafficFile, error) {
	const maxGuessedSpan = 32 * plan.Day
	times := arrivals.Times
	span := times[len(times)-1]
	isSparse := arrivals.Whole && span > time.Duration(len(times))*time.Second
	mayBeMilliseconds := isSparse || span > maxGuessedSpan
	if arrivals.Guessed && mayBeMilliseconds {
		return trafficFile{}, fmt.Errorf("line %d: are the times in %s seconds? name the column time_s if they are, or time_ms, time_us or time_ns", arrivals.Line, arrivals.Column)
	}
	traffic := plan.RecordedTraffic(times, mean)
	window := min(time.Minute, traffic.Span())
	file := trafficFile{
		traffic:    traffic,
		reading:    fmt.Sprintf("%s arrivals, one in each row, read from %s as %s", format.Count(len(times)), arrivals.Column, arrivals.Unit),
		start:      arrivals.Start,
		mean:       float64(len(times)) / traffic.Span().Seconds(),
		peak:       float64(mostWithin(times, window)) / window.Seconds(),
		peakWindow: window,
	}
	if arrivals.Sorted {
		file.notes = []string{recording.NoteOnSorting}
	}
	return file, nil
}

// mostWithin returns the most arrivals in a window that begins at a whole second.
func mostWithin(times []time.Duration, window time.Duration) (most int) {
	first := 0
	for last, at := range times {
		from := at.Truncate(time.Second) + time.Second - window
		for times[first] < from {
			first++
		}
		most = max(most, last-first+1)
	}
	return most
}

// describe returns the figures and the notes of the file, so that a user notices a wrong column or unit.
func (t *trafficFile) describe(scaledMean float64) []string {
	figures := fmt.Sprintf("it lasts %s, with a mean of %s and a peak of %s over %s",
		spanText(t.traffic.Span()), format.Rate(t.mean), format.Rate(t.peak), spanText(t.peakWindow))
	if scaledMean > 0 {
		figures += fmt.Sprintf("; --rate scales these to %s and %s", format.Rate(scaledMean), format.Rate(t.peak*scaledMean/t.mean))
	}
	lines := append([]string{figures}, t.notes...)
	if len(t.hardDays) > 0 {
		days := make([]string, len(t.hardDays))
		for i, day := range t.hardDays {
			days[i] = strconv.Itoa(day)
		}
		lines = append(lines, "the plan joins the days with its busiest minutes, hours and week, counted from its start: "+strings.Join(days, ", "))
	}
	for i, line := range lines {
		lines[i] = profile.Printable(line)
	}
	return lines
}

// spanText formats whole seconds, such as "30 d 2 h 5 s".
func spanText(span time.Duration) string {
	var parts []string
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "min"}, {time.Second, "s"}} {
		if span >= unit.length {
			parts = append(parts, fmt.Sprintf("%d %s", span/unit.length, unit.name))
			span %= unit.length
		}
	}
	return strings.Join(parts, " ")
}
