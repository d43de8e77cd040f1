package builtin_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/report/plandoc"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// onBroker returns a profile of 10 msg/s, whose calls take 95 ms and 5 ms in the database.
func onBroker(t *testing.T, broker string, sets ...string) *profile.Profile {
	t.Helper()
	base := must.Get(model.WithSets(model.DefaultProfile(), []string{
		"broker=" + broker, "seed=3", "load.rate=10", "load.duration=60s", "workers.service.mean=95ms", "topology.jitter=false", "topology.tiers=[1s, 5s]",
	}))(t)
	return must.Get(model.WithSets(base, sets))(t)
}

func planOn(t *testing.T, req plan.Request, p *profile.Profile) *plan.Plan {
	t.Helper()
	return planned(t, req, p, calibrated(t, plantest.FastRun(p)))
}

const tenthIsSlow = "load.classes=[{name: quick, share: 0.9}, {name: slow, share: 0.1, service: {mean: 995ms}}]"

// A round of 10 has no slow message with probability 0.9^10, so it takes 0.686 s on average.
func TestRounds_waitForTheirSlowestMessage(t *testing.T) {
	t.Parallel()
	for _, broker := range []string{profile.BrokerRabbitMQ, profile.BrokerKafka, profile.BrokerJetStream, profile.BrokerSQS} {
		for size, want := range map[int]float64{10: 14.6, 0: 52.6} {
			p := onBroker(t, broker, tenthIsSlow, "load.rate=80", "load.duration=10m", "workers.count=1", "workers.concurrency=10", fmt.Sprint("workers.poll.size=", size))
			name := fmt.Sprint(broker, " with rounds of ", size)
			plantest.Near(t, name+", simulated", *plantest.SimulatedRun(t, p).Result.Rates.Applied, want, 0.06)

			fixed := plan.Request{Rate: 5, KeysSetByUser: []string{"workers.count", "workers.poll.size"}}
			plantest.Near(t, name+", by formula", planOn(t, fixed, p).Scenario.CapacityPerSecond, want, 0.06)
		}
	}
}

func TestSimulate_hasEachBrokersLimit(t *testing.T) {
	t.Parallel()
	overload := []string{"load.rate=200", "workers.count=4", "workers.concurrency=1"}
	for _, tt := range []struct {
		broker string
		sets   []string
		want   float64
	}{
		{profile.BrokerKafka, nil, 40},
		{profile.BrokerKafka, []string{"kafka.partitions=2"}, 20},
		{profile.BrokerKafka, []string{"kafka.partitions=6", "load.rate=36", "load.duration=10m"}, 32}, // two workers get 12 msg/s and do 10
		{profile.BrokerJetStream, []string{"jetstream.max_ack_pending=2", "workers.prefetch=1"}, 19.6},
		// A poll for 4 messages gets 2, and stays open for 50 ms. One handler then takes 0.2 s for them.
		{profile.BrokerJetStream, []string{"jetstream.max_ack_pending=2", "workers.count=1", "workers.poll.size=4"}, 8},
		// An attempt is unacked for 0.1 s, and a fifth for a further 2 s: 10 / 0.5 s attempts, of which 80 % succeed.
		{profile.BrokerJetStream, []string{
			"jetstream.max_ack_pending=10", "workers.prefetch=1", "workers.fail.transient=0.2", "topology.strategy=delayed-retry", "topology.tiers=[2s]", "load.duration=10m",
		}, 16},
	} {
		p := onBroker(t, tt.broker, slices.Concat(overload, tt.sets)...)
		plantest.Near(t, fmt.Sprint(tt.broker, tt.sets), *plantest.SimulatedRun(t, p).Result.Rates.Applied, tt.want, 0.08)
	}
}

