package userservice_test

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// fleetRun returns a run in which so many instances handled a rate, with 3 connections each.
func fleetRun(t *testing.T, count int, handled float64, sets ...string) model.Run {
	t.Helper()
	r := retrying(t, "at-"+strconv.Itoa(count), 2*handled, handled, append(sets, "service.count="+strconv.Itoa(count))...)
	r.Result.Utilization = &result.Utilization{DatabaseConnections: new(3 * float64(count)), FastestAckSeconds: new(0.02)}
	r.Result.Service.Path = &result.MessagePath{BodyBytes: 600, Retry: []string{"wait"}, Parking: "parked", Limits: &result.QueueLimits{}}
	r.Result.Service.CPUCores, r.Result.Service.MemoryPeakBytes = new(0.01*float64(count)), new(1e8*float64(count))
	r.Result.Work = &result.Work{CommitsPerMessage: new(0.5), PublishesPerMessage: new(1.0)}
	r.Result.Inbox.WALBytesPerMessage = new(300.0)
	r.Result.Environment.Postgres.Settings = map[string]string{"max_connections": "100"}
	return r
}

// blocked returns a run with a database outage of 20 s, after which the oldest message was so old.
func blocked(t *testing.T, oldest float64) model.Run {
	t.Helper()
	r := retrying(t, "blocked", 5, 5, "load.duration=40s", "faults=[{kind: postgres.stop, from: 2s, for: 20s}]")
	r.Result.Faults = []result.Fault{{Kind: profile.FaultPostgresStop, StartSeconds: 2, EndSeconds: 22}}
	r.Result.OldestAge.Unsettled, r.Result.Messages.Offered = &result.Age{Max: oldest}, 200
	return r
}

// blackFriday asks for five times 100 msg/s for two hours, with an outage of 10 minutes.
func blackFriday(t *testing.T, change func(*plan.Request)) plan.Request {
	t.Helper()
	req := plan.Request{Rate: 100, Peak: 500, PeakFor: 2 * time.Hour, Outage: 10 * time.Minute, SLOs: plantest.SLO(t, model.OldestPath+"<15m"), Stacks: 1, Queues: 1}
	if change != nil {
		change(&req)
	}
	return req
}

func planFleet(t *testing.T, req plan.Request, runs ...model.Run) *userservice.Answer {
	t.Helper()
	return must.Get(userservice.Build(req, runs[0].Profile, runs))(t)
}

// In a queue that keeps its order, the last message of the peak waits (500 x 7200 + 600 C) / C - 7200 seconds at a capacity C.
// That is 900 s at 480 msg/s, and without the outage at 444.
func TestFleet_agreesWithArithmetic(t *testing.T) {
	t.Parallel()
	made := planFleet(t, blackFriday(t, func(r *plan.Request) { r.Arrivals = "constant" }), fleetRun(t, 1, 10), fleetRun(t, 2, 20), blocked(t, 20))
	plantest.WantText(t, made.Plan, "UNDECIDED  53 instances may be enough: the oldest-message age would be 10 min 0 s, within its limit of 15 min, if each beyond the 2 that ran adds 10 msg/s",
		"for a peak of 500 msg/s for 2 h, with a database outage of 10 min",
		"49 instances without an outage (extrapolated)", "159 per database; the test server allows 100", "keeps its messages in order")
	f, d := made.Fleet, made.Demand
	plantest.Near(t, "oldest age", *made.Simulated.OldestAgeMaxSeconds, 600, 0.01)
	plantest.Near(t, "backlog", *made.Simulated.BacklogMessages, 500*600, 0.01)
	plantest.Near(t, "drain, by 30 msg/s until the peak ends and by 430 after it", *made.Simulated.DrainSeconds, 6600+(300_000-30*6600)/430, 0.01)
	plantest.Near(t, "the worst moment, the start of the peak", *f.OutageFromSeconds, 900, 0.05)
	plantest.Near(t, "disk", *d.BrokerDiskBytes, 300_000*1000+512<<20, 0.01)
	if *d.AtPeak.Commits != 250 || *d.AtPeak.Messages != 1000 || *d.AtPeak.WALBytes != 150_000 || *d.AtCapacity.Commits != 265 {
		t.Errorf("demand %+v", d)
	}
	if s := f.Scaler; s.Min < 12 || s.Min == 53 || s.Max != 53 || s.OldestSeconds >= 900 || s.OldestSeconds < 600 || s.MeanInstances >= 53 {
		t.Errorf("scaler %+v", s)
	}
	if q := f.Queues; q.Work != "orders" || !slices.Equal(q.Retry, []string{"wait"}) || q.Parking != "parked" {
		t.Errorf("queues %+v", q)
	}
	if screen := plantest.Screen(made.Plan, 80); strings.Contains(screen, "…") {
		t.Errorf("the screen is cut:\n%s", screen)
	}
}

