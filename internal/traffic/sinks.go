package traffic

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/loadgen"
	"spillway/loadgen/arrival"
	"spillway/loadgen/outbox"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// Values of publish.mode.
const (
	modeDirect       = "direct"
	modeOutbox       = "outbox"
	modeDBFirst      = "db-first"
	modePublishFirst = "publish-first"
)

// Share selects the publishers that belong to one of several spillway instances. The zero value
// selects all. A message is the same whichever instance publishes it.
type Share struct {
	Instance  int // index, starting at 0
	Instances int
}

// publishers returns the indices of this instance's publishers, out of the total of all instances.
func (s Share) publishers(total int) (indices []int) {
	for i := s.Instance; i < total; i += max(1, s.Instances) {
		indices = append(indices, i)
	}
	return indices
}

// sinks builds the sinks for the arrivals, by index: one publisher per connection, or a single sink
// that writes to the database.
func (ld *Load) sinks(shape arrival.Shape) (map[int]loadgen.Sink, error) {
	l := &ld.cfg.Profile.Load
	mode := ld.cfg.Profile.Publish.Mode
	if ld.cfg.Requests != nil {
		return ld.requestSink()
	}
	if mode == modeDirect {
		messages, err := ld.buildMessages()
		if err != nil {
			return nil, err
		}
		sinks := map[int]loadgen.Sink{}
		for _, i := range ld.cfg.Share.publishers(l.Publishers) {
			p := ld.newPublisher(i, messages, ld.newCatchUp(shape, l.Publishers), ld.observer)
			ld.publishers = append(ld.publishers, p)
			sinks[i] = p
		}
		return sinks, nil
	}
	f, err := ld.newFactory()
	if err != nil {
		return nil, err
	}
	db, err := ld.openOrders()
	if err != nil {
		return nil, err
	}
	ld.db = db
	if mode == modeOutbox {
		ld.outbox = outbox.New(ld.outboxConfig(shape, f))
		return map[int]loadgen.Sink{0: ld.outbox}, nil
	}
	return map[int]loadgen.Sink{0: ld.dualWrite(mode, shape, f)}, nil
}

func (ld *Load) newPublisher(i int, f publish.Messages, c *publish.CatchUp, o event.LoadObserver) *publish.Publisher {
	l := &ld.cfg.Profile.Load
	return publish.New(publish.Config{
		Name: fmt.Sprintf("spillway-producer-%d", i), Driver: ld.cfg.Driver, Base: ld.cfg.Base, Factory: f,
		Window: l.ConfirmWindow, ShedAfter: l.ShedAfter, CatchUp: c, Replay: ld.replay(), Observer: o,
		Links: ld.cfg.Links,
	})
}

// replay chooses the messages that are deliberately published a second time (publish.replay). It is
// unrelated to replaying a file of arrival times.
func (ld *Load) replay() publish.Replay {
	p := &ld.cfg.Profile.Publish
	if p.Replay.Share == 0 || p.Mode != modeDirect {
		return publish.Replay{}
	}
	share := func(share float64) func(int64) bool {
		return func(seq int64) bool { return random.Chance(ld.cfg.Seed^replaySalt, uint64(seq)) < share }
	}
	return publish.Replay{Chosen: share(p.Replay.Share), After: p.Replay.After, Immediate: share(p.Replay.Share * p.Replay.Immediate)}
}

// newCatchUp builds the catch-up policy, which decides what happens to overdue messages, for one of n
// sinks. Each sink gets 1/n of the shape's rate.
func (ld *Load) newCatchUp(shape arrival.Shape, n int) *publish.CatchUp {
	c := publish.NewCatchUp(ld.cfg.Profile.Load.CatchUp, func(due time.Duration) float64 {
		return shape.Rate(due-lifecycle.LeadTime) / float64(n)
	})
	ld.catchUps = append(ld.catchUps, c)
	return c
}

// ErrDatabase is wrapped by New when the load's pool cannot be opened.
var ErrDatabase = errors.New("database")

// connectTimeout bounds the opening of the pool.
const connectTimeout = 5 * time.Second

// openOrders opens the load's own pool on the run's schema, so that writers and relays do not wait
// for connections that handlers hold.
func (ld *Load) openOrders() (*postgres.DB, error) {
	o := &ld.cfg.Profile.Publish.Outbox
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	db, err := postgres.Open(ctx, ld.cfg.Postgres(outbox.Connections(o.Writers, o.Relays, o.Lanes)))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDatabase, err)
	}
	return db, nil
}

func (ld *Load) outboxConfig(shape arrival.Shape, f *publish.Factory) outbox.Config {
	o := &ld.cfg.Profile.Publish.Outbox
	l := &ld.cfg.Profile.Load
	writer := ld.writerConfig(f, ld.newCatchUp(shape, 1))
	writer.Written = func(a publish.Arrival, start time.Duration) {
		ld.recordWrite(a, start)
		ld.pending.add(1)
		ld.cfg.Metrics.OutboxRowQueued()
	}
	var step atomic.Uint64 // counts the points at which a relay could crash; shared by all relays
	return outbox.Config{Schema: ld.db.Schema(), Writer: writer, Relays: o.Relays, Relay: outbox.RelayConfig{
		Name: "spillway-relay", Driver: ld.cfg.Driver, Pool: ld.db.Pool(), Base: ld.cfg.Base,
		Source:      outbox.Orders(ld.cfg.Plan.Orders, ld.cfg.Run).WithPriorities(f.Priority),
		MeasureFrom: lifecycle.LeadTime + l.Warmup, Window: l.ConfirmWindow, Batch: o.Batch, Lanes: o.Lanes, Poll: o.Poll, Hold: outbox.DefaultHold,
		Load: ld.observer, Relayed: ld.recordRelayed, Links: ld.cfg.Links,
		Kill: func(outbox.Point) bool { return ld.shouldCrash(step.Add(1)) },
	}}
}

