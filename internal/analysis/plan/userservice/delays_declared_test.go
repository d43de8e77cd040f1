package userservice_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
)

func TestDeclaredDelay_isKnown(t *testing.T) {
	t.Parallel()
	// Each run has the queues of shortOutage, and the given retries.
	outageRun := func(incomplete string, retries ...result.ServiceRetry) model.Run {
		r := shortOutage(t)
		r.Result.Service.Attempts.Retries = retries
		r.Result.Service.Shortened = &result.ShortenedDelays{Incomplete: incomplete, Queues: []result.ShortenedQueue{
			{Name: "10s", ProductionTTLSeconds: 10, TTLSeconds: 1}, {Name: "1m", ProductionTTLSeconds: 60, TTLSeconds: 6},
		}}
		return r
	}
	waited := func(seconds float64) result.ServiceRetry {
		return result.ServiceRetry{Messages: 200, MinWaitSeconds: seconds}
	}
	expiring := outageRun("", waited(3), waited(6.1))
	expiring.Result.Service.Publishes = []result.ServicePublishes{{Expiring: true}}
	unshortened := withRetryQueues([]model.Run{saturated(t)}, retryQueue("wait", 2*time.Second, 0))[0]
	unshortened.Result.Run.ID = "unshortened"
	unshortened.Result.Service.Consumers[0].Acked = 10_000 // so that few attempts fail
	unshortened.Result.Service.Attempts.Retries = []result.ServiceRetry{waited(9)}
	for name, row := range map[string]struct {
		run  model.Run
		want []float64
	}{
		"behind a backlog":           {outageRun("", waited(3), waited(6.1), waited(9)), []float64{10, 60}},
		"in a run at full length":    {unshortened, []float64{2}},
		"at too small a scale":       {outageRun("too small", waited(1.01), waited(6.01)), []float64{10, 60}},
		"either queue would fit":     {outageRun("", waited(3), waited(9)), nil},
		"it passed no queue":         {outageRun("", waited(0.5)), nil},
		"it also waits itself":       {outageRun("own waits", result.ServiceRetry{Messages: 200, MinWaitSeconds: 1.01, MinHeldSeconds: 5}), nil},
		"it waits longer, elsewhere": {outageRun("missed", result.ServiceRetry{Messages: 200, MinWaitSeconds: 3, QueueEmpty: true}), nil},
		"an expiration is the delay": {expiring, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			made := planOutage(t, plan.Request{Rate: 5, Outage: 30 * time.Second}, saturated(t), row.run)
			var got []float64
			if len(made.Retries) > 0 {
				got = made.Retries[0].DelaysSeconds
			}
			if !slices.Equal(got, row.want) {
				t.Errorf("want delays of %v s:\n%s", row.want, plantest.Text(made.Plan))
			}
		})
	}
}

// A run shows a delay from 250 ms on.
func TestOutageProbe_keepsADeclaredDelayLongEnough(t *testing.T) {
	t.Parallel()
	for ttl, want := range map[time.Duration]string{
		time.Minute:            "topology.time_scale=0.052",
		2 * time.Second:        "topology.time_scale=0.13",
		200 * time.Millisecond: "topology.time_scale=1",
	} {
		runs := withRetryQueues([]model.Run{saturated(t)}, retryQueue("wait", ttl, 0))
		made := planOutage(t, plan.Request{Rate: 20, Outage: 5 * time.Minute}, runs...)
		if !slices.Contains(made.MissingRunSets, want) {
			t.Errorf("with a TTL of %v, it asks for %q", ttl, made.MissingRunSets)
		}
		probe := userservice.NextProbe(runs[0].Profile, runs, made)
		if isShortened := probe.Unshortened() != nil; isShortened && !slices.Contains(probe.Sets, want) {
			t.Errorf("with a TTL of %v, it runs %q", ttl, probe.Sets)
		}
	}
}
