package requests

import (
	"context"
	"slices"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/orders"
)

const ms = time.Millisecond

type allCommits struct{}

func (allCommits) MayName() bool                 { return true }
func (allCommits) CatchUp(context.Context) error { return nil }

func trackerOf(n int) *Tracker {
	t := New(Config{Profile: &profile.Profile{}})
	t.Wire(Wiring{Commits: allCommits{}})
	t.requests = make([]request, n)
	return t
}

func TestInferOrders_onlyTheOrdersCommitCounts(t *testing.T) {
	t.Parallel()
	const log, order, consumer = "log (insert)", "orders (insert), outbox (insert)", "inbox (insert)"
	tr := trackerOf(20)
	for seq := range int64(20) {
		tr.requests[seq] = request{class: orders.Accepted, responded: 9 * ms, publishHistory: publishHistory{deliveredAt: 5 * ms}}
		tr.Committed(seq, ms, log)
		tr.Committed(seq, 6*ms, consumer) // even before the response
		tr.Committed(seq, 7*ms, "outbox (update)")
		if seq != 3 {
			tr.Committed(seq, 2*ms, order)
		}
	}
	from, committed := tr.inferOrders(t.Context())
	if from != result.OrdersFromCommits || committed.At(3) || !committed.At(4) || tr.OrderTable() != "orders" {
		t.Errorf("from %s, request 3 %v, request 4 %v, table %q", from, committed.At(3), committed.At(4), tr.OrderTable())
	}
	for i := range tr.requests { // now any commit could be the consumer's
		tr.requests[i].deliveredAt = ms / 2
	}
	if from, _ := tr.inferOrders(t.Context()); from != result.OrdersFromResponses {
		t.Errorf("the orders are from %s", from)
	}
}

func TestPublishHistory_forgetsRefusedIDs(t *testing.T) {
	t.Parallel()
	var got, want publishHistory
	for _, id := range []string{"a", "b", "a"} {
		got.addPublish(id)
	}
	got.refuse("a")
	got.refuse("never published")
	want.addPublish("b")
	want.addPublish("a")
	if !slices.Equal(got.IDs, want.IDs) || got.IDs[0] == got.IDs[1] || got.publishes != 3 {
		t.Errorf("%+v, want the ids %v of 3 publishes", got, want.IDs)
	}
}
