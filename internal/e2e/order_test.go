//go:build all

package e2e

import "testing"

// outOfOrder returns a scenario for an order policy. One attempt in five fails, so events about one
// order overtake each other.
func outOfOrder(policy string) func(t *testing.T, s shared, want int) run {
	sets := []string{
		"load.aggregates={versions: 10, open: 10}", "order.policy=" + policy, "workers.fail.transient=0.2",
		"topology.delivery_limit=-1", "retry.attempts=100", "inbox.strategy=transaction",
	}
	if policy == "sharded" { // overloaded, so that a message which releases its shard is overtaken
		sets = append(sets, "topology.strategy=sleep", "topology.time_scale=0.1", "workers.concurrency=1", "workers.count=4", "order.shards=4",
			"workers.service.mean=40ms")
	}
	return func(t *testing.T, s shared, want int) run {
		t.Helper()
		return runProfile(t, s.call(short(append(set(sets...), shortDrain(want)...)...)...), want)
	}
}

func TestOrderPolicies(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for _, policy := range []string{"none", "ignore-stale", "wait-for-gap", "sharded"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			r := outOfOrder(policy)(t, s, 0)
			r.noErrors(t)
			m, o := r.Messages, r.Order
			if m.Applied+m.Ignored != m.Offered || m.RetriesScheduled < 10 || o == nil || m.OrderViolations == nil || o.Policy != policy {
				t.Fatalf("account %+v, order %+v", m, o)
			}
			if (policy == "none") != (*m.OrderViolations > 0) || (policy == "none") != (o.WentBack > 0) {
				t.Errorf("%d violations, order %+v", *m.OrderViolations, o)
			}
			if (policy == "ignore-stale") != (m.Ignored > 0) || m.Ignored != o.Overtaken {
				t.Errorf("%d ignored, order %+v", m.Ignored, o)
			}
			if (policy == "wait-for-gap") != (o.Waiters > 0 && o.WaitedSecondsMax > 0) || (policy == "sharded") != (o.Blocks > 0 && o.BlockedSeconds > 0) {
				t.Errorf("the cost is %+v", o)
			}
			s.checkCleanedUp(t, r.Run.ID)
		})
	}
}
