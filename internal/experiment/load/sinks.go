package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/postgres"
	"spillway/internal/result/verdict"
	"spillway/loadgen"
	"spillway/loadgen/arrival"
	"spillway/loadgen/outbox"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// Modes of publishing, as profiles name them.
const (
	modeDirect       = "direct"
	modeOutbox       = "outbox"
	modeDBFirst      = "db-first"
	modePublishFirst = "publish-first"
)

// Share says which publishers of a run belong to one of several instances of spillway. The zero value has all. Messages are the same, whoever
// publishes them.
type Share struct {
	Instance  int // from 0
	Instances int
}

// publishers returns the numbers of an instance's own.
func (s Share) publishers(all int) (own []int) {
	for i := s.Instance; i < all; i += max(1, s.Instances) {
		own = append(own, i)
	}
	return own
}

// sinks makes what takes the arrivals to the broker, by number: a publisher for each connection, or one way through the database.
func (r *Load) sinks(shape arrival.Shape) (map[int]loadgen.Sink, error) {
	l, mode := &r.cfg.Profile.Load, r.cfg.Profile.Publish.Mode
	if mode == modeDirect {
		messages, err := r.makeMessages()
		if err != nil {
			return nil, err
		}
		sinks := map[int]loadgen.Sink{}
		for _, i := range r.cfg.Share.publishers(l.Publishers) {
			p := r.publisher(i, messages, r.catchUp(shape, l.Publishers), r.observer)
			r.publishers, sinks[i] = append(r.publishers, p), p
		}
		return sinks, nil
	}
	f, err := r.factory()
	if err != nil {
		return nil, err
	}
	db, err := r.openOrders()
	if err != nil {
		return nil, err
	}
	r.db = db
	if mode == modeOutbox {
		r.outbox = outbox.New(r.outboxConfig(shape, f))
		return map[int]loadgen.Sink{0: r.outbox}, nil
	}
	return map[int]loadgen.Sink{0: r.dualWrite(mode, shape, f)}, nil
}

func (r *Load) publisher(i int, f publish.Messages, c *publish.CatchUp, o event.LoadObserver) *publish.Publisher {
	l := &r.cfg.Profile.Load
	return publish.New(publish.Config{
		Name: fmt.Sprintf("spillway-producer-%d", i), Driver: r.cfg.Driver, Base: r.cfg.Base, Factory: f,
		Window: l.ConfirmWindow, ShedAfter: l.ShedAfter, CatchUp: c, Replay: r.replay(), Observer: o,
		Links: r.cfg.Links,
	})
}

// replay chooses the messages that are published a second time.
func (r *Load) replay() publish.Replay {
	p := &r.cfg.Profile.Publish
	if p.Replay.Share == 0 || p.Mode != modeDirect {
		return publish.Replay{}
	}
	return publish.Replay{
		Chosen: func(seq int64) bool { return random.Chance(r.cfg.Seed^replaySalt, uint64(seq)) < p.Replay.Share }, After: p.Replay.After,
	}
}

// catchUp makes the policy of one of n sinks, which is asked for an n-th of the shape's rate.
func (r *Load) catchUp(shape arrival.Shape, n int) *publish.CatchUp {
	c := publish.NewCatchUp(r.cfg.Profile.Load.CatchUp, func(due time.Duration) float64 {
		return shape.Rate(due-part.LeadTime) / float64(n)
	})
	r.catchUps = append(r.catchUps, c)
	return c
}

// ErrDatabase is wrapped by New when the load side cannot have a pool of its own.
var ErrDatabase = errors.New("database")

// connectTimeout bounds the opening of the pool.
const connectTimeout = 5 * time.Second

// openOrders opens the load side's own pool on the run's schema, so that writers and relays do not wait for handlers.
func (r *Load) openOrders() (*postgres.DB, error) {
	o := &r.cfg.Profile.Publish.Outbox
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	db, err := postgres.Open(ctx, r.cfg.Postgres(outbox.Connections(o.Writers, o.Relays, o.Lanes)))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDatabase, err)
	}
	return db, nil
}

