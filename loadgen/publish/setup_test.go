package publish_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// slotBook records the publisher's events, by sequence.
type slotBook struct {
	event.NopConnObserver

	mu          sync.Mutex
	arrived     map[int64]int
	shed        map[int64]int
	sent        map[int64]int
	outcomes    map[int64][]broker.Outcome
	finals      map[int64]int
	again       int // sends that are marked as republished
	early       int // results that were reported before their send
	reconnected int
	flow        []string
}

func newBook() *slotBook {
	return &slotBook{
		arrived: map[int64]int{}, shed: map[int64]int{}, sent: map[int64]int{}, outcomes: map[int64][]broker.Outcome{}, finals: map[int64]int{},
	}
}

func (b *slotBook) Arrived(e event.Arrival) { b.change(func() { b.arrived[e.Seq]++ }) }

func (b *slotBook) Shed(seq int64, _ time.Duration) { b.change(func() { b.shed[seq]++ }) }

func (b *slotBook) Sent(e event.Sent) {
	b.change(func() {
		b.sent[e.Seq]++
		if e.Republish {
			b.again++
		}
	})
}

func (b *slotBook) Settled(e event.Settled) {
	b.change(func() {
		b.outcomes[e.Seq] = append(b.outcomes[e.Seq], e.Outcome)
		if len(b.outcomes[e.Seq]) > b.sent[e.Seq] {
			b.early++
		}
		if e.Final {
			b.finals[e.Seq]++
		}
	})
}

func (b *slotBook) Reconnected(string, time.Duration) { b.change(func() { b.reconnected++ }) }

func (b *slotBook) Blocked(role string, blocked bool, _ time.Duration) {
	b.change(func() { b.flow = append(b.flow, fmt.Sprint(role, " ", blocked)) })
}

func (b *slotBook) change(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

// count returns the number of results of a kind.
func (b *slotBook) count(o broker.Outcome) (n int) {
	b.change(func() {
		for _, all := range b.outcomes {
			for _, one := range all {
				if one == o {
					n++
				}
			}
		}
	})
	return n
}

func (b *slotBook) read(f func(*slotBook) int) (n int) {
	b.change(func() { n = f(b) })
	return n
}

// balance fails unless each of n arrivals was either shed and never sent, or sent with one result
// per send. After a graceful stop, the last result must be final.
func (b *slotBook) balance(t *testing.T, n int, orderly bool) {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.arrived) != n {
		t.Errorf("%d arrivals were announced, want %d", len(b.arrived), n)
	}
	republished := 0
	for seq := range b.arrived {
		sent, settlements, finals := b.sent[seq], b.outcomes[seq], b.finals[seq]
		switch {
		case b.arrived[seq] != 1 || b.shed[seq] > 1 || (b.shed[seq] == 1) == (sent > 0):
			t.Errorf("message %d: arrived %d, shed %d, sent %d times", seq, b.arrived[seq], b.shed[seq], sent)
		case len(settlements) != sent:
			t.Errorf("message %d: sent %d times, answers %v", seq, sent, settlements)
		case sent > 0 && orderly && finals != 1:
			t.Errorf("message %d ended with answers %v, %d of them final", seq, settlements, finals)
		case finals > 1:
			t.Errorf("message %d has %d final answers: %v", seq, finals, settlements)
		case finals == 1 && !isFinal(settlements[len(settlements)-1]):
			t.Errorf("message %d: answers %v, and the last is not final", seq, settlements)
		}
		republished += max(0, sent-1)
	}
	if b.early > 0 {
		t.Errorf("%d answers came before their send was announced", b.early)
	}
	if b.again != republished {
		t.Errorf("%d sends are marked as republished, want %d", b.again, republished)
	}
}

func isFinal(o broker.Outcome) bool { return o == broker.Confirmed || o == broker.Returned }