func (ld *Load) writerConfig(f *publish.Factory, c *publish.CatchUp) outbox.WriterConfig {
	o := &ld.cfg.Profile.Publish.Outbox
	return outbox.WriterConfig{
		Pool: ld.db.Pool(), Base: ld.cfg.Base, Factory: f, Writers: o.Writers, Gather: o.Gather, ShedAfter: ld.cfg.Profile.Load.ShedAfter, CatchUp: c,
		Load: ld.observer, Written: ld.recordWrite, Refused: ld.rejected.add,
	}
}

func (ld *Load) dualWrite(mode string, shape arrival.Shape, f *publish.Factory) loadgen.Sink {
	catchUp := ld.newCatchUp(shape, 1)
	cfg := outbox.DualConfig{Writer: ld.writerConfig(f, catchUp), Kill: func(seq int64) bool { return ld.shouldCrash(uint64(seq)) }}
	if mode == modeDBFirst {
		cfg.Publisher = func(o event.LoadObserver) *publish.Publisher { return ld.newPublisher(0, f, nil, secondStep{o}) }
		return outbox.NewDBFirst(cfg)
	}
	cfg.Writer.Written = func(publish.Arrival, time.Duration) {} // the publisher records the schedule lag
	cfg.Publisher = func(o event.LoadObserver) *publish.Publisher { return ld.newPublisher(0, f, catchUp, o) }
	return outbox.NewPublishFirst(cfg)
}

// shouldCrash decides at random whether to simulate a crash between the database step and the
// broker step of a publish. n selects the random draw: it is a message's sequence number, or a
// count of the relays' crash points.
func (ld *Load) shouldCrash(n uint64) bool {
	return random.Chance(ld.cfg.Seed^killSalt, n) < ld.cfg.Profile.Publish.KillShare
}

// killSalt makes crashes independent of other draws from the same seed and sequence.
const killSalt = 0x6b696c6c

// replaySalt makes replays independent of other draws from the same seed and sequence.
const replaySalt = 0x7265706c

// secondStep marks publishes that follow a database write as Relayed, so that their lateness is not
// blamed on the generator.
type secondStep struct{ event.LoadObserver }

// Sent implements event.LoadObserver.
func (s secondStep) Sent(e event.Sent) {
	e.Relayed = true
	s.LoadObserver.Sent(e)
}

// recordWrite records the schedule lag of an order that is committed before its event is published: how
// late the write started.
func (ld *Load) recordWrite(a publish.Arrival, start time.Duration) {
	if !a.Warmup {
		ld.cfg.Latencies.ScheduleLag.Record(start - a.Scheduled)
	}
}

// peak is a gauge that remembers its maximum. It is safe for concurrent use.
type peak struct{ current, highest, recentHighest atomic.Int64 }

func (p *peak) add(n int64) {
	now := p.current.Add(n)
	raise(&p.highest, now)
	raise(&p.recentHighest, now)
}

func raise(highest *atomic.Int64, to int64) {
	for before := highest.Load(); to > before && !highest.CompareAndSwap(before, to); {
		before = highest.Load()
	}
}

// OutboxDepth returns the most unconfirmed rows since its previous call, or nil if this process has no outbox.
func (ld *Load) OutboxDepth() *float64 {
	if ld.outbox == nil {
		return nil
	}
	return new(float64(ld.pending.recentHighest.Swap(ld.pending.current.Load())))
}

// recordRelayed records a confirmed outbox row.
func (ld *Load) recordRelayed(e outbox.Relayed) {
	if e.Duplicate {
		return
	}
	if !e.Warmup {
		ld.cfg.Latencies.RelayLag.Record(e.Lag)
	}
	ld.pending.add(-1)
	ld.cfg.Metrics.OutboxRowRelayed()
}

// rejectedOrders counts the orders that the database rejected permanently, and keeps the first
// error. It is safe for concurrent use.
type rejectedOrders struct {
	mu     sync.Mutex // guards all below
	orders int64
	first  int64 // sequence of the first rejected order
	err    error // error of the first rejected order
}

// add records a rejected order.
func (r *rejectedOrders) add(seq int64, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.orders == 0 {
		r.first = seq
		r.err = err
	}
	r.orders++
}

// warn reports the rejected orders with the database's error. The profile's expect section decides
// whether they fail the run.
func (r *rejectedOrders) warn(f *validate.Findings, offered int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.orders > 0 {
		f.Warn(result.CodeOrdersRefused, "the database rejected %d of %d orders, and the others were written",
			r.orders, offered).
			WithDetail("the error for message %d was: %v", r.first, r.err)
	}
}

// RelayBusy returns a function that reports the share of the outbox relays' lanes (their concurrent
// batches) that are busy, or nil if this process has no relays.
func (ld *Load) RelayBusy() func() float64 {
	if ld.outbox == nil {
		return nil
	}
	o := &ld.cfg.Profile.Publish.Outbox
	return func() float64 { return float64(ld.outbox.BusyLanes()) / float64(o.Relays*o.Lanes) }
}
