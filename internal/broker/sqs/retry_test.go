//go:build all

package sqs_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/sqs/sqstest"
	"spillway/internal/testutil/must"
)

// flow counts the reports of back pressure.
type flow struct{ blocked, unblocked atomic.Int32 }

func (f *flow) Blocked(blocked bool, reason string, _ time.Time) {
	switch {
	case !blocked:
		f.unblocked.Add(1)
	case strings.Contains(reason, "RequestThrottled"):
		f.blocked.Add(1)
	}
}

func TestPublisher_throttledBlocksWithoutLoss(t *testing.T) {
	t.Parallel()
	p := setup{}.provision(t)
	p.proxy.Set(sqstest.Faults{Throttle: 0.25, Only: []string{"SendMessageBatch"}})
	var heard flow
	p.publish(t, p.plan.Work, 500, &heard)
	if on, off := heard.blocked.Load(), heard.unblocked.Load(); on == 0 || on != off {
		t.Errorf("blocked %d times, unblocked %d times", on, off)
	}
	if got, want := p.broker.Retries(), p.proxy.Injected()["Throttle"]; len(got) != 1 || got[0].Count != int64(want) {
		t.Errorf("retries %+v, want %d", got, want)
	}
	if depth := must.Get(p.Depth(t.Context(), p.plan.Work))(t); depth.Ready != 500 {
		t.Errorf("%d messages are stored, want 500", depth.Ready)
	}
}

func TestConsumer_retriesFailedDeletes(t *testing.T) {
	t.Parallel()
	p := setup{lease: time.Minute}.provision(t)
	p.publish(t, p.plan.Work, 50, nil)
	c, got := p.consume(t, p.plan.Work, 50, 50)
	p.proxy.Set(sqstest.Faults{FailEntries: 0.3})
	must.Do(t, c.Ack(got[49].Tag, true))
	must.Do(t, c.Close(t.Context()))
	if depth := must.Get(p.Depth(t.Context(), p.plan.Work))(t); depth.Ready != 0 {
		t.Errorf("%d acked messages are left", depth.Ready)
	}
	p.requireInjected(t, "FailEntries")
}

// An early ack must take effect even if the worker is killed right after it.
func TestFlushAcks_deletesBeforeItReturns(t *testing.T) {
	t.Parallel()
	p := setup{lease: time.Minute}.provision(t)
	p.publish(t, p.plan.Work, 50, nil)
	c, got := p.consume(t, p.plan.Work, 50, 50)
	p.proxy.Set(sqstest.Faults{FailEntries: 0.3}) // retries slow the deletes down
	must.Do(t, c.Ack(got[49].Tag, true))
	must.Do(t, c.(broker.AckFlusher).FlushAcks())
	c.Abort()
	<-c.Done()
	if depth := must.Get(p.Depth(t.Context(), p.plan.Work))(t); depth.Ready != 0 {
		t.Errorf("%d acked messages are left", depth.Ready)
	}
}

func TestConsumer_survivesFailedReceive(t *testing.T) {
	t.Parallel()
	p := setup{lease: brokertest.Timeout}.provision(t)
	p.publish(t, p.plan.Work, 5, nil)
	c, got := p.consume(t, p.plan.Work, 10, 5)
	p.proxy.Set(sqstest.Faults{Throttle: 1, Only: []string{"ReceiveMessage"}})
	const beyondTheSDK = 11 // attempts
	for p.proxy.Injected()["Throttle"] < beyondTheSDK && c.Err() == nil {
		time.Sleep(20 * time.Millisecond)
	}
	p.proxy.Set(sqstest.Faults{})
	must.Do(t, c.Ack(got[4].Tag, true))
	p.publish(t, p.plan.Work, 1, nil)
	if d := take(t, c, 1)[0]; d.Headers.Seq != 5 {
		t.Errorf("message %d came, want 5", d.Headers.Seq)
	}
}

func TestConsumer_endsOnRevokedPermission(t *testing.T) {
	t.Parallel()
	p := setup{}.provision(t)
	p.publish(t, p.plan.Work, 1, nil)
	c, got := p.consume(t, p.plan.Work, 1, 1)
	p.proxy.Set(sqstest.Faults{Deny: []string{"DeleteMessageBatch"}})
	must.Do(t, c.Ack(got[0].Tag, false))
	<-c.Done()
	if err := c.Err(); !errors.Is(err, broker.ErrPermissionDenied) || !strings.Contains(err.Error(), "not authorized to perform: sqs:DeleteMessage") {
		t.Errorf("error %v", err)
	}
}
