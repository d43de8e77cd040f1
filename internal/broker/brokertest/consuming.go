package brokertest

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/testutil/must"
)

func bounded(t testing.TB, r *run) {
	r.fill(t, r.orders(30)...)
	c := r.consume(t, r.plan.Work, 10)
	held := c.take(t, 10)
	r.ready(t, r.plan.Work, 20)
	c.idle(t)
	c.ack(t, held[9], true)
	c.ack(t, c.take(t, 10)[9], true)
	c.ack(t, c.take(t, 10)[9], true)
}

// shared has two consumers, of which the first has room for a part.
func shared(t testing.TB, r *run) {
	r.fill(t, r.orders(30)...)
	first := r.consume(t, r.plan.Work, 10)
	held := first.take(t, 10)
	second := r.consume(t, r.plan.Work, 30)
	rest := second.take(t, 20)
	first.idle(t)
	first.ack(t, held[9], true)
	second.ack(t, rest[19], true)
}

func acked(t testing.TB, r *run) {
	messages := r.orders(6)
	r.fill(t, messages...)
	first := r.consume(t, r.plan.Work, 6)
	held := first.take(t, 6)
	first.ack(t, held[4], false)
	first.ack(t, held[2], true)
	closed(first)
	second := r.consume(t, r.plan.Work, 6)
	left := second.take(t, 2)
	if want := numbers([]*broker.Delivery{held[3], held[5]}); !slices.Equal(numbers(left), want) {
		t.Errorf("left are %v, want %v", numbers(left), want)
	}
	r.ready(t, r.plan.Work, 0)
	second.ack(t, left[1], true)
}

func counted(t testing.TB, r *run) {
	r.fill(t, r.order())
	c := r.consume(t, r.plan.Work, 1)
	for i, giveBack := range []func(tag uint64) error{
		func(tag uint64) error { return c.Reject(tag, true) },
		c.Nack,
		func(uint64) error { return c.NackAll() },
		func(tag uint64) error { return c.Ack(tag, false) },
	} {
		d := c.take(t, 1)[0]
		if d.Returns() != i || i == 1 && d.DeliveryCount != 1 {
			t.Errorf("delivery %d says that %d failed and %d were made before", i+1, d.DeliveryCount, d.AcquiredCount)
		}
		must.Do(t, giveBack(d.Tag))
	}
}

// comesBack has a consumer that gives back what it has: nobody can wait for the end of its lease here.
func comesBack(t testing.TB, r *run) {
	r.fill(t, r.orders(10)...)
	first := r.consume(t, r.plan.Work, 10)
	held := slices.Concat(first.take(t, 5), first.take(t, 5)) // taking more settles none of the others
	closed(first)
	second := r.consume(t, r.plan.Work, 10)
	again := second.take(t, 10)
	if !slices.Equal(numbers(again), numbers(held)) {
		t.Errorf("taken were %v, back came %v", numbers(held), numbers(again))
	}
	second.ack(t, again[9], true)
}

// outlived has a consumer that can give nothing back. On a busy machine the next one may fall silent, too, and get a message twice.
func outlived(t testing.TB, r *run) {
	r.fill(t, r.orders(10)...)
	first, left := r.consume(t, r.plan.Work, 10), map[int64]bool{}
	for _, d := range first.take(t, 10) {
		left[d.Headers.Seq] = true
	}
	died(first)
	for second := r.consume(t, r.plan.Work, 10); len(left) > 0; {
		d := second.take(t, 1)[0]
		delete(left, d.Headers.Seq)
		second.ack(t, d, false)
	}
}

func stale(t testing.TB, r *run) {
	r.fill(t, r.orders(3)...)
	first := r.consume(t, r.plan.Work, 3)
	held := first.take(t, 3)
	closed(first)
	second := r.consume(t, r.plan.Work, 3)
	second.take(t, 3)
	for _, d := range held {
		if err := first.Ack(d.Tag, false); !errors.Is(err, broker.ErrClosed) {
			t.Errorf("an ack on a connection that has ended: %v", err)
		}
	}
	closed(second)
	r.ready(t, r.plan.Work, 3)
}