// 1 % of 3.7 million messages fail once, and about four of them three times.
func TestFleet_countsRareFailures(t *testing.T) {
	t.Parallel()
	req := blackFriday(t, func(r *plan.Request) {
		r.Outage, r.StatedRetries = 0, []string{"topology.tiers=[30s, 5m, 30m]", "retry.attempts=9"}
	})
	req.KeysSetByUser = []string{"service.dependency"}
	const fails = "service.dependency.down=0.01"
	plantest.WantText(t, planFleet(t, req, fleetRun(t, 1, 100, fails), fleetRun(t, 8, 800, fails)).Plan, "MISSED", "expected 35 min 30 s")
}

func TestFleet_refusesWhatNoRunCanAnswer(t *testing.T) {
	t.Parallel()
	p := fleetRun(t, 1, 100).Profile
	for says, change := range map[string]func(*plan.Request){
		"five times the rate is --peak 500":    func(r *plan.Request) { r.Peak = 5 },
		"must be from --rate":                  func(r *plan.Request) { r.Peak = math.NaN() },
		"need each other":                      func(r *plan.Request) { r.PeakFor = 0 },
		"from 1 s to 32 days":                  func(r *plan.Request) { r.PeakFor = 1000 * time.Hour },
		"the objective of 5 min must be":       func(r *plan.Request) { r.SLOs = plantest.SLO(t, model.OldestPath+"<5m") },
		"say how long a message may wait":      func(r *plan.Request) { r.SLOs = nil },
		"not p99":                              func(r *plan.Request) { r.SLOs = plantest.SLO(t, "latency_seconds.sojourn.p99<1s") },
		"only one of":                          func(r *plan.Request) { r.Day = []float64{1} },
		"no interval above 0":                  func(r *plan.Request) { r.Peak, r.PeakFor, r.Day = 0, 0, []float64{0} },
		"--within needs --backlog or --outage": func(r *plan.Request) { r.Outage, r.Within = 0, time.Minute },
		"--start-time must be from 0 to 24 ":   func(r *plan.Request) { r.StartTime = -1 },
	} {
		req := blackFriday(t, change)
		if err := userservice.CheckRequest(&req, p); !errors.Is(err, model.ErrRequest) || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

func TestProbe_isRepeatedUnshortenedOnlyOnce(t *testing.T) {
	t.Parallel()
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800)}
	req := blackFriday(t, nil)
	repeated := userservice.NextProbe(runs[0].Profile, runs, planFleet(t, req, runs...)).Unshortened()
	if last := repeated.Sets[len(repeated.Sets)-1]; last != "topology.time_scale=1" {
		t.Errorf("the repetition ends with %s", last)
	}
	if again := repeated.Unshortened(); again != nil {
		t.Errorf("it is repeated again: %s", again.Purpose)
	}
}

func TestPlan_takesResetConnectionsForAnOutage(t *testing.T) {
	t.Parallel()
	const reset = "faults=[{kind: network.reset, target: database, from: 2s, for: 20s}]"
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800)}
	req := blackFriday(t, func(*plan.Request) {})
	outage := blocked(t, 20)
	outage.Profile = retrying(t, "reset", 5, 5, "load.duration=40s", reset).Profile
	outage.Result.Faults[0].Kind = profile.FaultReset
	if made := planFleet(t, req, append(runs, outage)...); !made.Met {
		t.Errorf("with that run, the plan is %s: %s", made.Verdict(), made.Undecided)
	}
}
