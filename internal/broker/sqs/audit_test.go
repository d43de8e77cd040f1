//go:build all

package sqs_test

import (
	"errors"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/sqs/sqstest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func longTier(s *topology.Settings) { s.Tiers = []time.Duration{10 * time.Minute} }

func TestAudit_findsUncountedHiddenMessages(t *testing.T) {
	t.Parallel()
	p := setup{
		faults: sqstest.Faults{Lag: never, Duplicate: 0.3}, lease: 3 * time.Second, change: func(s *topology.Settings) { s.Tiers = []time.Duration{2 * time.Second} },
	}.provision(t)
	p.publish(t, p.plan.Work, 40, nil)
	dead, _ := p.consume(t, p.plan.Work, 20, 20)
	p.publish(t, p.tier(), 10, nil)
	dead.Abort()
	<-dead.Done()
	if found, contents, err := p.audit(t); found != 50 || contents.Unreadable != 0 || err != nil {
		t.Errorf("found %d of 50, %d only counted, %v", found, contents.Unreadable, err)
	}
	p.requireInjected(t, "Lag", "Duplicate")
}

func TestAudit_provesLossOnceAllVisible(t *testing.T) {
	t.Parallel()
	p := setup{faults: sqstest.Faults{Lag: time.Second, Drop: 3}}.provision(t)
	p.publish(t, p.tier(), 10, nil)
	if found, contents, err := p.audit(t); found != 7 || contents.Unreadable != 0 || err != nil {
		t.Errorf("found %d, want 7; %d only counted, %v", found, contents.Unreadable, err)
	}
}

func TestAudit_incompleteDuringDelay(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		lag  time.Duration
		kept int64
	}{"the counts settle": {time.Second, 10}, "the counts stay 0": {never, 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := setup{faults: sqstest.Faults{Lag: row.lag}, change: longTier}.provision(t)
			p.publish(t, p.tier(), 10, nil)
			if found, contents, err := p.audit(t); found != 0 || contents.Unreadable != row.kept || !errors.Is(err, admin.ErrIncomplete) {
				t.Errorf("found %d, %d only counted, %v; want 0, %d and %v", found, contents.Unreadable, err, row.kept, admin.ErrIncomplete)
			}
		})
	}
}

func TestAudit_skipsDelayAfterFullDrain(t *testing.T) {
	t.Parallel()
	p := setup{change: longTier}.provision(t)
	p.sent++ // a worker has acked it, and died
	p.Namespace.(admin.Quiescer).MarkQuiescent(time.Now())
	if _, _, err := p.audit(t); err != nil {
		t.Errorf("the loss is not proved: %v", err)
	}
}

func TestAudit_noWaitIfNothingMissing(t *testing.T) {
	t.Parallel()
	p := setup{faults: sqstest.Faults{Lag: never}, lease: time.Hour, change: longTier}.provision(t)
	p.publish(t, p.plan.Parking, 5, nil)
	contents, err := p.Read(t.Context(), p.plan.QueueNames(), func(map[string][]admin.Stored) bool { return false })
	if n := len(contents.Found[p.plan.Parking]); n != 5 || err != nil {
		t.Errorf("found %d of 5, %v", n, err)
	}
	if got := p.proxy.Injected()["Lag"]; got > 3*len(p.plan.Queues) { // provision, publisher, one round
		t.Errorf("%d counts were read", got)
	}
}

func TestAudit_readsBeyondInFlightLimit(t *testing.T) {
	t.Parallel()
	p := setup{faults: sqstest.Faults{InFlight: 40, Lag: never}}.provision(t)
	p.publish(t, p.plan.Parking, 200, nil)
	if _, contents, err := p.audit(t); len(contents.Found[p.plan.Parking]) != 200 || contents.Unreadable != 0 || err != nil {
		t.Errorf("found %d of 200 parked, %d only counted, %v", len(contents.Found[p.plan.Parking]), contents.Unreadable, err)
	}
	p.requireInjected(t, "InFlight")
}

func TestAudit_provesNoLossAtInFlightLimit(t *testing.T) {
	t.Parallel()
	p := setup{faults: sqstest.Faults{InFlight: 10}}.provision(t)
	p.publish(t, p.plan.Parking, 10, nil)
	p.sent++
	if _, _, err := p.audit(t); !errors.Is(err, admin.ErrIncomplete) {
		t.Errorf("error %v, want %v", err, admin.ErrIncomplete)
	}
}

func TestAudit_readsFIFOQueueAndKeepsOrder(t *testing.T) {
	t.Parallel()
	const n = 35
	p := setup{lease: time.Minute, change: func(s *topology.Settings) { s.Strategy, s.WorkShards = topology.Sleep, 2 }}.provision(t)
	shard := p.plan.WorkQueues()[0]
	p.publish(t, shard, n, nil)
	p.proxy.Set(sqstest.Faults{Throttle: 0.1, FailEntries: 0.1, FailSends: 0.1})
	if _, contents, err := p.audit(t); len(contents.Found[shard]) != n || err != nil {
		t.Fatalf("found %d of %d, %v", len(contents.Found[shard]), n, err)
	}
	p.proxy.Set(sqstest.Faults{})
	if depth := must.Get(p.Depth(t.Context(), shard))(t); depth.Ready != n {
		t.Errorf("%d messages are left, want %d", depth.Ready, n)
	}
	c, _ := p.consume(t, shard, 1, 0)
	for want := range int64(n) {
		d := take(t, c, 1)[0]
		if d.Headers.Seq != want {
			t.Fatalf("message %d came in place of %d", d.Headers.Seq, want)
		}
		must.Do(t, c.Ack(d.Tag, false))
	}
}
