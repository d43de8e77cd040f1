//go:build all

package e2e

import (
	"testing"

	"spillway/internal/result"
)

func TestSubscribers_aMessageStillAtTheBrokerIsUnknown(t *testing.T) {
	t.Parallel()
	r := runBesideAThief(t, thief{queue: "subscriber.orders.1"}, result.ExitInterrupted, "topology.subscribers=2")
	if got := r.Subscribers; got.Missed != 0 || got.Unknown != 1 || got.Latency != nil || r.Checks.Named(result.CheckSubscribers).Status != result.CheckUnknown {
		t.Errorf("%+v\n%s", got, r.stdout)
	}
}
