//go:build servers

package rabbit_test

import (
	"errors"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// TestPeek_hasNoSideEffects peeks more often than the delivery limit allows a message to fail.
func TestPeek_hasNoSideEffects(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, func(s *topology.Settings) { s.DeliveryLimit = 2 })
	opened := must.Get(rabbit.Open(rabbittest.Config(t), rabbit.ManagementConfig{}, rabbit.Options{}))(t)
	site := opened.Attach(b.Driver.Vhost())
	t.Cleanup(site.Close)
	look := site.(admin.Peeker) //nolint:forcetypeassert // else the test has to fail
	if found, err := look.Peek(rabbittest.Context(t), b.Plan.Work); err != nil || found != nil {
		t.Errorf("an empty queue: %v, %v", found, err)
	}
	const n = 100
	fill(t, b, b.Plan.Orders, "order.created", n)
	looks := 0
	rabbittest.Eventually(t, "four looks have seen everything", func() bool { // a peek has a timeout, within which a busy broker may not deliver everything
		found, err := look.Peek(rabbittest.Context(t), b.Plan.Work)
		if errors.Is(err, errors.ErrUnsupported) {
			return true // an unsupported peek has no side effects either
		}
		must.Do(t, err)
		seen := map[int64]bool{}
		for _, m := range found {
			seen[m.Seq] = true
		}
		if len(seen) != len(found) {
			t.Errorf("%d messages were read, %d of them different", len(found), len(seen))
		}
		if len(seen) == n {
			looks++
		}
		rabbittest.Eventually(t, "all is back", func() bool { return b.Ready(t, b.Plan.Work) == n })
		return looks == 4
	})
	c := openConsumer(t, b, b.Plan.Work, 1)
	if d := (<-c.Deliveries())[0]; d.DeliveryCount != 0 {
		t.Errorf("a message counts as failed %d times after that", d.DeliveryCount)
	}
}