func rejected(t testing.TB, r *run) {
	m := r.order()
	r.fill(t, m)
	c := r.consume(t, r.plan.Work, 1)
	must.Do(t, c.Reject(c.take(t, 1)[0].Tag, false))
	r.isParked(t, m)
}

func tooOften(t testing.TB, r *run) {
	m := r.order()
	r.fill(t, m)
	c := r.consume(t, r.plan.Work, 1)
	for i := range deliveryLimit + 1 {
		d := c.take(t, 1)[0]
		if d.DeliveryCount != i {
			t.Errorf("delivery %d says that %d failed before", i+1, d.DeliveryCount)
		}
		must.Do(t, c.Reject(d.Tag, true))
	}
	r.isParked(t, m)
}

// isParked waits for a message in parking, where it has to be whole, and to say since when.
func (r *run) isParked(t testing.TB, m *broker.Message) {
	t.Helper()
	lot := r.consume(t, r.plan.Parking, 1)
	d := lot.take(t, 1)[0]
	if d.MessageID != m.MessageID || d.Headers.Seq != m.Headers.Seq || !bytes.Equal(d.Body, m.Body) {
		t.Errorf("parked was %+v", d)
	}
	if ago := time.Since(r.DiedAt(d)); ago.Abs() > Patience {
		t.Errorf("it was parked %v ago", ago)
	}
	r.ready(t, r.plan.Work, 0)
	lot.ack(t, d, false)
}

// comeAndGo lets three consumers come and go while messages come. At first, every other one dies and has handled nothing.
func comeAndGo(t testing.TB, r *run) {
	const members, messages = 3, 300
	c := &crowd{run: r, left: map[int64]bool{}, over: make(chan struct{})}
	all := r.orders(messages)
	for _, m := range all {
		c.left[m.Headers.Seq] = true
	}
	var group sync.WaitGroup
	defer group.Wait()
	for i := range members {
		group.Go(func() {
			for n := i; !c.isOver(); n++ {
				if err := c.visit(n < 2*members && n%2 == 0); err != nil {
					t.Errorf("a consumer that came: %v", err)
					return
				}
			}
		})
	}
	r.fill(t, all...)
}

// crowd is consumers that share a queue.
type crowd struct {
	*run
	mu   sync.Mutex // guards left
	left map[int64]bool
	over chan struct{} // closed when none is left
}

func (c *crowd) isOver() bool {
	select {
	case <-c.over:
		return true
	default:
		return false
	}
}

// visit takes what comes first, and leaves a part of it.
func (c *crowd) visit(dies bool) error {
	visitor, err := c.open(c.plan.Work, 20)
	if err != nil {
		return err
	}
	defer died(visitor)
	var batch []*broker.Delivery
	select {
	case batch = <-visitor.Deliveries():
	case <-c.over:
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	}
	if dies || len(batch) == 0 {
		return nil
	}
	handled := batch[:max(1, len(batch)-1)]
	if err := visitor.Ack(handled[len(handled)-1].Tag, true); err != nil {
		return err
	}
	if err := visitor.Close(c.ctx); err != nil {
		return err
	}
	c.note(handled)
	return nil
}

func (c *crowd) note(handled []*broker.Delivery) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := len(c.left)
	for _, d := range handled {
		delete(c.left, d.Headers.Seq)
	}
	if before > 0 && len(c.left) == 0 {
		close(c.over)
	}
}