func (r *Load) outboxConfig(shape arrival.Shape, f *publish.Factory) outbox.Config {
	o, l := &r.cfg.Profile.Publish.Outbox, &r.cfg.Profile.Load
	writer := r.writerConfig(f, r.catchUp(shape, 1))
	writer.Written = func(a publish.Arrival, began time.Duration) {
		r.wrote(a, began)
		r.pending.add(1)
		r.cfg.Metrics.Queued()
	}
	var step atomic.Uint64 // of all relays together
	return outbox.Config{Schema: r.db.Schema(), Writer: writer, Relays: o.Relays, Relay: outbox.RelayConfig{
		Name: "spillway-relay", Driver: r.cfg.Driver, Pool: r.db.Pool(), Source: outbox.Orders(r.cfg.Plan.Orders, r.cfg.Run), Base: r.cfg.Base,
		MeasureFrom: part.LeadTime + l.Warmup, Window: l.ConfirmWindow, Batch: o.Batch, Lanes: o.Lanes, Poll: o.Poll, Hold: outbox.DefaultHold,
		Load: r.observer, Relayed: r.relayed, Links: r.cfg.Links,
		Kill: func(outbox.Point) bool { return r.dies(step.Add(1)) },
	}}
}

func (r *Load) writerConfig(f *publish.Factory, c *publish.CatchUp) outbox.WriterConfig {
	o := &r.cfg.Profile.Publish.Outbox
	return outbox.WriterConfig{
		Pool: r.db.Pool(), Base: r.cfg.Base, Factory: f, Writers: o.Writers, Gather: o.Gather, ShedAfter: r.cfg.Profile.Load.ShedAfter, CatchUp: c,
		Load: r.observer, Written: r.wrote, Refused: r.unwritten.Refused,
	}
}

func (r *Load) dualWrite(mode string, shape arrival.Shape, f *publish.Factory) loadgen.Sink {
	catchUp := r.catchUp(shape, 1)
	cfg := outbox.DualConfig{Writer: r.writerConfig(f, catchUp), Kill: func(seq int64) bool { return r.dies(uint64(seq)) }}
	if mode == modeDBFirst {
		cfg.Publisher = func(o event.LoadObserver) *publish.Publisher { return r.publisher(0, f, nil, secondStep{o}) }
		return outbox.NewDBFirst(cfg)
	}
	cfg.Writer.Written = func(publish.Arrival, time.Duration) {} // the publisher knows how late they were
	cfg.Publisher = func(o event.LoadObserver) *publish.Publisher { return r.publisher(0, f, catchUp, o) }
	return outbox.NewPublishFirst(cfg)
}

// dies draws whether the process dies between its two steps, the n-th time that it is asked or for the n-th message.
func (r *Load) dies(n uint64) bool {
	return random.Chance(r.cfg.Seed^killSalt, n) < r.cfg.Profile.Publish.KillShare
}

// killSalt keeps the deaths apart from what else is drawn by seed and sequence.
const killSalt = 0x6b696c6c

// replaySalt does the same for the replays.
const replaySalt = 0x7265706c

// secondStep marks publishes that are the second of two steps: how late they are says nothing of the generator.
type secondStep struct{ event.LoadObserver }

// Sent implements event.LoadObserver.
func (s secondStep) Sent(e event.Sent) {
	e.Relayed = true
	s.LoadObserver.Sent(e)
}

// wrote hears of an order that was committed ahead of its event: how late the writing began is the generator's health there.
func (r *Load) wrote(a publish.Arrival, began time.Duration) {
	if !a.Warmup {
		r.cfg.Latencies.ScheduleLag.Record(began - a.Scheduled)
	}
}

// peak follows a number that rises and falls, and keeps the most that it was. It is safe for concurrent use.
type peak struct{ now, most atomic.Int64 }

func (h *peak) add(n int64) {
	now := h.now.Add(n)
	for most := h.most.Load(); now > most && !h.most.CompareAndSwap(most, now); {
		most = h.most.Load()
	}
}

// relayed hears of a row of the outbox that was confirmed.
func (r *Load) relayed(e outbox.Relayed) {
	if e.Duplicate {
		return
	}
	if !e.Warmup {
		r.cfg.Latencies.RelayLag.Record(e.Lag)
	}
	r.pending.add(-1)
	r.cfg.Metrics.Relayed()
}

// unwritten is the orders that the database refused for good, and why the first of them was. It is safe for concurrent use.
type unwritten struct {
	mu     sync.Mutex // guards all
	orders int64
	first  int64 // its sequence
	why    error // the first one's reason
}

// Refused hears of an order, and why.
func (u *unwritten) Refused(seq int64, why error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.orders == 0 {
		u.first, u.why = seq, why
	}
	u.orders++
}

// warn says how many orders are missing for that, in the database's words. Whether they may be missing is for the profile's expect.
func (u *unwritten) warn(f *verdict.Findings, offered int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.orders > 0 {
		f.Warn("orders-refused", "the database refused %d of %d orders, and the others were written; it said of message %d: %v",
			u.orders, offered, u.first, u.why)
	}
}
