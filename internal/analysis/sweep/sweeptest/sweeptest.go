// Package sweeptest builds sweeps for the tests of package sweep and of its renderers.
package sweeptest

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// Measured returns a passed run with the given goodput, sojourn in milliseconds and commits per
// message.
func Measured(goodput, sojourn, commits float64) *result.Result {
	return &result.Result{
		Verdict:    result.Pass,
		Rates:      result.Rates{Applied: &goodput},
		Latency:    result.Latencies{Confirm: &result.Latency{Count: 1000, P99: 0.004}, Sojourn: &result.Latency{Count: 1000, P99: sojourn / 1000}},
		Inbox:      result.Inbox{AppliedPerSecond: &goodput, CommitsPerMessage: &commits},
		OldestAge:  result.OldestAges{Unsettled: &result.Age{Max: 1.5 * sojourn / 1000}},
		RetryStorm: result.Storm{SmoothedPerSecond: new(0.0)},
		Process:    result.Process{MaxRSSBytes: 90 << 20},
	}
}

// Fails returns a run with the given verdict and its cause.
func Fails(verdict result.Verdict, exit int, message string) *result.Result {
	r := Measured(500, 20, 1)
	r.Verdict = verdict
	r.Run.ExitCode = exit
	r.Findings = []result.Finding{{Severity: result.Warning, What: "a remark"}, {Severity: result.Error, What: message}}
	return r
}

// Report returns a report with one run per cell.
func Report(axes []profile.Axis, runs ...*result.Result) *sweep.Report {
	each := make([][]*result.Result, len(runs))
	for i, r := range runs {
		if r != nil {
			each[i] = []*result.Result{r}
		}
	}
	cells, _ := sweep.Cells(axes, 0, 1) // too few cells to fail
	return sweep.NewReport("mine", axes, 1, cells, each, nil)
}

// Final decides a report from one pair for each of the given factors, by which the runner-up's sojourn exceeds the
// best's.
func Final(t *testing.T, r *sweep.Report, times ...float64) {
	t.Helper()
	var a, b compare.Side
	for i, by := range times {
		best := 20 + float64(i%3)
		a.Runs = append(a.Runs, Measured(500, best, 1))
		b.Runs = append(b.Runs, Measured(500, best*by, 1))
	}
	Decide(t, r, a, b, r.Objectives[r.Choice.By])
}

// Decide compares the runs of the final by the given objectives, and has the report decide.
func Decide(t *testing.T, r *sweep.Report, a, b compare.Side, by ...sweep.Objective) {
	t.Helper()
	metrics := make([]compare.Metric, len(by))
	for i, o := range by {
		metrics[i] = o.Metric()
	}
	c, err := compare.Of(a, b, compare.Options{Metrics: metrics, Paired: true})
	if err != nil && !errors.Is(err, compare.ErrNoUsableRuns) {
		t.Fatal(err)
	}
	r.Decide(c)
}

// Delay is an axis with three retry delays of a user's service.
var Delay = profile.Axis{Key: "service.env.RETRY_MS", Values: []string{"100", "3000", "9000"}}

// With returns a fast run, changed.
func With(change func(r *result.Result, m *result.Messages)) *result.Result {
	r := Measured(500, 5, 1)
	r.Messages.ParkedValid = new(int64(0))
	r.Messages.ExpiredValid = new(int64(0))
	change(r, &r.Messages)
	return r
}

// Parks returns a fast run that parked this number of valid messages.
func Parks(valid int64) *result.Result {
	return With(func(_ *result.Result, m *result.Messages) {
		m.Parked = valid
		m.ParkedValid = &valid
	})
}

// SeriesOf returns a sweep of one axis, and the directories of the runs that it requested.
func SeriesOf(t *testing.T, axis profile.Axis, run func(sweep.Job) *result.Result) (*sweep.Series, *[]string) {
	t.Helper()
	s := &sweep.Series{Name: "mine", Axes: []profile.Axis{axis}, Repeat: 2, Pairs: 8, StopEarly: true}
	s.Cells = must.Get(sweep.Cells(s.Axes, 0, 1))(t)
	for range s.Cells {
		s.Profiles = append(s.Profiles, &profile.Profile{})
	}
	var dirs []string
	s.Run = func(_ context.Context, job sweep.Job) (*result.Result, error) {
		dirs = append(dirs, filepath.ToSlash(job.Dir))
		return run(job), nil
	}
	return s, &dirs
}