func TestBuild_choosesEachBrokersRemedy(t *testing.T) {
	t.Parallel()
	for want, tt := range map[string]struct {
		broker string
		req    plan.Request
		sets   []string
	}{
		"kafka.partitions=13": {profile.BrokerKafka, plan.Request{Rate: 100}, []string{"kafka.partitions=3", "workers.concurrency=1"}},
		"kafka.partitions=8": {
			profile.BrokerKafka, plan.Request{Rate: 28, KeysSetByUser: []string{"workers.count"}}, []string{"kafka.partitions=5", "workers.count=4", "workers.concurrency=1"},
		},
		"workers.concurrency=16": { // 3 workers of 4 handlers would have no margin
			profile.BrokerKafka, plan.Request{Rate: 100, KeysSetByUser: []string{"kafka.partitions"}}, []string{"kafka.partitions=3", "workers.concurrency=1"},
		},
		"jetstream.max_ack_pending=13": {profile.BrokerJetStream, plan.Request{Rate: 100}, []string{"jetstream.max_ack_pending=5"}},
		"workers.poll.size=25": {
			profile.BrokerKafka, plan.Request{Rate: 3}, []string{"workers.poll={size: 50, max_interval: 8s}", "workers.concurrency=1", "workers.service.mean=195ms"},
		},
		"workers.poll.size=80": {
			profile.BrokerJetStream, plan.Request{Rate: 22, KeysSetByUser: []string{"workers.count"}},
			[]string{tenthIsSlow, "workers.count=1", "workers.poll.size=10", "workers.concurrency=10"},
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			if made := planOn(t, tt.req, onBroker(t, tt.broker, tt.sets...)); !made.Met || !slices.Contains(made.Sets(), want) {
				t.Errorf("%s: %q %q", plandoc.Headline(made), made.Sets(), made.Misses)
			}
		})
	}
}

func TestBuild_onSQSChoosesOnlyDelaysThatItHas(t *testing.T) {
	t.Parallel()
	p := onBroker(t, profile.BrokerSQS, "workers.fail.transient=0.05", "topology.tiers=[5s, 30s]")
	made := planOn(t, plan.Request{Rate: 10, SLOs: plantest.SLO(t, "p99<900ms")}, p)

	if _, err := model.WithSets(p, made.Sets()); err != nil || made.Met || made.Offer != nil {
		t.Errorf("%s: %q %q, offer %+v: %v", plandoc.Headline(made), made.Sets(), made.Misses, made.Offer, err)
	}
}

func TestBuild_missesAHoldLimitThatOnlyAnOutageReaches(t *testing.T) {
	t.Parallel()
	for broker, limit := range map[string]string{profile.BrokerKafka: "workers.poll.max_interval=30s", profile.BrokerSQS: "sqs.fixed_visibility=true"} {
		p := onBroker(t, broker, "workers.poll.size=10", limit, "workers.breaker={enabled: true, open_for: 10s}")

		short := planOn(t, plan.Request{Rate: 10, Outage: 10 * time.Second}, p)
		long := planOn(t, plan.Request{Rate: 10, Outage: 2 * time.Minute}, p)

		if !short.Met || long.Met || !strings.Contains(long.Misses[0], "stay unacked for longer") {
			t.Errorf("%s: %q after 10 s, and %q after 2 min", broker, short.Misses, long.Misses)
		}
	}
}

func TestBuild_namesWhatItCannotAnswer(t *testing.T) {
	t.Parallel()
	kafka := onBroker(t, profile.BrokerKafka)
	req := plan.Request{Rate: 10, Stacks: 1, Queues: 1}

	if _, err := builtin.Build(req, onBroker(t, profile.BrokerSQS), calibrated(t, plantest.FastRun(kafka))); !errors.Is(err, model.ErrRequest) {
		t.Errorf("from the runs of another broker: %v", err)
	}

	share := onBroker(t, profile.BrokerKafka, "kafka.group=share", "topology.strategy=sleep")
	plantest.WantText(t, planOn(t, req, share), "kafka.group=share")

	req.Outage = time.Minute
	if made := planOn(t, req, kafka); made.Simulated.DiskBytes != nil {
		t.Errorf("the disk of Kafka is predicted as %v", *made.Simulated.DiskBytes)
	}

	req.Disk = 1e9
	if err := builtin.CheckRequest(&req, kafka); !errors.Is(err, model.ErrRequest) {
		t.Errorf("with --disk: %v", err)
	}
}

