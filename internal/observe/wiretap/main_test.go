package wiretap

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/envelope"
	"spillway/internal/testutil/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

const testRun = "run-1"

// idOf returns the id of one of the run's messages.
func idOf(seq int64) string {
	return envelope.Identity{Run: testRun, Seq: seq}.MessageID(time.UnixMilli(1e12))
}

// recorder keeps all events. It is safe for concurrent use.
type recorder struct {
	mu     sync.Mutex
	events []Event
}

func (r *recorder) Observe(e *Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, *e)
}

func (r *recorder) all() []Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.events)
}

func (r *recorder) count(kind Kind) int {
	return len(slices.DeleteFunc(r.all(), func(e Event) bool { return e.Kind != kind }))
}

// await waits until there are n events of a kind.
func (r *recorder) await(t *testing.T, kind Kind, n int) {
	t.Helper()
	rabbittest.Eventually(t, fmt.Sprintf("%d events %s", n, kindNames[kind]), func() bool { return r.count(kind) >= n })
}

// expect compares the events, but for Connected, with their descriptions.
func (r *recorder) expect(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, e := range r.all() {
		if e.Kind != Connected {
			got = append(got, describe(&e))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("events:\n\t%s\nwant:\n\t%s", strings.Join(got, "\n\t"), strings.Join(want, "\n\t"))
	}
}

var kindNames = [...]string{
	Connected: "Connected", Disconnected: "Disconnected", ChannelFailed: "ChannelFailed", Declared: "Declared", Consuming: "Consuming",
	PrefetchChanged: "PrefetchChanged", Cancelled: "Cancelled", Delivered: "Delivered", Acked: "Acked", Rejected: "Rejected", Released: "Released",
	Published: "Published", Confirmed: "Confirmed", Nacked: "Nacked", Returned: "Returned", Blind: "Blind", Refused: "Refused", Revoked: "Revoked",
}

// describe returns the fields of an event that are set, such as "Rejected #3 q requeue".
func describe(e *Event) string {
	words := []string{kindNames[e.Kind]}
	add := func(set bool, word string) {
		if set {
			words = append(words, word)
		}
	}
	add(e.Seq != envelope.NoSeq, fmt.Sprintf("#%d", e.Seq))
	add(e.Queue != "", e.Queue)
	add(cmp.Or(e.Exchange, e.RoutingKey) != "", e.Exchange+"/"+e.RoutingKey)
	add(e.Prefetch != 0, fmt.Sprintf("prefetch=%d", e.Prefetch))
	add(e.Redelivered, "redelivered")
	add(e.AutoAck, "auto")
	add(e.Requeue, "requeue")
	add(e.Mandatory, "mandatory")
	add(e.Confirming, "confirming")
	add(e.Transacted, "transacted")
	add(e.Text != "", e.Text)
	return strings.Join(words, " ")
}
