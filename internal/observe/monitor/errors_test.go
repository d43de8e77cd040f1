package monitor

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"spillway/internal/event"
	"spillway/internal/result"
)

func reported(table *Errors) []result.ErrorCount {
	var res result.Result
	table.Report(nil, &res, nil)
	return res.Errors.Handlers
}

func TestErrors_maskedBeforeTruncation(t *testing.T) {
	t.Parallel()
	table := NewErrors(strings.NewReplacer("hunter2", "xxxxx").Replace, 0)
	padding := strings.Repeat(".", maxErrorLength-3)
	table.Handled(event.Handled{Result: event.Applied})
	table.Handled(event.Handled{Result: event.Early, Error: "not an error"})
	table.Handled(event.Handled{Result: event.Permanent, Error: padding + "hunter2"})
	for port := range 2 {
		table.Handled(event.Handled{Result: event.Transient, Error: "login hunter2: tcp a:" + strconv.Itoa(port) + "->b:5432"})
	}
	want := []result.ErrorCount{{Text: "login xxxxx: tcp a:<port>->b:5432", Class: "transient", Count: 2}, {Text: padding + "xxx…", Class: "permanent", Count: 1}}
	if got := reported(table); !slices.Equal(got, want) {
		t.Errorf("errors = %v, want %v", got, want)
	}
}

func TestErrors_countsTimeouts(t *testing.T) {
	t.Parallel()
	table := NewErrors(strings.Clone, 10)
	table.Handled(event.Handled{Result: event.Transient, Started: 5, Finished: 15})
	table.Handled(event.Handled{Result: event.Transient, Started: 5, Finished: 14})
	table.Handled(event.Handled{Result: event.Applied, Started: 5, Finished: 15})

	var res result.Result
	table.Report(nil, &res, nil)
	if n := *res.Errors.TimedOut; n != 1 {
		t.Errorf("%d timed out, want 1", n)
	}
}

func TestErrors_bounded(t *testing.T) {
	t.Parallel()
	table := NewErrors(strings.Clone, 0)
	const n = 3 * maxTrackedErrors
	for i := range n {
		table.Handled(event.Handled{Result: event.Transient, Error: "port " + strconv.Itoa(i)})
	}
	if len(table.counts) > maxTrackedErrors+1 {
		t.Errorf("%d texts in memory, want at most %d", len(table.counts), maxTrackedErrors+1)
	}
	got, rest := reported(table), result.ErrorCount{Class: "transient", Count: n - maxListedErrors}
	if len(got) != maxListedErrors+1 || got[maxListedErrors] != rest {
		t.Errorf("errors = %v, want %d texts and then %v", got, maxListedErrors, rest)
	}
}
