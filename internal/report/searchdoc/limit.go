package searchdoc

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/search"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// limit is the result of one search, for a rate or for an outage.
type limit struct {
	search.Search // with the outcomes of its runs

	low    float64  // the highest value that held, or 0
	high   *float64 // the lowest that failed
	doubts search.Doubts

	reasons map[float64]string // of the last failed run of each value
}

func (l *limit) addRun(value float64, holds bool, because string) {
	l.Probes = append(l.Probes, search.Probe{Value: value, Holds: holds})
	if !holds {
		l.reasons[value] = because
	}
}

// failureReason says why a value has failed, and if other runs passed, since the medians of all may then look sound.
func (l *limit) failureReason(value float64) string {
	if passed, failed := l.Votes(value); passed > 0 && failed > 0 {
		return fmt.Sprintf("in %d of %d runs, %s", failed, passed+failed, l.reasons[value])
	}
	return l.reasons[value]
}

// confidenceText says how many runs support each end of the result, and why the limit may be higher.
func (l *limit) confidenceText() string {
	var held, failed string
	if l.low > 0 {
		passes, _ := l.Votes(l.low)
		held = l.ValueText(l.low) + " passed " + timesText(passes, l.RunsAt(l.low))
	}
	if l.high != nil {
		_, failures := l.Votes(*l.high)
		failed = l.ValueText(*l.high) + " failed " + timesText(failures, l.RunsAt(*l.high))
	}
	return result.Joined("; ", result.RunsText(len(l.Probes))+": "+result.Joined(", ", held, failed), format.Clauses(l.doubtTexts()...))
}

func timesText(n, total int) string {
	if n < total {
		return fmt.Sprintf("%d of %d times", n, total)
	}
	return result.TimesText(n)
}

func (l *limit) doubtTexts() (texts []string) {
	high := l.ValueText(result.OrZero(l.high))
	if l.doubts.CPUShortage != "" {
		texts = append(texts, fmt.Sprintf("spillway was short of CPU at %s (%s), so the system's limit may be higher", high, l.doubts.CPUShortage))
	} else if l.doubts.OnlyNoisy {
		texts = append(texts, high+" failed only in noisy runs, so the limit may be higher")
	}

	if seconds := l.doubts.TooShortSeconds; seconds > 0 {
		texts = append(texts, "the system's limit is unknown, since runs of "+result.DurationText(seconds)+" have too few messages at any lower rate")
	}
	return texts
}

// noteFailure says why the lowest failed value has failed.
func (l *limit) noteFailure(s *document.Section, importance document.Importance) {
	if l.high != nil {
		s.Note(importance, "Failed", "at "+l.ValueText(*l.high)+": "+l.failureReason(*l.high))
	}
}

func outcomeCell(holds bool, word string) document.Cell {
	if holds {
		return document.Cell{Text: word, Tone: document.Good}
	}
	return document.Cell{Text: "failed", Tone: document.Bad}
}

// addClassColumns appends a column for each objective of a class. figures has an item for each row.
func addClassColumns(t *document.Table, figures []search.Figures) {
	var paths []string
	for _, f := range figures {
		for path := range f.OfClasses {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)

	for _, path := range slices.Compact(paths) {
		t.Head = append(t.Head, words.ClassColumnName(path))
		for i, f := range figures {
			text := words.OrDash(f.OfClasses[path], func(x float64) string { return result.ValueText(path, x) })
			t.Rows[i] = append(t.Rows[i], document.Cell{Text: text})
		}
	}
}

// percentileText returns the p50, p95 or p99 of all valid messages, as in "over 19.0 s".
func percentileText(f search.Figures, key string) string {
	if f.Unhandled != nil && f.Unhandled.Latency != nil {
		return f.Unhandled.Latency[key].Text()
	}
	return words.OrDash(map[string]*float64{"p50": f.P50, "p95": f.P95, "p99": f.P99}[key], result.DurationText)
}

var rateAxis = document.Axis{Title: "offered rate (msg/s)", Format: result.NumberText}
