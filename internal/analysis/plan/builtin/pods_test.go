package builtin_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// pods returns 3 workers of 6 handlers, whose calls take 120 ms, and hold a connection for 30 ms. With the
// margin of one run, a worker handles 39.6 msg/s, and a connection 26.4.
func pods(t *testing.T, broker string, sets ...string) *profile.Profile {
	t.Helper()
	return onBroker(t, broker, slices.Concat([]string{"workers.count=3", "workers.concurrency=6", "workers.service={mean: 120ms, database: 30ms}"}, sets)...)
}

func TestPlan_findsTheSmallestPoolThatCostsNoWorker(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		limit                int
		sets, fixed          []string
		workers, connections int
	}{
		"without a limit":          {workers: 16, connections: 2},
		"in place of a small pool": {sets: []string{"workers.connections=1"}, workers: 16, connections: 2},
		"in place of a shared one": {sets: []string{"workers.pool_size=12"}, workers: 16, connections: 2},
		"within 40 connections":    {limit: 40, workers: 16, connections: 2},
		"within 30 connections":    {limit: 30, workers: 23, connections: 1},
		"with the user's pool":     {sets: []string{"workers.connections=1"}, fixed: []string{model.ConnectionsKey}, workers: 23, connections: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := pods(t, profile.BrokerRabbitMQ, row.sets...)
			made := planOn(t, plan.Request{Rate: 600, MaxConnections: row.limit, KeysSetByUser: row.fixed}, p)
			got := must.Get(model.WithSets(p, made.Sets()))(t).Workers
			if !made.Met || got.Count != row.workers || got.Connections != row.connections || got.PoolSize != 0 || *made.Connections != row.workers*row.connections {
				t.Errorf("want %d workers with %d connections each:\n%s", row.workers, row.connections, plantest.Text(made))
			}
		})
	}
}

// Of 40 connections, 20 workers have two each. From 21 on they have one, which is enough only for 36 workers and more.
func TestPlan_findsTheWorkersThatFillTheLimitOfConnections(t *testing.T) {
	t.Parallel()
	for database, spare := range map[string]int{"40ms": 1, "50ms": 0} {
		p := pods(t, profile.BrokerRabbitMQ, "workers.service.p99=600ms", "workers.service.database="+database, "load.arrivals=poisson")
		made := planOn(t, plan.Request{Rate: 600, MaxConnections: 40, Spare: spare, SLOs: plantest.SLO(t, "p99<2s")}, p)
		if !made.Met || number(t, made, model.CountKey) != 20 || number(t, made, model.ConnectionsKey) != 2 {
			t.Errorf("with %s, want 20 workers with 2 connections each:\n%s", database, plantest.Text(made))
		}
	}
}

// The load keeps 18 connections busy.
func TestPlan_isMissedWithTooFewConnections(t *testing.T) {
	t.Parallel()
	made := planOn(t, plan.Request{Rate: 600, MaxConnections: 17}, pods(t, profile.BrokerRabbitMQ))
	wantVerdict(t, made, "MISSED", "further workers would exceed --max-connections 17")
}

var oneIsSlow = profile.Fault{Kind: profile.FaultWorkersSlow, Workers: 1, Factor: 5, For: time.Second}

// The slow worker takes 600 ms for a call, and so 5 s for its prefetch.
func TestPlan_keepsASlowWorkerThroughout(t *testing.T) {
	t.Parallel()
	p := pods(t, profile.BrokerRabbitMQ, "workers.service.database=0s")
	req := plan.Request{Rate: 80, WorkerFault: oneIsSlow, SLOs: plantest.SLO(t, "p99<2s"), Before: p}
	made := planOn(t, req, p)
	wantVerdict(t, made, "MET", "with 1 worker 5 times as slow", "a slow worker holds a prefetch of 50 for 5.0")
	plantest.Near(t, "workers", number(t, made, "workers.count"), 3, 0)
	plantest.Near(t, "capacity", made.Scenario.CapacityPerSecond, 2.2*6/0.1245, 0.01) // the next delivery takes 4.5 ms
	plantest.Near(t, "p99 today", *made.Before.Simulated.SojournP99Seconds, 5, 0.1)

	req.Stacks, req.Queues = 1, 1
	if faults := must.Get(builtin.PrepareCheck(made, req, p, calibrated(t, plantest.FastRun(p)), 0))(t).Profile.Faults; len(faults) != 1 || faults[0].Factor != 5 || faults[0].For < plan.CheckDuration {
		t.Errorf("the verification has the faults %+v", faults)
	}

	req.Outage, req.OutageOf, req.SLOs = time.Minute, model.OfDependency, nil
	made = planOn(t, req, p)
	plantest.Near(t, "backlog of the outage", *made.Simulated.BacklogMessages, 80*60, 0.05)
	plantest.Near(t, "its drain time", *made.Simulated.DrainSeconds, 80*60/(106-80), 0.15)
}

