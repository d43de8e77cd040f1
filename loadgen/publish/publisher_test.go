//go:build servers

package publish_test

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

func TestEveryArrivalEndsWithOneOutcome(t *testing.T) {
	t.Parallel()
	x := start(t, rabbittest.New(t, nil), nil)
	const n = 1000
	x.offer(0, n)
	x.finish()
	x.slotBook.balance(t, n, true)
	if got := x.slotBook.count(broker.Confirmed); got != n {
		t.Errorf("%d confirmed of %d", got, n)
	}
	if duplicates := x.allThere(n); duplicates != 0 {
		t.Errorf("%d duplicates without a fault", duplicates)
	}
}

// TestNackedMessagesAreRepublishedUntilThereIsRoom fills a queue that rejects publishes beyond its
// maximum length, and then drains it.
func TestNackedMessagesAreRepublishedUntilThereIsRoom(t *testing.T) {
	t.Parallel()
	x := start(t, rabbittest.New(t, func(s *topology.Settings) { s.MaxLength = 20 }), nil)
	const n = 300 // three windows: the queue overshoots its limit when messages arrive together
	x.offer(0, n)
	x.Finish()
	rabbittest.Eventually(t, "messages are refused, and refused again", func() bool {
		return x.slotBook.read(func(b *slotBook) int { return b.again }) > n
	})
	seen := x.drainWhileRunning()
	x.slotBook.balance(t, n, true)
	if x.slotBook.count(broker.Nacked) == 0 || x.slotBook.count(broker.Confirmed) != n || x.slotBook.count(broker.Unknown) != 0 {
		t.Errorf("%d nacked, %d confirmed, %d unknown; want %d confirmed after nacks",
			x.slotBook.count(broker.Nacked), x.slotBook.count(broker.Confirmed), x.slotBook.count(broker.Unknown), n)
	}
	for seq := range int64(n) {
		if seen[seq] == 0 {
			t.Errorf("message %d never came", seq)
		}
	}
}

// drainWhileRunning consumes until the publisher has ended and the queue is empty.
func (x *bench) drainWhileRunning() map[int64]int {
	x.t.Helper()
	c, err := x.Driver.OpenConsumer(rabbittest.Context(x.t), x.t.Name(), broker.ConsumerOptions{Queue: x.Plan.Work, Tag: "c", Prefetch: 50})
	must.Do(x.t, err)
	defer func() { _ = c.Close(rabbittest.Context(x.t)) }()
	seen, ended := map[int64]int{}, false
	for {
		select {
		case batch := <-c.Deliveries():
			for _, d := range batch {
				seen[d.Headers.Seq]++
				x.checkID(d.Headers.Seq, d.MessageID)
				must.Do(x.t, c.Ack(d.Tag, false))
			}
		case err := <-x.ended:
			if err != nil {
				x.t.Errorf("Run ended with %v", err)
			}
			ended = true
		case <-time.After(rabbittest.Timeout):
			x.t.Fatal("neither a delivery nor the end")
		}
		if ended && len(seen) == len(x.slotBook.arrived) {
			return seen
		}
	}
}

// keepOffering offers at a steady rate until the test has seen enough, and returns the next unused
// sequence.
func (x *bench) keepOffering(next int64, enough <-chan struct{}) int64 {
	ticker := time.Tick(time.Millisecond)
	for {
		select {
		case <-ticker:
			x.offer(next, next+3)
			next += 3
		case <-enough:
			return next
		}
	}
}

func TestAConnectionThatTheBrokerClosesLosesNothing(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	proxy := b.Proxy(t)
	x := start(t, b, func(c *publish.Config) { c.Driver = proxy.Driver })
	x.leaveUnanswered(proxy)
	b.KillConnections(t, func() bool { return x.slotBook.count(broker.Unknown) > 0 })
	proxy.Stall(false)
	x.wantAll(100)
}

