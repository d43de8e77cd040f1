package publish_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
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

// bench is one publisher with its own broker.
type bench struct {
	*rabbittest.Broker
	*publish.Publisher
	t        *testing.T
	slotBook *slotBook
	factory  *publish.Factory
	base     *event.Clock
	ended    chan error
	stop     context.CancelFunc
}

// start runs a publisher; change may alter its configuration.
func start(t *testing.T, b *rabbittest.Broker, change func(*publish.Config)) *bench {
	t.Helper()
	base := event.NewClock()
	f := &publish.Factory{
		Base: base, Run: "run", Seed: 1, Exchange: b.Plan.Orders, Size: random.Fixed(600), CountMin: 1, CountMax: 3,
	}
	x := &bench{Broker: b, t: t, slotBook: newBook(), factory: f, base: base, ended: make(chan error, 1)}
	cfg := publish.Config{
		Name: t.Name(), Driver: b.Driver, Base: base, Factory: f, Window: 100, ShedAfter: time.Hour, CatchUp: publish.NewCatchUp(publish.Burst, nil),
		Observer: x.slotBook, Links: x.slotBook,
	}
	if change != nil {
		change(&cfg)
	}
	ctx, stop := context.WithCancel(context.Background())
	x.Publisher, x.stop = publish.New(cfg), stop
	t.Cleanup(stop)
	go func() { x.ended <- x.Run(ctx) }()
	return x
}

// offer submits messages [from, until), due now.
func (x *bench) offer(from, until int64) {
	for seq := from; seq < until; seq++ {
		x.Offer(publish.Arrival{Seq: seq, Scheduled: x.base.Now()})
	}
}

// finish waits for the graceful stop.
func (x *bench) finish() {
	x.t.Helper()
	x.Finish()
	x.await()
}

func (x *bench) await() {
	x.t.Helper()
	select {
	case err := <-x.ended:
		if err != nil {
			x.t.Errorf("Run ended with %v", err)
		}
	case <-time.After(rabbittest.Timeout):
		x.t.Fatal("Run does not end")
	}
}

// copies counts the copies of each message in the work queue.
func (x *bench) copies() map[int64]int {
	x.t.Helper()
	copies := map[int64]int{}
	for _, m := range x.Messages(x.t, x.Plan.Work) {
		copies[m.Seq]++
		x.checkID(m.Seq, m.MessageID)
	}
	return copies
}

// checkID fails unless an id matches its sequence.
func (x *bench) checkID(seq int64, id string) {
	x.t.Helper()
	if _, got, err := envelope.ParseMessageID(id); err != nil || got != seq {
		x.t.Errorf("message %d carries the id %q of %d (%v)", seq, id, got, err)
	}
}

// leaveUnanswered has the broker confirm 50 messages, and read none of the 50 that are sent after them.
func (x *bench) leaveUnanswered(p *rabbittest.Proxy) {
	x.t.Helper()
	x.offer(0, 50)
	rabbittest.Eventually(x.t, "the publisher is connected", func() bool { return x.slotBook.count(broker.Confirmed) == 50 })
	p.Stall(true)
	x.offer(50, 100)
	rabbittest.Eventually(x.t, "the others are sent", func() bool { return x.slotBook.read(func(b *slotBook) int { return len(b.sent) }) == 100 })
}

// wantAll stops a publisher whose connection was broken. It fails unless each of n messages is
// confirmed and queued, some of them after a publish with an unknown outcome.
func (x *bench) wantAll(n int) {
	x.t.Helper()
	x.finish()
	x.slotBook.balance(x.t, n, true)
	confirmed, unknown := x.slotBook.count(broker.Confirmed), x.slotBook.count(broker.Unknown)
	if confirmed != n || unknown == 0 {
		x.t.Errorf("%d confirmed of %d, %d unknown; want all, and some unknown", confirmed, n, unknown)
	}
	x.t.Logf("%d messages, %d unknown and republished, %d arrived twice", n, unknown, x.allThere(n))
}

func (x *bench) allThere(n int) (duplicates int) {
	x.t.Helper()
	copies := x.copies()
	for seq := range int64(n) {
		if copies[seq] == 0 {
			x.t.Errorf("message %d is not in the queue: it is lost", seq)
		}
		duplicates += max(0, copies[seq]-1)
	}
	return duplicates
}
