//go:build all

package sqs_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/sqs/sqstest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestRedrivePolicy_parksAtDeliveryLimit(t *testing.T) {
	t.Parallel()
	const limit = 2
	p := setup{lease: time.Minute, policy: true, change: func(s *topology.Settings) { s.DeliveryLimit = limit }}.provision(t)
	if err := p.CheckRead(t.Context(), p.plan.Work); !errors.Is(err, broker.ErrUnsafeRead) || !strings.Contains(err.Error(), "maxReceiveCount") {
		t.Errorf("the check of a read returns %v, want the redrive policy", err)
	}

	p.publish(t, p.plan.Work, 1, nil)
	p.proxy.Set(sqstest.Faults{Deny: []string{"SendMessageBatch", "DeleteMessageBatch"}}) // so no consumer can have moved it
	c, _ := p.consume(t, p.plan.Work, 1, 0)
	for want := range limit + 1 {
		d := take(t, c, 1)[0]
		if d.DeliveryCount != want {
			t.Errorf("delivery count %d, want %d", d.DeliveryCount, want)
		}
		must.Do(t, c.Nack(d.Tag))
	}
	if _, parked := p.consume(t, p.plan.Parking, 1, 1); parked[0].MessageID != "m-0" || c.Err() != nil {
		t.Errorf("parked is %q; the consumer's error is %v", parked[0].MessageID, c.Err())
	}
}

func TestFixedVisibility_redeliversAfterTimeout(t *testing.T) {
	t.Parallel()
	p := setup{fixed: true}.provision(t)
	p.publish(t, p.plan.Work, 1, nil)
	c, got := p.consume(t, p.plan.Work, 2, 2)
	if !got[1].Redelivered || got[1].MessageID != got[0].MessageID {
		t.Errorf("the second delivery is %+v", got[1])
	}
	must.Do(t, c.Ack(got[0].Tag, false)) // its receipt is no longer valid
	if err := c.Close(t.Context()); err != nil || c.Err() != nil {
		t.Errorf("after a late ack: %v, %v", err, c.Err())
	}
}
