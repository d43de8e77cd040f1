//go:build all

package userservice_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestScaler_keepsTheEverydayWaitShort(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 100, Day: []float64{0.3, 0.2, 0.5, 1, 0.9, 0.6}, SLOs: plantest.SLO(t, model.OldestPath+"<15m"), Stacks: 1, Queues: 1}
	f := planFleet(t, req, fleetRun(t, 1, 10), fleetRun(t, 12, 120)).Fleet
	if s := f.Scaler; s.Min >= s.Max || *s.EverydaySeconds >= 90 {
		t.Fatalf("scaler %+v, with an everyday wait of %v s", s, *s.EverydaySeconds)
	}
	longer := 0
	for _, moment := range f.Timeline {
		if moment.Scaled.OldestSeconds > *f.Scaler.EverydaySeconds {
			longer++
		}
	}
	if longer > len(f.Timeline)/20 {
		t.Errorf("messages wait longer in %d of %d intervals", longer, len(f.Timeline))
	}
}

func TestRetryStyles(t *testing.T) {
	t.Parallel()
	ask := func(outage time.Duration, age string, stated ...string) plan.Request {
		return plan.Request{Rate: 20, Outage: outage, OutageOf: model.OfDependency, SLOs: plantest.SLO(t, model.OldestPath+"<"+age), StatedRetries: stated}
	}
	limitStorm := func(req plan.Request) plan.Request {
		req.SLOs = append(req.SLOs, plantest.SLO(t, model.StormPath+"<130")...)
		return req
	}
	rejecting := changed([]model.Run{saturated(t)}, func(r *result.Result) {
		r.Service.Attempts.Retries = []result.ServiceRetry{{Messages: 1}}
		r.Service.Consumers[0].Rejected = 1
		r.Faults = []result.Fault{{}} // so that it shows no share of failures
	})
	expiring := func(routes int) []model.Run {
		return changed([]model.Run{saturated(t), shortOutage(t)}, func(r *result.Result) {
			r.Service.Publishes = slices.Repeat([]result.ServicePublishes{{Expiring: true}}, routes)
		})
	}
	neverParks := changed([]model.Run{saturated(t), shortOutage(t)}, func(r *result.Result) {
		if len(r.Faults) > 0 {
			r.Messages.ParkedValid = new(int64(0))
			r.OldestAge.Unsettled.Max = 25.1
		}
	})
	shortTTL := changed([]model.Run{retrying(t, "slow", 500, 25), shortOutage(t)}, func(r *result.Result) { r.Service.Path.Limits.TTLSeconds = 1 })
	steady := plan.Request{Rate: 150, Outage: 10 * time.Minute}
	checkCases(t, map[string]planCase{
		"it only rejects":               {limitStorm(ask(10*time.Minute, "20m", "topology.tiers=[30s]", "retry.attempts=5")), rejecting, []string{"MET", "with a delay of 5m"}},
		"no delay ends with the outage": {ask(10*time.Minute, "15m", "topology.tiers=[10m]", "retry.attempts=5"), rejecting, []string{"MET", "with a delay of 2m"}},
		"a storm is named":              {ask(10*time.Minute, "20m", "topology.tiers=[30s]", "retry.attempts=5"), rejecting, []string{"MET", "with a delay of 2m", "multiply the load on the dependency by 7"}},
		"delays in one queue":           {ask(100*time.Second, "10m"), expiring(1), []string{"UNDECIDED", "the delays of 10s, 1m wait in one queue", "with a delay of 1m: "}},
		"a queue for each":              {ask(100*time.Second, "10m"), expiring(2), []string{"MET", "The current instance is enough: ", "topology.tiers [10s, 1m] [10s, 1m] unchanged"}},
		"a TTL that they reach":         {ask(100*time.Second, "10m"), shortTTL, []string{"UNDECIDED", "with the current settings, messages expire at the work queue's TTL of 1 s"}},
		"it never gave up":              {ask(100*time.Second, "10m"), neverParks, []string{"MET", "The current instance is enough: ", "topology.tiers [10s, 1m] [10s, 1m] unchanged", " at least 4 attempts"}},
		"in a longer outage":            {ask(10*time.Minute, "20m"), neverParks, []string{"MET", "with delays of 10s, 1m, 2m and at least 8 attempts", "keep the retry storm small"}},
		"it waits":                      {steady, []model.Run{fleetRun(t, 1, 100), fleetRun(t, 2, 200), blocked(t, 20)}, []string{"MET", "MET  2 instances are enough: ", "for a load of 150 msg/s", "10 min 0 s"}},
	})
}

func TestVerification_refutesBeyondTheRange(t *testing.T) {
	t.Parallel()
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800)}
	for oldest, want := range map[float64]string{0.5: "MET", 15.3: "UNDECIDED"} {
		made := planFleet(t, peak(t, 500, "15m"), runs...)
		check := must.Get(made.NewCheck(0))(t)
		r := verificationRun(t, runs[0].Profile, check.Sets)
		r.OldestAge.Unsettled = &result.Age{Max: oldest}
		if check.Judge(r, "verify-01"); made.Verdict() != want || (want != "MET" && !strings.Contains(made.Undecided, "refutes the prediction")) {
			t.Errorf("an age of %v s: %s %s", oldest, made.Verdict(), made.Undecided)
		}
	}
}
