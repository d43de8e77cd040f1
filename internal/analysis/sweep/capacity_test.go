package sweep_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// tiedSeries returns a sweep at 20 msg/s, whose cells apply what is offered, up to their capacities.
// The overload of a cell with a capacity of 0 is invalid.
func tiedSeries(t *testing.T, axes []profile.Axis, capacities ...float64) *sweep.Series {
	t.Helper()
	s, _ := sweeptest.SeriesOf(t, axes[0], func(job sweep.Job) *result.Result {
		offered := job.Profile.Load.Rate
		capacity := capacities[job.Cell]
		switch {
		case offered <= 20 || offered <= capacity:
			return sweeptest.Measured(max(20, offered), 20, 1)
		case capacity == 0:
			return sweeptest.Fails(result.Invalid, 5, "the broker was unreachable")
		}
		r := sweeptest.Measured(capacity, 9000, 1)
		r.Signals.FellBehind = result.BehindConsumers
		return r
	})
	s.Axes = axes
	s.Cells = must.Get(sweep.Cells(axes, 0, 1))(t)
	s.Profiles = nil
	for range s.Cells {
		s.Profiles = append(s.Profiles, &profile.Profile{Load: profile.Load{Rate: 20, Duration: 5 * time.Second}})
	}
	return s
}

func screenText(t *testing.T, r *sweep.Report) string {
	t.Helper()
	return doctest.Words(doctest.Screen(t, r))
}

func TestTie_needsHeadroom(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		key            string
		cheaper, other float64
		want           string // the recommended value
		says           string
	}{
		"just enough":        {"workers.prefetch", 30, 40, "1", "Capacity workers.prefetch=1: 30 msg/s, 1.50 times the rate; workers.prefetch=2: 40 msg/s, 2.00 times the rate"},
		"just too little":    {"workers.prefetch", 29.9, 40, "2", "the cheaper one has not shown a capacity of 1.5 times the rate"},
		"concurrency":        {"workers.concurrency", 25, 40, "2", "1.25 times the rate"},
		"ample":              {"workers.prefetch", 900, 900, "1", "workers.prefetch=1: at least 60 msg/s, 3.00 times the rate"},
		"unknown":            {"workers.prefetch", 0, 40, "2", "workers.prefetch=1: not measured"},
		"neither":            {"workers.prefetch", 27, 28, "2", "neither has shown"},
		"the other has less": {"workers.prefetch", 28, 22, "", "both lack headroom"},
		"another key":        {"workers.ack_batch", 21, 40, "1", "the cheaper one wins"},
	} {
		r := must.Get(tiedSeries(t, []profile.Axis{twoValues(tt.key)}, tt.cheaper, tt.other).Go(t.Context()))(t)
		if got := recommendedInJSON(t, r)[tt.key]; got != tt.want || !strings.Contains(screenText(t, r), tt.says) {
			t.Errorf("%s: recommended %q, want %q and %q in\n%s", name, got, tt.want, tt.says, screenText(t, r))
		}
	}
}

func TestTie_needsHeadroomUnderEveryCondition(t *testing.T) {
	t.Parallel()
	axes := []profile.Axis{twoValues("workers.prefetch"), twoValues("network.broker_delay")}
	r := must.Get(tiedSeries(t, axes, 40, 25, 40, 40).Go(t.Context()))(t)
	if !r.IsRecommended(2) || !strings.Contains(screenText(t, r), "workers.prefetch=1 at network.broker_delay=2: 25 msg/s") {
		t.Error(screenText(t, r))
	}
}

func TestTie_closedLoopNeedsNoOverload(t *testing.T) {
	t.Parallel()
	s := tiedSeries(t, []profile.Axis{twoValues("workers.prefetch")}, 0, 0)
	for _, p := range s.Profiles {
		p.Load = profile.Load{Mode: "closed"}
	}
	if r := must.Get(s.Go(t.Context()))(t); !r.IsRecommended(0) || !strings.Contains(screenText(t, r), "workers.prefetch=1: 20 msg/s; workers.prefetch=2: 20 msg/s") {
		t.Error(screenText(t, r))
	}
}