// kept leaves a delivery alone for longer than a broker would. A busy machine may keep a consumer from saying in time that it lives, so there is more
// than one try.
func kept(t testing.TB, r *run) {
	first := r.consume(t, r.plan.Work, 1)
	r.until(t, "a delivery stays with its consumer", func() bool {
		r.fill(t, r.order())
		d := first.take(t, 1)[0]
		second := r.consume(t, r.plan.Work, 1)
		defer closed(second)
		broker.Wait(r.ctx, 2*r.subject.Lease)
		if n := second.more(); n > 0 {
			for _, other := range second.take(t, n) {
				second.ack(t, other, false) // so that the next try finds an empty queue
			}
			_ = first.Ack(d.Tag, false) // a broker may take it or refuse it
			return false
		}
		first.ack(t, d, false)
		return r.ctx.Err() == nil // else nobody has waited
	})
}

// silent stops what a consumer sends, and lets it go on when others have its message.
func silent(t testing.TB, r *run) {
	r.fill(t, r.order())
	others := r.apart(t)
	var gate sync.RWMutex
	r.hosts.through(&gate) // also what a driver dials later
	defer r.hosts.through(nil)
	first, d := r.hasty().holder(t)
	gate.Lock()
	open := sync.OnceFunc(gate.Unlock)
	t.Cleanup(open)
	second := others.consume(t, r.plan.Work, 1)
	again := second.take(t, 1)[0]
	if again.Headers.Seq != d.Headers.Seq {
		t.Errorf("message %d came, want %d", again.Headers.Seq, d.Headers.Seq)
	}
	open()
	_ = first.Ack(d.Tag, false) // a broker may take it or refuse it
	second.ack(t, again, false)
	closed(second)
	r.ready(t, r.plan.Work, 0)
}

// apart returns the run for somebody whose connections go through no gate.
func (r *run) apart(t testing.TB) *run {
	t.Helper()
	b := r.subject.Open(t, Options{Lease: r.subject.Lease})
	t.Cleanup(b.Close)
	one := *r
	one.Site = b.Attach(r.Scope())
	return &one
}

// holder returns a consumer with the one message that there is. A busy server can be silent for so long that a hasty one ends before.
func (r *run) holder(t testing.TB) (c *consumer, d *broker.Delivery) {
	t.Helper()
	r.until(t, "a consumer has the message", func() bool {
		one, err := r.open(r.plan.Work, 1)
		if err != nil {
			t.Log(err)
			return false
		}
		t.Cleanup(func() { closed(one) })
		c, d = one, one.next()
		return d != nil
	})
	return c, d
}

// inOrder has two consumers on one shard, whichever of them the broker prefers.
func inOrder(t testing.TB, r *run) {
	versions := r.orders(5) // of one order
	r.fill(t, versions...)
	var queue string
	r.until(t, "all versions are in one shard", func() bool {
		for _, queue = range r.plan.Shards {
			if depth, err := r.Depth(r.ctx, queue); err == nil && depth.Ready == len(versions) {
				return true
			}
		}
		return false
	})
	check := func(d *broker.Delivery, version int) *broker.Delivery {
		if want := versions[version].Headers.Seq; d.Headers.Seq != want {
			t.Fatalf("message %d came, want %d, version %d", d.Headers.Seq, want, version)
		}
		return d
	}
	one, two := r.consume(t, queue, 1), r.consume(t, queue, 1)
	has, _, d := either(t, one, two)
	must.Do(t, has.Reject(check(d, 0).Tag, true))
	has, _, d = either(t, one, two)
	has.ack(t, check(d, 0), false)
	has, other, d := either(t, one, two)
	check(d, 1)
	other.idle(t)
	closed(has)
	for version := 1; version < len(versions); version++ {
		other.ack(t, check(other.take(t, 1)[0], version), false)
	}
}

// either waits for the one delivery that is out, and returns who has it.
func either(t testing.TB, one, two *consumer) (has, other *consumer, d *broker.Delivery) {
	t.Helper()
	select {
	case batch := <-one.Deliveries():
		has, other, one.came = one, two, batch
	case batch := <-two.Deliveries():
		has, other, two.came = two, one, batch
	case <-one.ctx.Done():
		t.Fatal("nobody gets a delivery")
	}
	return has, other, has.take(t, 1)[0]
}