// TestConnectionsCutUnderLoadLoseNothing cuts the first connection while publishes are in flight,
// and the others at any moment.
func TestConnectionsCutUnderLoadLoseNothing(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	proxy := b.Proxy(t)
	x := start(t, b, func(c *publish.Config) { c.Driver = proxy.Driver })
	x.leaveUnanswered(proxy)
	enough, offered := make(chan struct{}), make(chan int64, 1)
	go func() { offered <- x.keepOffering(100, enough) }()
	for cuts := 1; cuts <= 5; cuts++ {
		confirmed := x.slotBook.count(broker.Confirmed)
		proxy.Cut()
		proxy.Stall(false)
		rabbittest.Eventually(t, "the publisher is back", func() bool { return x.slotBook.read(func(b *slotBook) int { return b.reconnected }) >= cuts })
		rabbittest.Eventually(t, "messages flow", func() bool { return x.slotBook.count(broker.Confirmed) > confirmed+100 })
	}
	close(enough)
	x.wantAll(int(<-offered))
}

func TestAReturnedMessageIsFinalAndNeverCountsAsConfirmed(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	b.Tamper(t, func(ch *amqp.Channel) error { return ch.QueueUnbind(b.Plan.Work, "order.*", b.Plan.Orders, nil) })
	x := start(t, b, nil)
	const n = 100
	x.offer(0, n)
	x.finish()
	x.slotBook.balance(t, n, true)
	if returned, confirmed := x.slotBook.count(broker.Returned), x.slotBook.count(broker.Confirmed); returned != n || confirmed != 0 {
		t.Errorf("%d returned, %d confirmed; want %d and none", returned, confirmed, n)
	}
	if again := x.slotBook.read(func(b *slotBook) int { return b.again }); again != 0 {
		t.Errorf("%d publishes of a message that has no route", again)
	}
}

// TestAHardStopIsBoundedWhileTheSocketIsBlocked fills the socket of a broker that has stopped
// reading. The write blocks, and the library ignores the context there.
func TestAHardStopIsBoundedWhileTheSocketIsBlocked(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	proxy := b.Proxy(t)
	x := start(t, b, func(c *publish.Config) { c.Driver, c.Window = proxy.Driver, 1000 })
	x.factory.Size = random.Fixed(256 << 10)
	x.offer(0, 1)
	rabbittest.Eventually(t, "the publisher is connected", func() bool { return x.slotBook.count(broker.Confirmed) == 1 })
	proxy.Stall(true)
	const n = 400 // 100 MB, more than any socket buffer
	x.offer(1, n)
	sent := 0
	rabbittest.Eventually(t, "the publisher is stuck in a write", func() bool {
		before := sent
		sent = x.slotBook.read(func(b *slotBook) int { return len(b.sent) })
		time.Sleep(50 * time.Millisecond)
		return sent > 1 && sent == before && sent < n
	})
	x.stop()
	x.finish()
	x.slotBook.balance(t, n, false)
	if shed := x.slotBook.read(func(b *slotBook) int { return len(b.shed) }); shed == 0 {
		t.Error("nothing was shed, so nothing waited behind the blocked write")
	}
}

// TestAHardStopWithoutABrokerIsBounded has messages wait for a connection that never comes.
func TestAHardStopWithoutABrokerIsBounded(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	x := start(t, b, func(c *publish.Config) { c.Driver = b.Driver.WithVhost("absent") })
	const n = 50
	x.offer(0, n)
	rabbittest.Eventually(t, "the first message waits for a connection", func() bool {
		return x.slotBook.read(func(b *slotBook) int { return len(b.sent) }) == 1
	})
	x.stop()
	x.finish()
	x.slotBook.balance(t, n, false)
	if got := x.slotBook.count(broker.Confirmed) + x.slotBook.count(broker.Nacked); got != 0 {
		t.Errorf("%d answers without a broker", got)
	}
}

func TestMessagesThatAreToLackAnIDLackItAtTheBroker(t *testing.T) {
	t.Parallel()
	x := start(t, rabbittest.New(t, nil), func(c *publish.Config) {
		c.Factory.(*publish.Factory).Bad = []publish.Bad{{Kind: publish.EmptyID, Share: 0.5}}
	})
	x.offer(0, 100)
	x.finish()
	empty := 0
	for _, m := range x.Messages(t, x.Plan.Work) {
		if kind := x.factory.BadKind(m.Seq); (m.MessageID == "") != (kind == publish.EmptyID) {
			t.Errorf("message %d has the id %q and is %q", m.Seq, m.MessageID, kind)
		}
		if m.MessageID == "" {
			empty++
		}
	}
	if empty == 0 {
		t.Error("no message without an id in the queue")
	}
}
