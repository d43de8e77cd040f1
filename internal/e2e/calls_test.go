//go:build servers

package e2e

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

// poisonedBatches has a backlog in batches of 20, in which a twentieth of the messages fail in one of the given ways.
func poisonedBatches(onFailure string, more ...string) []string {
	return short(set(append([]string{
		"load.warmup=0s", "load.backlog=400", "inbox.strategy=transaction", "thresholds=[messages.parked<=1000]", "workers.concurrency=2", "retry.attempts=2", "expect.parked=any",
		"workers.batch={size: 20, on_failure: " + onFailure + "}",
	}, more...)...)...)
}

func TestBatches_aPermanentFailureFailsAllOrOne(t *testing.T) {
	t.Parallel()
	for _, poison := range []string{"workers.fail.permanent=0.05", "load.bad=[{kind: out-of-range, share: 0.05}]"} {
		t.Run(poison, func(t *testing.T) {
			t.Parallel()
			s := sharedServers(t)
			each := runProfile(t, s.call(poisonedBatches("each", poison)...), 0)
			guilty := each.Messages.Parked
			if b := each.Batches; guilty == 0 || each.Messages.RetriesScheduled != 0 || b.InnocentRetried != 0 || !(number(b.MeanSize) > 1) {
				t.Errorf("with each: %+v\n%s", b, each.stdout)
			}
			all := runProfile(t, s.call(poisonedBatches("all", poison, "workers.processes=1")...), 0)
			m := all.Messages // with two attempts, each message has at most one retry
			if b := all.Batches; b.InnocentRetried == 0 || b.InnocentRetried != m.RetriesScheduled-guilty || b.InnocentParked != m.Parked-guilty {
				t.Errorf("with all, and %d guilty messages: %+v\n%s", guilty, b, all.stdout)
			}
		})
	}
}

func TestBatches_anUndecodableMessageIsParkedAlone(t *testing.T) {
	t.Parallel()
	r := runProfile(t, sharedServers(t).call(poisonedBatches("all", "load.bad=[{kind: bad-json, share: 0.05}]")...), 0)
	if m := r.Messages; m.Parked == 0 || m.ParkedByReason["bad-json"] != m.Parked || m.RetriesScheduled != 0 {
		t.Errorf("got %+v", m)
	}
}

func TestBatches_haveOneClass(t *testing.T) {
	t.Parallel()
	classes := "load.classes=[{name: sound}, {name: broken, fail: {permanent: 1}}]"
	r := runProfile(t, sharedServers(t).call(poisonedBatches("all", classes)...), 0)
	if m := r.Classes["sound"].Messages; *m.Applied != *m.Offered || *m.Offered < 200 || *m.RetriesScheduled != 0 || r.Batches.InnocentRetried != 0 {
		t.Errorf("got %+v:\n%s", r.Batches, r.stdout)
	}
}

func TestQuota_refusesUnlessTheRateIsLimited(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	args := append([]string{"run", "quota"}, set("load.backlog=500", "workers.service.quota=200", "retry.attempts=1", "retry.unknown_attempts=1", "thresholds=[messages.parked<=500]", "expect.busy_machine=true")...)
	storm := runProfile(t, s.call(append(args, set("workers.service.mean=0s")...)...), 0)
	if q := storm.Quota; q.Calls != 500 || q.Refused != storm.Messages.Parked || q.Refused > 300 {
		t.Errorf("got %+v:\n%s", q, storm.stdout)
	}
	limited := runProfile(t, s.call(append(args, set("workers.rate_limit=200")...)...), 0)
	if q := limited.Quota; q.Refused != 0 || limited.Messages.Applied != 500 || !(number(limited.Backlog.DrainSeconds) > 2.4) {
		t.Errorf("with a rate limit, got %+v:\n%s", q, limited.stdout)
	}
}

func TestInTransaction_holdsTheConnectionAndRollsBack(t *testing.T) {
	t.Parallel()
	args := short(set("load.warmup=0s", "load.backlog=60", "inbox.strategy=transaction", "expect.parked=any", "workers.pool_size=2",
		"workers.service={mean: 30ms, in_transaction: true}", "workers.fail={transient: 0.2, permanent: 0.1, refused: 0.1}")...)
	r := runOverloaded(t, sharedServers(t).call(args...), 0, ofWholeRun) // the audit finds any effect of a failed attempt
	took := r.Run.FinishedAt.Sub(r.Run.StartedAt)                        // the backlog alone may drain before the later messages are delivered
	if m := r.Messages; m.Parked == 0 || m.Refused == 0 || took.Seconds() < 0.015*float64(m.Delivered) {
		t.Errorf("two connections cannot be so fast:\n%s", r.stdout)
	}
	if b := r.Bottleneck; !strings.Contains(b.Name+strings.Join(b.Candidates, " "), result.BottleneckPool) {
		t.Errorf("got %v", b)
	}
}

func TestInTransaction_aTimeoutRollsBack(t *testing.T) {
	t.Parallel()
	args := short(set("inbox.strategy=transaction", "thresholds=[messages.parked>0]", "expect.parked=any", "retry.attempts=2", "workers.handler_timeout=100ms", "workers.service={mean: 1m, in_transaction: true}")...)
	if m := runProfile(t, sharedServers(t).call(args...), 0).Messages; m.Applied != 0 || m.Parked != m.Offered {
		t.Errorf("got %+v", m)
	}
}
