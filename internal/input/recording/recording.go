// Package recording reads recorded traffic from a table, in two layouts: one row for each message,
// or a rate or count for each interval, as monitoring exports it. The second layout may also be a
// response of Prometheus in JSON.
//
// It takes only what a file proves, which kind.go decides. What a file leaves open is a QuestionError, whose
// choices are statements such as ":2=msg/s". No row is left out without a note.
package recording

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// Limits of a file.
const (
	// MaxArrivals limits the arrivals, which take 8 bytes each and are sorted in place.
	MaxArrivals = 10_000_000
	// MaxIntervals limits the intervals, which take about 200 bytes each while they are read. It is
	// enough for a month in steps of 5 s, and for MaxSpan in steps of a minute.
	MaxIntervals = 600_000
	// MaxSpan limits the time that Read takes: a year, with room for an export of 13 months.
	MaxSpan = 400 * day
	// MaxBytes allows MaxArrivals lines of about 100 bytes.
	MaxBytes = 1 << 30
	// MaxProblems limits the problems that ReadArrivals returns, since a file in the wrong format has
	// one on every line.
	MaxProblems = 20
	// maxReplaySpan is arrival.MaxSpan.
	maxReplaySpan time.Duration = 1 << 53
	// headRows is the number of rows used to detect the layout.
	headRows = 1000
)

var errLongTraffic = fmt.Errorf("it lasts more than %d days", MaxSpan/day)

// Traffic is a file in either layout. Exactly one field is set.
type Traffic struct {
	Arrivals  *Arrivals
	Intervals *Intervals
}

func (t Traffic) addNotes(notes ...string) {
	if t.Arrivals != nil {
		t.Arrivals.Notes = append(t.Arrivals.Notes, notes...)
	} else {
		t.Intervals.Notes = append(t.Intervals.Notes, notes...)
	}
}

// Read reads a file in either layout, with the statement from SplitName. The error describes only the first problem. A
// QuestionError has figures only if r is an io.Seeker at its start, since each choice is another pass.
func Read(r io.Reader, statement string) (Traffic, error) {
	s := source{from: r, maxBytes: MaxBytes, maxArrivals: MaxArrivals, maxSpan: MaxSpan}
	traffic, err := s.read(statement)
	return traffic, FirstProblem(err)
}

// ReadArrivals is Read for a replay. arrival.ReadReplay describes the format and the errors.
func ReadArrivals(r io.Reader, statement string) (Arrivals, error) {
	s := source{from: r, maxBytes: MaxBytes, maxArrivals: MaxArrivals, maxSpan: maxReplaySpan, isReplay: true}
	traffic, err := s.read(statement)
	if err != nil {
		return Arrivals{}, err
	}
	return *traffic.Arrivals, nil
}

// FirstProblem shortens an error of ReadArrivals to one message. It returns other errors unchanged.
func FirstProblem(err error) error {
	joined, isJoined := err.(interface{ Unwrap() []error }) // not errors.As: a QuestionError that wraps one keeps its choices
	if !isJoined {
		return err
	}
	problems := joined.Unwrap()
	if len(problems) == 1 {
		return problems[0]
	}
	return fmt.Errorf("%w (later lines have problems too)", problems[0])
}

// Figures describe traffic, so that a user notices a wrong column or unit.
type Figures struct {
	Span       time.Duration
	Mean, Peak float64       // messages per second
	PeakWindow time.Duration // the time over which Peak is the mean
}

// Figures returns the figures of a file that was read.
func (t Traffic) Figures() Figures {
	if t.Arrivals != nil {
		times := t.Arrivals.Times
		span := times[len(times)-1].Truncate(time.Second) + time.Second
		window := min(time.Minute, span)
		return Figures{Span: span, Mean: float64(len(times)) / span.Seconds(), Peak: float64(mostWithin(times, window)) / window.Seconds(), PeakWindow: window}
	}

	rates := t.Intervals.Rates
	sum := 0.0
	for _, rate := range rates {
		sum += rate
	}
	step := t.Intervals.Step
	return Figures{Span: time.Duration(len(rates)) * step, Mean: sum / float64(len(rates)), Peak: slices.Max(rates), PeakWindow: step}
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

// agreeWith reports whether no figure differs by more than a tenth.
func (f Figures) agreeWith(other Figures) bool {
	agree := func(a, b float64) bool { return max(a, b) <= 1.1*min(a, b) }
	return agree(f.Mean, other.Mean) && agree(f.Peak, other.Peak) && agree(f.Span.Seconds(), other.Span.Seconds())
}

// String returns the figures for a choice.
func (f Figures) String() string {
	rate := func(value float64) string {
		if value >= 100 {
			return fmt.Sprintf("%.0f msg/s", value)
		}
		return fmt.Sprintf("%.3g msg/s", value)
	}
	return fmt.Sprintf("mean %s, peak %s, for %v", rate(f.Mean), rate(f.Peak), f.Span)
}
