package builtin_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
)

// With a last delay of 5 s, each message of two minutes is retried up to 25 times.
func TestPlan_avoidsARetryStormWithoutAnObjective(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerRabbitMQ, "workers.count=2", "workers.concurrency=8")
	for _, fixed := range [][]string{nil, {"workers.breaker.enabled"}} {
		made := planOn(t, plan.Request{Rate: 20, Outage: 2 * time.Minute, OutageOf: model.OfDependency, KeysSetByUser: fixed}, p)
		if storm := *made.Simulated.PeakReturnsPerSecond; !made.Met || storm > 10*20 || number(t, made, "workers.count") != 2 {
			t.Errorf("with %q fixed, the storm is %v/s:\n%s", fixed, storm, plantest.Text(made))
		}
	}
}

// A minute at 20 msg/s drains within a minute at 40 msg/s, and within 20 s at 80. A worker handles 10 msg/s, and 8.3 with the margin.
func TestPlan_limitsTheDrainAfterAnOutage(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerRabbitMQ, "workers.count=1", "workers.concurrency=1")
	for within, workers := range map[time.Duration]float64{time.Minute: 5, 20 * time.Second: 11} {
		req := plan.Request{Rate: 20, Outage: time.Minute, OutageOf: model.OfDependency, SLOs: plantest.SLO(t, "drain<"+within.String())}
		req.LimitDrainOfOutage()
		made := planOn(t, req, p)
		plantest.Near(t, fmt.Sprint("workers for ", within), number(t, made, "workers.count"), workers, 0.21)
		if !made.Met || made.Asked.WithinSeconds != within.Seconds() || *made.Simulated.DrainSeconds > within.Seconds() {
			t.Errorf("within %v:\n%s", within, plantest.Text(made))
		}
	}
}

func TestPlan_refusesOrMissesAHugeRate(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerRabbitMQ)
	if err := builtin.CheckRequest(&plan.Request{Rate: 1e9, Stacks: 1, Queues: 1}, p); !errors.Is(err, model.ErrRequest) {
		t.Errorf("got %v for a billion messages a second", err)
	}
	wantVerdict(t, planOn(t, plan.Request{Rate: 1e7, KeysSetByUser: []string{"workers.count"}}, p), "MISSED", "the queue grows without bound")
}