// A third of the attempts fail, so 20 are needed to park less than one of a year's 1.9 billion messages.
func TestPlan_countsTheFailuresOfOneWorker(t *testing.T) {
	t.Parallel()
	fails := profile.Fault{Kind: profile.FaultWorkersFail, Workers: 1, Fail: profile.Fail{Transient: 1}}
	made := planOn(t, plan.Request{Rate: 60, WorkerFault: fails}, pods(t, profile.BrokerRabbitMQ, "retry.attempts=10"))
	plantest.Near(t, "workers", number(t, made, "workers.count"), 3, 0)
	plantest.Near(t, "attempts", number(t, made, "retry.attempts"), 20, 0)

	// On a partition, a message stays with the worker that fails a third of its calls, however many others there are.
	fails.Fail.Transient = 1.0 / 3
	sleeping := pods(t, profile.BrokerKafka, "topology.strategy=sleep", "topology.tiers=[10ms]", "retry.attempts=10")
	plantest.Near(t, "attempts on Kafka", number(t, planOn(t, plan.Request{Rate: 60, WorkerFault: fails}, sleeping), "retry.attempts"), 20, 0)
}

// A handler takes 10 msg/s, and the hot key has 15 of 30.
func TestPlan_addsNoIdleWorkersForAHotKey(t *testing.T) {
	t.Parallel()
	hot := []string{"workers.count=4", "workers.concurrency=1", "workers.service.mean=100ms", "load.hot_key_share=0.5"}
	onKafka := planOn(t, plan.Request{Rate: 30}, onBroker(t, profile.BrokerKafka, hot...))
	wantVerdict(t, onKafka, "MET", "one worker gets all messages with the hot key")
	if workers := number(t, onKafka, "workers.count"); workers > 4 || number(t, onKafka, "workers.concurrency") != 4 {
		t.Errorf("want no further workers, and 4 handlers in each:\n%s", plantest.Text(onKafka))
	}

	sharded := onBroker(t, profile.BrokerRabbitMQ, append(hot, "order={policy: sharded, shards: 4}", "load.aggregates.versions=2", "topology.strategy=sleep")...)
	withShards := planOn(t, plan.Request{Rate: 30}, sharded)
	wantVerdict(t, withShards, "MISSED", "the limit of the handlers with the hot key is 15.7 msg/s")
	plantest.Near(t, "workers", number(t, withShards, "workers.count"), 4, 0)
	wantVerdict(t, planOn(t, plan.Request{Rate: 12}, sharded), "MET", "")

	overloaded := must.Get(model.WithSets(sharded, []string{"load.rate=30", "load.duration=10m"}))(t)
	plantest.Near(t, "simulated throughput", *plantest.SimulatedRun(t, overloaded).Result.Rates.Applied, 10+30*0.5*3/4, 0.03)
}

const limitedClass = "load.classes=[{name: urgent}, {name: export, share: 0, backlog: 300, rate_limit: 2}]"

func TestPlan_offersALimitedClassItsOwnQueue(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 10, SLOs: plantest.SLO(t, "urgent.p99<1s"), KeysSetByUser: []string{"load.classes.1.backlog"}}
	made := planOn(t, req, pods(t, profile.BrokerRabbitMQ, "workers.prefetch=6", limitedClass))
	wantVerdict(t, made, "MISSED", "while export fills the prefetch at its rate limit")
	if made.Offer == nil || len(made.Offer.Sets) != 1 || !strings.Contains(made.Offer.Sets[0], "classes: [export]") {
		t.Errorf("want only a queue for export:\n%s", plantest.Text(made))
	}

	// Each worker takes 1.9 of the 10 messages of that class in a second.
	steady := pods(t, profile.BrokerRabbitMQ, "load.classes=[{name: urgent}, {name: export, rate_limit: 2}]")
	plantest.Near(t, "workers", number(t, planOn(t, plan.Request{Rate: 20}, steady), "workers.count"), 6, 0)
}

// The calls of this run were a tenth longer than their mean by chance, so 33 ms of its database stage are theirs.
func TestCalibrate_leavesTheDatabaseTimeOfTheCallsOut(t *testing.T) {
	t.Parallel()
	r := plantest.Measured("held")
	r.Stages = &result.Stages{Handler: new(0.099), Database: new(0.036)}
	plantest.Near(t, "the commit", calibrated(t, model.Run{Result: r, Profile: pods(t, profile.BrokerRabbitMQ)}).Database.Mean().Seconds(), 0.003, 0.001)
}
