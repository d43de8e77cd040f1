package builtin_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/testutil/must"
)

func wantVerdict(t *testing.T, made *plan.Plan, verdict string, texts ...string) {
	t.Helper()
	if made.Verdict() != verdict {
		t.Errorf("want %s:\n%s", verdict, plantest.Text(made))
	}
	plantest.WantText(t, made, texts...)
}

func TestPlan_isUndecidedIfItIgnoresASetting(t *testing.T) {
	t.Parallel()
	for ignored, sets := range map[string][]string{
		"order.policy=sharded":      {"broker=jetstream", "load.aggregates.versions=3", "order.policy=sharded", "workers.count=2", "workers.concurrency=1", "topology.strategy=sleep"},
		"order.policy=wait-for-gap": {"load.aggregates.versions=3", "order.policy=wait-for-gap"},
		"topology.max_length=100":   {"topology.max_length=100"},
		"publish.mode=outbox":       {"publish.mode=outbox"},
	} {
		made := planOn(t, plan.Request{Rate: 10}, onBroker(t, profile.BrokerRabbitMQ, sets...))
		wantVerdict(t, made, "UNDECIDED", "the plan ignores", ignored)
		if !made.Verifiable() || made.NoRunDecides {
			t.Errorf("no run would decide the plan with %s", ignored)
		}
	}
}

// At 45 msg/s, 30 % of the attempts wait a minute for their retry, which JetStream counts as unacked.
func TestPlan_listsMaxAckPendingBeyondItsDefault(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerJetStream, "topology.strategy=backoff", "topology.tiers=[1m]", "workers.fail.transient=0.3", "retry.attempts=20")
	const waiting = 45 * 0.3 / 0.7 * 60
	if limit := number(t, planOn(t, plan.Request{Rate: 45}, p), "jetstream.max_ack_pending"); limit < waiting || limit > 2*waiting {
		t.Errorf("the limit is %v for %v waiting retries", limit, waiting)
	}
	if made := planOn(t, plan.Request{Rate: 10}, p); strings.Contains(plantest.Text(made), "max_ack_pending") {
		t.Errorf("the default is enough:\n%s", plantest.Text(made))
	}
}

func TestPlan_listsThePollIntervalBeyondItsDefault(t *testing.T) {
	t.Parallel()
	for size, isListed := range map[string]bool{"500": true, "100": false} { // a message takes a second
		p := onBroker(t, profile.BrokerKafka, "workers.poll.size="+size, "workers.concurrency=1", "workers.service.mean=1s")
		made := planOn(t, plan.Request{Rate: 2, KeysSetByUser: []string{"workers.poll.size"}}, p)
		if got := slices.Contains(made.Sets(), "workers.poll.max_interval=13m0s"); got != isListed || !made.Met {
			t.Errorf("rounds of %s:\n%s", size, plantest.Text(made))
		}
	}
}

// The retries of three hours at 20 msg/s are 216,000 messages in flight.
func TestPlan_isMissedBeyondTheQuotaOfSQS(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerSQS, "topology.strategy=delayed-retry", "topology.tiers=[10m, 15m]")
	req := plan.Request{Rate: 20, Outage: 3 * time.Hour, OutageOf: model.OfDependency, KeysSetByUser: []string{"workers.breaker.enabled"}}
	made := planOn(t, req, p)
	wantVerdict(t, made, "MISSED", "Amazon SQS allows about 120,000")
	if made.Offer == nil || !slices.Contains(made.Offer.Sets, "workers.breaker.enabled=true") {
		t.Errorf("the breaker is not offered:\n%s", plantest.Text(made))
	}
}

// A full prefetch of 2,000 messages takes 33 minutes.
func TestPlan_hasAConsumerTimeoutOnlyWhereTheBrokerHas(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ queueType, version, verdict string }{
		{"quorum", "4.3.6", "MISSED"},
		{"classic", "4.2.5", "MISSED"},
		{"classic", "4.3.6", "MET"},
	} {
		p := onBroker(t, profile.BrokerRabbitMQ, "topology.queue_type="+tt.queueType, "workers.prefetch=2000", "workers.concurrency=1", "workers.service.mean=1s")
		run := plantest.FastRun(p)
		run.Result.Environment.Broker.Version = tt.version
		wantVerdict(t, planned(t, plan.Request{Rate: 0.5, KeysSetByUser: []string{"workers.prefetch"}}, p, calibrated(t, run)), tt.verdict)
	}
}

// Real runs on RabbitMQ 4.3.6 with this limit were blocked at 3,901 and 3,881 messages.
func TestPlan_memoryAlarmCountsTheIdleBrokerAndItsLog(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerRabbitMQ)
	made := planOn(t, plan.Request{Rate: 100, Size: 64_000, Memory: 400e6}, p)
	plantest.Near(t, "seconds until the alarm", *made.Alarms.MemorySeconds, 39, 0.1)
	plantest.WantText(t, made, "a node should have 1.50 GiB")

	if idle := planOn(t, plan.Request{Rate: 100, Memory: 100e6}, p); *idle.Alarms.MemorySeconds != 0 {
		t.Errorf("below the idle size, the alarm comes after %v s", *idle.Alarms.MemorySeconds)
	}
}

func TestPlan_takesTheOfferedRateOfARunThatKeptUp(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerRabbitMQ, "load.rate=80")
	for handled, verdict := range map[float64]string{73: "MET", 60: "UNDECIDED"} {
		run := plantest.FastRun(p)
		run.Result.Rates.Offered = new(74.0) // by chance
		run.Result.Rates.Applied = &handled
		wantVerdict(t, planned(t, plan.Request{Rate: 80}, p, calibrated(t, run)), verdict)
	}
}

func TestServerProbe_decidesAnOutage(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerRabbitMQ, "workers.count=1", "workers.concurrency=4")
	first := plantest.FastRun(p)
	first.Result.Rates.Applied = new(10.0)
	req := plan.Request{Rate: 10, Outage: time.Minute, OutageOf: model.OfDependency, Within: time.Minute}
	made := planned(t, req, p, calibrated(t, first))
	wantVerdict(t, made, "UNDECIDED", "the plan needs more than 10 msg/s")

	if capped := must.Get(model.WithSets(p, builtin.ServerProbe(made, p, first.Result, 15).Sets))(t); capped.Load.Rate != 15 {
		t.Errorf("the probe has %v msg/s under a limit of 15", capped.Load.Rate)
	}
	if probe := builtin.ServerProbe(made, p, first.Result, 10); probe != nil {
		t.Errorf("a probe at the measured rate: %v", probe)
	}

	overloaded := must.Get(model.WithSets(p, []string{"load.rate=1000"}))(t)
	if builtin.ServerProbe(made, overloaded, first.Result, math.Inf(1)) == nil {
		t.Error("no probe below a rate that was offered, but not handled")
	}

	second := plantest.FastRun(must.Get(model.WithSets(p, builtin.ServerProbe(made, p, first.Result, math.Inf(1)).Sets))(t))
	second.Result.Run.ID = "servers"
	second.Result.Rates.Applied = &second.Profile.Load.Rate
	if load := second.Profile.Load; load.Rate < 20 || load.Rate > 60 || load.Duration > 10*time.Second { // 20 msg/s drain it in a minute
		t.Errorf("the probe has %v msg/s for %v", load.Rate, load.Duration)
	}
	wantVerdict(t, planned(t, req, p, calibrated(t, first, second)), "MET")
}