func TestAdvise_shortensRoundsThatNeverCommit(t *testing.T) {
	t.Parallel()
	run := plantest.SimulatedRun(t, onBroker(t, profile.BrokerKafka,
		"load.rate=0", "load.backlog=150", "workers.count=1", "workers.concurrency=1", "workers.service.mean=195ms", "workers.poll={size: 50, max_interval: 7900ms}"))
	run.Result.Findings = []result.Finding{{Code: result.CodeConsumerTimeout}}

	advice := builtin.Advise(run)

	if applied := run.Result.Messages.Applied; applied >= 50 || advice.Change == nil || !slices.Equal(advice.Change.Set, []string{"workers.poll.size=25"}) {
		t.Errorf("%d applied; %+v, with the change %+v", applied, advice, advice.Change)
	}
}

// Whatever a broker repeats or holds back, each message has one fate.
func TestSimulate_accountsForEveryMessageOnEveryBroker(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(139, 0))
	oneOf := func(values ...string) string { return values[source.IntN(len(values))] }
	for range 60 {
		broker := oneOf(profile.BrokerRabbitMQ, profile.BrokerKafka, profile.BrokerJetStream, profile.BrokerSQS)
		sets := []string{
			"load.duration=20s", "drain.timeout=10h", "load.rate=" + oneOf("5", "40"), "workers.count=" + oneOf("1", "3"), "workers.concurrency=" + oneOf("1", "4"),
			"workers.poll.size=" + oneOf("0", "4", "10"), "workers.fail.transient=" + oneOf("0", "0.3"), "topology.strategy=" + oneOf("ttl-tiers", "sleep", "requeue"),
			"workers.service.distribution=exponential", "workers.breaker.enabled=" + oneOf("true", "false"), "faults=[{kind: postgres.stop, from: 2s, for: 8s}]",
		}
		sets = append(sets, map[string][]string{
			profile.BrokerKafka:     {"kafka.partitions=" + oneOf("0", "2", "5")},
			profile.BrokerJetStream: {"jetstream.max_ack_pending=" + oneOf("1", "7"), "topology.strategy=" + oneOf("backoff", "delayed-retry", "ttl-tiers", "requeue")},
			profile.BrokerSQS:       {"sqs.fixed_visibility=true", "workers.heartbeat=2s"},
		}[broker]...)
		p := onBroker(t, broker, sets...)

		o := must.Get(workermodel.Simulate(p, calibrated(t, plantest.FastRun(p)), 0, model.FinalEvents))(t).FirstRun

		repeats := o.Deliveries - o.Offered - o.Retries
		if o.Left != 0 || repeats < 0 || repeats > o.Overdue {
			t.Errorf("%s %q: %d left of %d, after %d deliveries, %d retries and %d overdue", broker, sets, o.Left, o.Offered, o.Deliveries, o.Retries, o.Overdue)
		}
	}
}

// A transaction has three round trips of 20 ms. It holds its row from the middle of the second to that of the third.
func TestRowLock_isHeldForOneRoundTrip(t *testing.T) {
	t.Parallel()
	near := onBroker(t, profile.BrokerRabbitMQ, "inbox.strategy=transaction", "workers.service.in_transaction=true", "load.skus=1", "workers.handler_timeout=1h")
	far := must.Get(model.WithSets(near, []string{"network.database_delay=20ms", "load.rate=20"}))(t)
	c := calibrated(t, plantest.FastRun(near))
	const want = 1 / 0.12

	simulated := must.Get(workermodel.Simulate(far, c, 0, model.SearchEvents))(t).Result
	plantest.Near(t, "simulated", *simulated.Rates.Applied, want, 0.05)
	plantest.Near(t, "by formula", planned(t, plan.Request{Rate: 5}, far, c).Scenario.CapacityPerSecond, want, 0.05)
}

