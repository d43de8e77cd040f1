// Package plantest has the synthetic results and the assertions that the tests of plans share.
package plantest

import (
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/plandoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// Measured returns a result in which handlers took 5 ms on average, and a publish 2 ms.
func Measured(id string) *result.Result {
	r := &result.Result{Verdict: result.Pass}
	r.Run.ID = id
	r.Environment.Host = result.Host{OS: "linux", CPUs: 8, MemoryBytes: 32 << 30}
	r.Environment.Broker = result.Broker{Product: "RabbitMQ", Version: "4.3.6"}
	r.Environment.Postgres.Version = "18.6"
	r.Latency.Service = &result.Latency{
		Count: 36000,
		Min:   0.002,
		Mean:  0.005,
		P50:   0.0045,
		P90:   0.008,
		P95:   0.009,
		P99:   0.012,
		P999:  0.02,
		Max:   0.04,
	}
	r.Latency.Confirm = &result.Latency{Count: 36000, P50: 0.002}
	r.Rates.Applied = result.Number(1200)
	r.Bottleneck = &result.Bottleneck{Name: result.BottleneckNone}
	return r
}

// FastRun returns a run of any profile whose handlers spent 5 ms in the database.
func FastRun(p *profile.Profile) model.Run {
	measured := Measured("fast")
	measured.Stages = &result.Stages{Database: result.Number(0.005)}
	measured.Latency.Service = &result.Latency{Count: 1000, Min: 0.005, Mean: 0.005, P50: 0.005, P90: 0.005, P95: 0.005, P99: 0.005, P999: 0.005, Max: 0.005}
	return model.Run{Result: measured, Profile: p}
}

// SimulatedRun is FastRun with the figures of a simulation.
func SimulatedRun(t *testing.T, p *profile.Profile) model.Run {
	t.Helper()
	measured := FastRun(p).Result
	c := must.Get(workermodel.Calibrate([]model.Run{FastRun(p)}))(t)

	r := must.Get(workermodel.Simulate(p, c, 0, model.SearchEvents))(t).Result
	r.Run = measured.Run
	r.Run.Seed = p.Seed
	r.Environment = measured.Environment
	r.Stages = measured.Stages
	r.Bottleneck = measured.Bottleneck
	r.Latency.Service = measured.Latency.Service
	r.Latency.Confirm = measured.Latency.Confirm

	r.Verdict = result.Pass
	for _, text := range p.Thresholds {
		r.Thresholds = append(r.Thresholds, r.Threshold(text))
	}
	if !model.AllMet(r.Thresholds) {
		r.Verdict = result.Fail
		r.Run.ExitCode = result.ExitMissed
	}
	return model.Run{Result: r, Profile: p}
}

// Text returns the full text of a plan.
func Text(p *plan.Plan) string { return document.Terminal{}.Full(plandoc.Plan(p, document.Folder{})) }

// Screen returns what a plan prints without --verbose.
func Screen(p *plan.Plan, columns int) string {
	return document.Terminal{Columns: columns}.Screen(plandoc.Plan(p, document.Folder{}))
}

// SLO returns one objective.
func SLO(t *testing.T, text string) []profile.Threshold {
	t.Helper()
	parsed := must.Get(profile.ParseThreshold(text))(t)
	return []profile.Threshold{parsed}
}

// Near checks that a figure is within a share of the wanted one.
func Near(t *testing.T, what string, got, want, share float64) {
	t.Helper()
	if !(math.Abs(got-want) <= share*want) {
		t.Errorf("%s is %v, want %v within %v %%", what, got, want, 100*share)
	}
}

// SeriesDir returns a run directory whose series has the given rows.
func SeriesDir(t *testing.T, rows ...string) string {
	t.Helper()
	dir := t.TempDir()
	text := "elapsed_seconds,applied,refused,ready,breaker_state,fault\n" + strings.Join(rows, "\n") + "\n"
	must.Do(t, os.WriteFile(filepath.Join(dir, result.FileSeries), []byte(text), 0o644))
	return dir
}

var spaces = regexp.MustCompile(`\s+`)

// WantText checks that the full text of a plan contains each text, which may start its headline. Any run of spaces and line ends counts as one space.
func WantText(t *testing.T, made *plan.Plan, wants ...string) {
	t.Helper()
	said := Text(made)
	for _, want := range wants {
		want = spaces.ReplaceAllString(want, " ")
		if words := spaces.ReplaceAllString(said, " "); !strings.Contains(words, want) && !strings.Contains(words, made.Verdict()+" "+result.Capitalised(want)) {
			t.Errorf("no %q in\n%s", want, said)
		}
	}
}
