//go:build servers

package publish_test

import (
	"context"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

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