// The server counts a message from its sending to the arrival of its ack: a call of 0.1 s, and a round trip of 0.1 s.
func TestMaxAckPending_countsTheRoundTrip(t *testing.T) {
	t.Parallel()
	near := onBroker(t, profile.BrokerJetStream, "jetstream.max_ack_pending=2", "workers.ack_batch=1")
	far := must.Get(model.WithSets(near, []string{"network.broker_delay=100ms", "load.rate=40"}))(t)
	c := calibrated(t, plantest.FastRun(near))
	const want = 2 / 0.2

	simulated := must.Get(workermodel.Simulate(far, c, 0, model.SearchEvents))(t).Result
	plantest.Near(t, "simulated", *simulated.Rates.Applied, want, 0.05)
	fixed := plan.Request{Rate: 2, KeysSetByUser: []string{"jetstream.max_ack_pending"}}
	plantest.Near(t, "by formula", planned(t, fixed, far, c).Scenario.CapacityPerSecond, want, 0.05)
}

// Four workers are half loaded, and would never have two messages if they took turns.
func TestLongPolls_fillTheBufferOfOneWorker(t *testing.T) {
	t.Parallel()
	onFourWorkers := func(broker string, rate int) *profile.Profile {
		return onBroker(t, broker, fmt.Sprint("load.rate=", rate), "load.arrivals=constant",
			"workers.count=4", "workers.concurrency=1", "workers.prefetch=20", "workers.ack_batch=1")
	}
	simulated := func(broker string, rate int) *result.Result {
		return plantest.SimulatedRun(t, onFourWorkers(broker, rate)).Result
	}

	plantest.Near(t, "p99 in turns", simulated(profile.BrokerRabbitMQ, 20).Latency.Sojourn.P99, 0.1, 0.1)
	if p99 := simulated(profile.BrokerSQS, 20).Latency.Sojourn.P99; p99 < 0.4 {
		t.Errorf("a p99 of %v s on SQS, want a wait behind several messages", p99)
	}
	plantest.Near(t, "capacity", *simulated(profile.BrokerSQS, 80).Rates.Applied, *simulated(profile.BrokerRabbitMQ, 80).Rates.Applied, 0.01)

	req := plan.Request{Rate: 20, Arrivals: "constant", SLOs: plantest.SLO(t, model.P99Path+"<250ms")}
	if made := planOn(t, req, onFourWorkers(profile.BrokerSQS, 20)); !made.Met || !strings.Contains(plandoc.Headline(made), "prefetch 1:") {
		t.Errorf("want a lower prefetch:\n%s", plantest.Text(made))
	}
}

// The one handler needs 100 ms for a success, and 95 ms for a failure. A confirm takes another 100 ms.
func TestFailedAttempt_waitsOnlyForACopy(t *testing.T) {
	t.Parallel()
	const halfAreRetried, halfAreParked = "workers.fail.transient=0.5", "workers.fail.permanent=0.5"
	withoutDelay := calibrated(t, plantest.FastRun(onBroker(t, profile.BrokerRabbitMQ)))
	for _, tt := range []struct {
		sets              []string
		secondsPerApplied float64
	}{
		{[]string{halfAreRetried, "topology.strategy=requeue"}, 0.195},
		{[]string{halfAreRetried, "topology.strategy=delayed-retry"}, 0.195},
		{[]string{halfAreRetried, "topology.strategy=ttl-tiers"}, 0.295},
		{[]string{halfAreParked, "topology.strategy=requeue"}, 0.295},
		{[]string{halfAreParked, "topology.strategy=requeue", "topology.park_via=reject"}, 0.195},
	} {
		overload := []string{"load.rate=20", "load.duration=10m", "network.broker_delay=100ms", "retry.attempts=10", "workers.count=1", "workers.concurrency=1", "workers.prefetch=50"}
		p := onBroker(t, profile.BrokerRabbitMQ, slices.Concat(overload, tt.sets)...)
		simulated := must.Get(workermodel.Simulate(p, withoutDelay, 0, model.SearchEvents))(t).Result
		plantest.Near(t, fmt.Sprint(tt.sets), *simulated.Rates.Applied, 1/tt.secondsPerApplied, 0.06)
	}
}