func TestTie_servicePrefetch(t *testing.T) {
	t.Parallel()
	for capacity, want := range map[float64]int{25: 0, 35: 1} {
		s := tiedSeries(t, []profile.Axis{{Key: "service.env.QOS", Values: []string{"8", "2"}}}, 40, capacity)
		changeRuns(s, func(job sweep.Job, r *result.Result) {
			r.Service = &result.UserService{Consumers: []result.ServiceConsumer{{Prefetch: []int{8, 2}[job.Cell]}}}
		})
		if r := must.Get(s.Go(t.Context()))(t); !r.IsRecommended(want) {
			t.Errorf("capacity %v: want cell %d in\n%s", capacity, want+1, screenText(t, r))
		}
	}
}

func TestTie_guaranteeBrokenUnderOverload(t *testing.T) {
	t.Parallel()
	s := tiedSeries(t, []profile.Axis{twoValues("workers.prefetch")}, 40, 40)
	changeRuns(s, func(job sweep.Job, r *result.Result) {
		if job.Cell == 0 && job.Profile.Load.Rate > 20 {
			r.Verdict = result.Fail
			r.Run.ExitCode = result.ExitBroken
		}
	})
	if r := must.Get(s.Go(t.Context()))(t); !r.Broken() || doctest.Document(t, r).Verdict != "UNDECIDED" {
		t.Error(screenText(t, r))
	}
}

// changeRuns has change edit the result of each run.
func changeRuns(s *sweep.Series, change func(sweep.Job, *result.Result)) {
	run := s.Run
	s.Run = func(ctx context.Context, job sweep.Job) (*result.Result, error) {
		r, err := run(ctx, job)
		change(job, r)
		return r, err
	}
}

func TestOverload_warmsUpForSlowHandlersAndDropsOutage(t *testing.T) {
	t.Parallel()
	s := tiedSeries(t, []profile.Axis{twoValues("workers.prefetch")}, 40, 40)
	for _, p := range s.Profiles {
		p.Faults = []profile.Fault{{Kind: profile.FaultWorkersFail, For: time.Second}, {Kind: profile.FaultDelay, For: p.Load.Duration}}
	}
	var last *profile.Profile
	changeRuns(s, func(job sweep.Job, r *result.Result) {
		r.Latency.Sojourn.P50 = 1.8
		last = job.Profile
	})
	must.Get(s.Go(t.Context()))(t)
	if last.Load.Rate != 60 || last.Load.Warmup != 4*time.Second || len(last.Faults) != 1 || last.Faults[0].Kind != profile.FaultDelay {
		t.Errorf("load %+v with faults %+v, want 60 msg/s after 4 s, with only the delay", last.Load, last.Faults)
	}
}

func TestTie_staysBelowTheCeiling(t *testing.T) {
	t.Parallel()
	for highest, tt := range map[float64]struct{ want, says string }{
		20: {"2", "workers.prefetch=1: not checked without --max-rate"},
		25: {"2", "workers.prefetch=1: at least 25 msg/s, 1.25 times the rate"},
		30: {"1", "workers.prefetch=1: at least 30 msg/s, 1.50 times the rate"},
	} {
		s := tiedSeries(t, []profile.Axis{twoValues("workers.prefetch")}, 900, 900)
		s.NoOverload = highest == 20
		if !s.NoOverload {
			s.MaxRate = highest
		}
		var offered float64
		changeRuns(s, func(job sweep.Job, _ *result.Result) { offered = max(offered, job.Profile.Load.Rate) })

		r := must.Get(s.Go(t.Context()))(t)
		if got := recommendedInJSON(t, r)["workers.prefetch"]; offered != highest || got != tt.want || !strings.Contains(screenText(t, r), tt.says) {
			t.Errorf("up to %v: offered %v and recommended %q, want %q and %q in\n%s", highest, offered, got, tt.want, tt.says, screenText(t, r))
		}
	}
}
