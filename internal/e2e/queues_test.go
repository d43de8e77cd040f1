//go:build servers

package e2e

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// failingQueues has a class that always fails, in three queues. The first queue's breaker opens at one failure, so it shows
// any message that strays there.
func failingQueues(more ...string) []string {
	return short(set(append([]string{
		"load.classes=[{name: sound}, {name: broken, fail: {transient: 1}}]", "retry.attempts=3", "expect.parked=any",
		"topology.queues=[{name: sound, classes: [sound], workers: {count: 1, breaker: {enabled: true, min_samples: 1, failure_ratio: 0.001}}}, " +
			"{name: rest, count: 3, workers: {count: 1, prefetch: 20}}]",
	}, more...)...)...)
}

func TestQueues_aRetryReturnsToItsOwn(t *testing.T) {
	t.Parallel()
	for _, settings := range []string{
		"redrive.rate=2000 redrive.stop_share=0 workers.processes=3", "topology.strategy=message-ttl publish.mode=outbox",
		"topology.return_via=exchange topology.declare=arguments", "topology.strategy=requeue", "topology.queue_type=classic topology.isolation=prefix",
	} {
		t.Run(settings, func(t *testing.T) {
			t.Parallel()
			r := runProfile(t, sharedServers(t).call(failingQueues(strings.Fields(settings)...)...), 0)
			sound, broken := r.Classes["sound"].Messages, r.Classes["broken"].Messages
			if r.Signals.BreakerOpens != 0 || *broken.Parked != *broken.Offered || *broken.RetriesScheduled < 2**broken.Offered {
				t.Errorf("the other queue's breaker opened %d times:\n%s", r.Signals.BreakerOpens, r.stdout)
			}
			if q := r.Queues; *q["sound"].Messages.Applied != *sound.Offered || *q["rest"].Messages.Applied != 0 ||
				*q["rest"].OldestAge.Unsettled != *r.Classes["broken"].OldestAge.Unsettled || !(number(q["sound"].Utilization.Handlers) > 0) {
				t.Errorf("the queues have %+v and %+v", q["sound"], q["rest"])
			}
		})
	}
}

func TestQueues_redriveReturnsEachToItsOwn(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, s.call(short(set("topology.queues=[{name: q, count: 2}]", "workers.fail.permanent=1", "thresholds=[messages.parked==0]")...)...), 3)
	defer s.discard(t, r.Run.ID)
	channel := s.channel(t, rabbit.VhostOf(r.Run.ID))
	parked := int(r.Messages.Parked)
	awaitReady(t, channel, "inventory.orders.parking", parked)
	redrive := func(more ...string) {
		t.Helper()
		if end := spillway(t, s.call(append([]string{"redrive", r.dir, "--rate", "2000"}, more...)...)); end.code != 0 {
			t.Fatal(end.output())
		}
	}
	const first, second = "inventory.orders.work.q.1", "inventory.orders.work.q.2"
	redrive()
	awaitReady(t, channel, first, (parked+1)/2)
	awaitReady(t, channel, second, parked/2)
	redrive("--from", second, "--to", first)
	awaitReady(t, channel, first, parked)
}

func TestQueues_auditReadsEach(t *testing.T) {
	t.Parallel()
	args := short(set("topology.queues=[{name: q, count: 5, workers: {count: 1, prefetch: 1, rate_limit: 5}}]", "drain.timeout=1ms", "expect={queued: any, confirmed_shortage: any, busy_machine: true}")...)
	r := runProfile(t, sharedServers(t).call(args...), 0)
	if m := r.Messages; len(m.Queues) != 5 || m.QueuedAtEnd == 0 || m.QueuedAtEnd+m.Applied < m.Confirmed {
		t.Errorf("the audit found %+v:\n%s", m.Queues, r.stdout)
	}
}

func TestQueues_adviceNamesTheItem(t *testing.T) {
	t.Parallel()
	args := short(set("load.duration=3s", "load.rate=100", "load.classes=[{name: fast}, {name: slow, service: {mean: 40ms}}]",
		"topology.queues=[{name: fast, classes: [fast]}, {name: slow, workers: {count: 1, concurrency: 1}}]")...)
	ofSlowQueue := func(r run) *result.Bottleneck { return r.Queues["slow"].Bottleneck }
	r := runOverloaded(t, sharedServers(t).call(args...), 0, ofSlowQueue)
	b := ofSlowQueue(r)
	isNamed := b.Name == result.BottleneckConcurrency || slices.Contains(b.Candidates, result.BottleneckConcurrency)
	if !isNamed || !strings.HasPrefix(fmt.Sprint(b.Set), "[topology.queues.1.workers.") || !strings.Contains(r.stdout, "Queue slow: ") {
		t.Errorf("got %+v:\n%s", b, r.stdout)
	}

	series := must.Get(result.ReadSeries(r.dir))(t)
	for name, q := range r.Queues {
		highest := slices.Max(series.Numbers[result.QueuePath(name, "oldest_unsettled_seconds")])
		if want := q.OldestAge.Unsettled.Max; math.Abs(highest-want) > 1e-6 {
			t.Errorf("the highest age of %s in the series is %v, want %v", name, highest, want)
		}
	}
	_, fast := series.DuringLoad("queues.fast.ready", 0)
	_, slow := series.DuringLoad("queues.slow.ready", 0)
	_, total := series.DuringLoad("ready", 0)
	for i := range total {
		if fast[i]+slow[i] != total[i] {
			t.Fatalf("the depths %v and %v do not add up to %v", fast, slow, total)
		}
	}
}
