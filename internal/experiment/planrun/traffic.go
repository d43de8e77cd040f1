package planrun

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/input/recording"
	"spillway/internal/model"
	"spillway/internal/profile"
)

// ReadTraffic gives a request the traffic of a file, and returns a description of how it was read. A mean
// above 0 scales the traffic to that rate. The error has no exit code.
func ReadTraffic(req *plan.Request, name string, mean float64) (description string, err error) {
	path, statement := recording.SplitName(name)
	file, err := readTrafficFile(path, statement, mean)
	if err == nil && file.traffic.Span() < req.Outage {
		err = fmt.Errorf("the traffic lasts %s, which is shorter than the --outage of %s; use a longer recording (it has %s)",
			spanText(file.traffic.Span()), spanText(req.Outage), profile.Printable(file.reading))
	}
	if err == nil {
		req.Traffic, file.hardDays, err = file.traffic.HardestDays()
	}
	if err != nil {
		return "", fmt.Errorf("--traffic %s: %w", profile.Printable(name), err)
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
	traffic  *model.Traffic
	start    *recording.Start // may be nil
	reading  string
	notes    []string
	hardDays []int // the days that are planned for, from 1; nil for all
	figures  recording.Figures
}

// readTrafficFile reads a file in either layout. A mean above 0 scales its traffic to that rate.
func readTrafficFile(path, statement string, mean float64) (trafficFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return trafficFile{}, err
	}
	defer file.Close()

	recorded, err := recording.Read(file, statement)
	if err != nil {
		return trafficFile{}, err
	}
	if arrivals := recorded.Arrivals; arrivals != nil {
		reading := fmt.Sprintf("%s arrivals, one in each row, read from %s as %s", format.Count(len(arrivals.Times)), arrivals.Column, arrivals.Unit)
		return trafficFile{traffic: model.RecordedTraffic(arrivals.Times, mean), reading: reading, start: arrivals.Start, notes: arrivals.Notes, figures: recorded.Figures()}, nil
	}

	intervals := recorded.Intervals
	reading := fmt.Sprintf("%s intervals of %s, read from %s", format.Count(len(intervals.Rates)), spanText(intervals.Step), intervals.Reading)
	notes := intervals.Notes
	if intervals.Step > time.Minute {
		notes = append(notes, "the plan cannot see bursts within "+spanText(intervals.Step)+"; export shorter intervals if there are any")
	}
	return trafficFile{traffic: model.IntervalTraffic(intervals.Rates, intervals.Step, mean), reading: reading, start: intervals.Start, notes: notes, figures: recorded.Figures()}, nil
}

// describe returns the figures and the notes of the file, so that a user notices a wrong column or unit.
func (t *trafficFile) describe(scaledMean float64) []string {
	figures := fmt.Sprintf("it lasts %s, with a mean of %s and a peak of %s over %s",
		spanText(t.traffic.Span()), format.Rate(t.figures.Mean), format.Rate(t.figures.Peak), spanText(t.figures.PeakWindow))
	if scaledMean > 0 {
		figures += fmt.Sprintf("; --rate scales these to %s and %s", format.Rate(scaledMean), format.Rate(t.figures.Peak*scaledMean/t.figures.Mean))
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
