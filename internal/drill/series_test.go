package drill_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/profiles"
)

// fakeRunner returns its statuses in order, and then passes.
type fakeRunner struct {
	statuses []drill.Status
	hangs    bool
	jobs     []drill.Job
	steps    []string
}

func (*fakeRunner) Prepare(context.Context, *profile.Profile) (bool, error) { return true, nil }

func (*fakeRunner) ExitCode(error) int { return result.ExitEnvironment }

func (r *fakeRunner) Run(ctx context.Context, job drill.Job, dir string) drill.Result {
	if r.hangs {
		<-ctx.Done()
	}
	o := drill.Result{Name: job.Name, Status: drill.Pass, Attempts: 1, Folder: dir, Seconds: 12}
	if len(r.jobs) < len(r.statuses) {
		o.Status = r.statuses[len(r.jobs)]
	}
	r.jobs = append(r.jobs, job)
	return o
}

func (r *fakeRunner) series() *drill.Series {
	return &drill.Series{Runner: r, Dir: "out", Reporter: series.Reporter{Progress: func(step string, done, total int, left time.Duration) {
		r.steps = append(r.steps, fmt.Sprintf("%s, %d/%d, %v", step, done, total, left))
	}}}
}

func builtInJob(t *testing.T, name string) drill.Job {
	t.Helper()
	return drill.Job{Name: name, Profile: must.Get(profile.Parse(must.Get(profiles.Drill(name))(t), nil))(t)}
}

func TestSeries_reportsProgressAndRepeatsInconclusive(t *testing.T) {
	t.Parallel()
	job := builtInJob(t, "poison")
	job.Profile.Load.Warmup, job.Profile.Load.Duration = 0, 10*time.Second
	random := drill.Job{Name: drill.RandomName(12), Profile: job.Profile}
	runner := &fakeRunner{statuses: []drill.Status{drill.Inconclusive, drill.Inconclusive, drill.Fail}}
	s := runner.series()
	s.MaxRepeats, s.ReplayFlags = 1, " --broker jetstream"
	must.Do(t, s.Run(t.Context(), []drill.Job{job, random}))
	if want := []string{"drill 1 of 2: poison, 0/2, 30s", "drill 2 of 2: random-12, 1/2, 12s"}; !slices.Equal(runner.steps, want) {
		t.Errorf("steps = %q, want %q", runner.steps, want)
	}
	if first, second := s.Results[0], s.Results[1]; first.Attempts != 2 || second.Attempts != 1 ||
		!slices.Equal(second.Reasons, []string{"to reproduce: spillway drill --random 1 --seed 12 --broker jetstream"}) {
		t.Errorf("outcomes = %+v", s.Results)
	}
}

func TestSeries_timeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := (&fakeRunner{hangs: true}).series()
		must.Do(t, s.Run(t.Context(), []drill.Job{builtInJob(t, "poison")}))
		if o := s.Results[0]; o.Status != drill.Fail || o.ExitCode != result.ExitMissed {
			t.Errorf("outcome = %+v", o)
		}
	})
}

func TestSeries_keepSkipsRedrive(t *testing.T) {
	t.Parallel()
	whole, other, runner := builtInJob(t, "db-outage-long"), builtInJob(t, "poison"), &fakeRunner{}
	s := runner.series()
	s.Keep = true
	must.Do(t, s.Run(t.Context(), []drill.Job{whole, other}))
	if kept := runner.jobs[0].Profile; kept.Redrive.Rate != 0 || whole.Profile.Redrive.Rate == 0 || len(kept.Thresholds)+2 != len(whole.Profile.Thresholds) {
		t.Errorf("redriven at %v/s, with thresholds %q", kept.Redrive.Rate, kept.Thresholds)
	}
	if notes := strings.Join(s.Results[0].Notes, "\n"); !strings.Contains(notes, "spillway redrive out/db-outage-long --dry-run") {
		t.Errorf("notes = %q", notes)
	}
	if runner.jobs[1].Profile != other.Profile || len(s.Results[1].Notes) > 0 {
		t.Errorf("a drill without a redrive was changed: %+v", s.Results[1])
	}
}

func TestPassedBefore(t *testing.T) {
	t.Parallel()
	job := drill.Job{Name: drill.RandomName(5), Profile: must.Get(profile.Parse(drill.Random(5, profile.BrokerRabbitMQ), nil))(t)}
	for name, change := range map[string]func(*result.Result){
		"passed":          func(*result.Result) {},
		"failed":          func(r *result.Result) { r.Verdict, r.Run.ExitCode = result.Fail, result.ExitInternal },
		"invalid":         func(r *result.Result) { r.Verdict, r.Run.ExitCode = result.Invalid, result.ExitInvalid },
		"another profile": func(r *result.Result) { r.Profile = json.RawMessage(`{}`) },
	} {
		dir := t.TempDir()
		res := &result.Result{Verdict: result.Pass, Profile: must.Get(json.Marshal(job.Profile))(t), Run: result.Run{ID: "r"}}
		change(res)
		must.Do(t, result.Write(dir, res))
		if o, passed := drill.PassedBefore(job, dir); passed != (name == "passed") || o.Reused != passed {
			t.Errorf("%s: passed = %v, reused = %v", name, passed, o.Reused)
		}
	}
}

func TestRunSuite_learnsFromDrillsThatAreNotNamed(t *testing.T) {
	t.Parallel()
	source := profile.Source{Name: "p.yaml", Data: []byte("{name: p, load: {rate: 1, duration: 1s}, message: {routing_key: q, body: b.json}, service: {command: [s], queue: q}}")}
	suite := &drill.Suite{Profile: must.Get(profile.Parse(source, nil))(t)}
	runner := &fakeRunner{statuses: []drill.Status{drill.Fail, drill.Fail}}
	s := runner.series()
	s.RunSuite(t.Context(), suite, drill.Select(suite.Profile, drill.ServiceDrills(), []string{"parking-unavailable"}), true,
		func(d *drill.ServiceDrill) (*profile.Profile, string, error) {
			sets, skip := suite.Settings(d)
			p, err := profile.Parse(source, sets)
			return p, skip, err
		})
	var ran []string
	for _, job := range runner.jobs {
		ran = append(ran, fmt.Sprint(job.Name, " ", job.IsReference))
	}
	if !slices.Equal(ran, []string{"steady-load true", "poison-message true", "parking-unavailable false"}) || len(s.Results) != 1 || s.Results[0].Status != drill.Pass {
		t.Errorf("ran %q, with the outcomes %+v", ran, s.Results)
	}
}
