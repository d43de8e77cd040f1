package event_test

import (
	"slices"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/event/eventtest"
)

// announce calls every method of every observer once.
func announce(l event.LoadObserver, w event.WorkObserver, k event.LinkObserver, b event.BreakerObserver) {
	l.Arrived(event.Arrival{Seq: 1})
	l.Shed(2, 3)
	l.Sent(event.Sent{Seq: 4})
	l.Settled(event.Settled{Seq: 5})
	w.Delivered(event.Delivered{Seq: 6})
	w.Handled(event.Handled{Seq: 7})
	w.Retried(event.Retried{Seq: 8})
	w.Parked(event.Parked{Seq: 9})
	w.Released(event.Released{Seq: 10, At: 11})
	w.Acked(12, 13)
	w.Republished(broker.Nacked, 14)
	k.ConnChanged(event.ConnState{Role: "worker", Why: "refused"})
	k.Unconfirmed("producer", broker.Returned, "NO_ROUTE")
	k.Reconnected("worker", 15)
	k.ConsumerCancelled(16)
	k.Blocked("producer", true, 17)
	b.BreakerChanged("open", 18)
}

func TestFanOut_inOrder(t *testing.T) {
	t.Parallel()
	var got, alone []string
	a, b := eventtest.Tape{Name: "a", Calls: &got}, eventtest.Tape{Name: "b", Calls: &got}
	announce(event.Load{a, b}, event.Work{a, b}, event.Links{a, b}, event.Breakers{a, b})
	single := eventtest.Tape{Calls: &alone}
	announce(single, single, single, single)
	var want []string
	for _, call := range alone {
		want = append(want, "a"+call, "b"+call)
	}
	if !slices.Equal(got, want) {
		t.Errorf("heard\n%q\nwant\n%q", got, want)
	}
}

func TestNopObservers(t *testing.T) {
	t.Parallel()
	announce(event.NopLoad{}, event.NopWork{}, event.NopConnObserver{}, event.Breakers{})
	announce(event.Load(nil), event.Work(nil), event.Links(nil), event.Breakers(nil))
}

func TestResult_String(t *testing.T) {
	t.Parallel()
	want := []string{"applied", "refused", "duplicate", "ignored", "early", "transient", "permanent", "unknown"}
	for i, r := range event.Results {
		if r.String() != want[i] {
			t.Errorf("result %d is called %q, want %q", i, r, want[i])
		}
	}
	if got := event.Result(0).String(); got != "none" {
		t.Errorf("the zero result is called %q", got)
	}
}
