package planrun

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/console"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
	"spillway/profiles"
)

// fakeRuns returns options whose runs need no servers: each stores the result of a steady run with the verdict.
// made receives their directories.
func fakeRuns(t *testing.T, verdict result.Verdict, made *[]string) RunOptions {
	t.Helper()
	execute := func(_ context.Context, o run.Options) (*result.Result, error) {
		*made = append(*made, filepath.Base(o.Dir))
		r := &result.Result{Verdict: verdict, Dir: o.Dir}
		r.Run.ID = o.RunID
		r.Latency.Service = &result.Latency{Count: 36000, Min: 0.002, Mean: 0.005, P50: 0.0045, P90: 0.008, P95: 0.009, P99: 0.012, P999: 0.02, Max: 0.04}
		r.Latency.Confirm = &result.Latency{Count: 36000, P50: 0.002}
		r.Rates.Applied = result.Number(1200)
		must.Do(t, os.MkdirAll(o.Dir, 0o755))
		must.Do(t, os.WriteFile(filepath.Join(o.Dir, result.FileProfile), profile.Marshal(o.Profile), 0o644))
		return r, result.Write(o.Dir, r)
	}
	panel := console.NewPanel(console.PanelOptions{Out: io.Discard})
	t.Cleanup(panel.Close)
	return RunOptions{
		Loader: &loader.Loader{Files: traffic.Files{}, Notify: func(string) {}},
		StartRunner: func(context.Context, *profile.Profile) (*experiment.Runner, error) {
			return &experiment.Runner{Panel: panel, Exporter: experiment.NewExporter(experiment.ExportOptions{}), Execute: execute}, nil
		},
	}
}

func newPlanner(t *testing.T) *Planner {
	t.Helper()
	noCeiling := func(*profile.Profile) experiment.Ceiling { return experiment.Ceiling{} }
	return &Planner{Request: plan.Request{Rate: 50, OutageOf: model.OfDatabase, Stacks: 1, Queues: 1}, Dir: t.TempDir(), Ceiling: noCeiling}
}

func TestMeasure_plansAPeakWithAPercentileAsAConstantRate(t *testing.T) {
	t.Parallel()
	pl := newPlanner(t)
	pl.Request.Peak = 80
	pl.Request.PeakFor = time.Hour
	pl.Request.SLOs = []profile.Threshold{must.Get(profile.ParseThreshold(model.P99Path + "<1s"))(t)}
	must.Do(t, pl.Measure(t.Context(), must.Get(profiles.Resolve("steady"))(t), nil, fakeRuns(t, result.Pass, new([]string))))
	if asked := pl.Plan.Asked; asked.RatePerSecond != 80 || asked.ConstantPeakSeconds != 3600 {
		t.Errorf("asked %+v", asked)
	}
}

func TestMeasure_leavesRunsForTheNextPlan(t *testing.T) {
	t.Parallel()
	var made []string
	measured := newPlanner(t)
	must.Do(t, measured.Measure(t.Context(), must.Get(profiles.Resolve("steady"))(t), nil, fakeRuns(t, result.Pass, &made)))
	if !slices.Equal(made, []string{"run-01"}) || !measured.Plan.Met {
		t.Fatalf("made %q, and the plan is %+v", made, measured.Plan)
	}
	again := newPlanner(t)
	must.Do(t, again.FromRuns([]string{measured.Dir}, nil))
	if got, want := again.Plan.Sets(), measured.Plan.Sets(); !slices.Equal(got, want) {
		t.Errorf("from the stored run: %q, want %q", got, want)
	}
	err := again.Verify(t.Context(), VerifyOptions{RunOptions: fakeRuns(t, result.Invalid, &made)})
	if exit.Code(err) != result.ExitInvalid || made[1] != "verify-01" || again.VerificationRun == nil || again.Plan.Verification != nil {
		t.Errorf("an invalid run must verify nothing: %v, after %q", err, made)
	}
}

func TestMeasure_makesNoPlanFromAnInvalidRun(t *testing.T) {
	t.Parallel()
	pl := newPlanner(t)
	err := pl.Measure(t.Context(), must.Get(profiles.Resolve("steady"))(t), nil, fakeRuns(t, result.Invalid, new([]string)))
	if exit.Code(err) != result.ExitInvalid || !strings.Contains(err.Error(), "no plan: the run of the built-in workers is invalid") || pl.Plan != nil {
		t.Errorf("error %v, plan %+v", err, pl.Plan)
	}
}
