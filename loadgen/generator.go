// Package loadgen is the load side: it walks the schedule and hands each arrival, when it is due, to a sink that never
// makes it wait. The schedule is open-loop and anchored at the run's time base, so a slow broker does not slow the
// arrivals down, and latencies can be counted from the instant a message was due.
//
// loadgen knows neither the workers nor a concrete broker driver.
package loadgen

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/event"
	"spillway/internal/sys/rawio"
	"spillway/loadgen/arrival"
	"spillway/loadgen/publish"
)

// Config is what a Generator needs.
type Config struct {
	Base     *event.Clock
	Begin    <-chan struct{} // closed when the schedule may begin, and Base is right; nil is at once. Sinks connect before
	Start    time.Duration   // offset of the first arrival's schedule on Base
	Warmup   time.Duration   // arrivals before Start + Warmup are warm-up
	Shape    arrival.Shape   // the offered rate over time, warm-up included
	Arrivals string          // spacing, see arrival.FromShape
	Seed     uint64
	Sinks    map[int]Sink // of this process, by their numbers from 0; at least one
	Of       int          // how many the run has in all its processes: each takes one arrival of so many, so their phases are spread evenly
	Lag      Lag
	Alarm    func() rawio.Alarm // see rawio.NewAlarm; nil leaves sleeping to the runtime's timer
}

// Sink takes arrivals to the broker: a publish.Publisher straight away, an outbox by way of a database. Offer and Finish
// are called by one goroutine, which serves all sinks, and Run by another.
type Sink interface {
	// Offer hands one due arrival in. It never blocks: what cannot be sent in time waits in the sink or is shed there.
	Offer(publish.Arrival)
	// Finish says that no more arrivals come.
	Finish()
	// Run works until every arrival has its last outcome, or until ctx, the hard stop, ends.
	Run(ctx context.Context) error
}

// Lag hears, for every arrival, how long after its due instant it was handed to its publisher: the generator's own health,
// which no broker can spoil. It must be safe for concurrent use.
type Lag interface {
	Record(time.Duration)
}

// Generator offers the load of one run.
type Generator struct {
	cfg      Config
	schedule arrival.Process // of Run
	firstSeq int64
	stopOnce sync.Once
	stopped  chan struct{}
	walked   chan struct{}
}

// New returns a generator, or an error for an unknown kind of arrivals.
func New(cfg Config) (*Generator, error) {
	schedule, err := cfg.process()
	if err != nil {
		return nil, err
	}
	return &Generator{cfg: cfg, schedule: schedule, stopped: make(chan struct{}), walked: make(chan struct{})}, nil
}

func (c *Config) process() (arrival.Process, error) {
	return arrival.FromShape(c.Shape, c.Arrivals, c.Seed)
}

func (c *Config) alarm() rawio.Alarm {
	if c.Alarm == nil {
		return nil
	}
	return c.Alarm()
}

// Run offers the whole schedule and returns when every message has its last outcome. Ending ctx is the hard stop; Stop
// is the gentle one.
func (g *Generator) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, sink := range g.cfg.Sinks {
		group.Go(func() error { return sink.Run(ctx) })
	}
	g.walk(ctx)
	close(g.walked)
	return group.Wait()
}

// Postpone moves the schedule by a delay, and numbers its arrivals from firstSeq. Call it before Config.Begin is closed.
func (g *Generator) Postpone(delay time.Duration, firstSeq int64) {
	g.cfg.Start += delay
	g.firstSeq = firstSeq
}

// Walked is closed when no more arrivals come: the schedule is over, or the offering was stopped.
func (g *Generator) Walked() <-chan struct{} { return g.walked }

// Stop ends the offering; what was offered so far is still taken to its last outcome. It may be called at any time, more
// than once.
func (g *Generator) Stop() { g.stopOnce.Do(func() { close(g.stopped) }) }

// begins waits for the beginning. It reports false when the offering ends first.
func (g *Generator) begins(ctx context.Context) bool {
	if g.cfg.Begin == nil {
		return true
	}
	select {
	case <-g.cfg.Begin:
		return true
	case <-g.stopped:
		return false
	case <-ctx.Done():
		return false
	}
}

// walk goes through the schedule of the run and hands every arrival to its sink.
func (g *Generator) walk(ctx context.Context) {
	sinks := make([]Sink, g.cfg.Of) // nil for those of other processes
	for i, sink := range g.cfg.Sinks {
		sinks[i] = sink
	}
	defer func() {
		for _, sink := range g.cfg.Sinks {
			sink.Finish()
		}
	}()
	if !g.begins(ctx) {
		return
	}
	pacer := newPacer(g.cfg.Base, g.stopped, g.cfg.alarm())
	defer pacer.close()
	for seq := g.firstSeq; ; seq++ {
		due, more := g.schedule.Next()
		if !more {
			return
		}
		sink := sinks[seq%int64(g.cfg.Of)]
		if sink == nil {
			continue
		}
		due += g.cfg.Start
		if !pacer.until(ctx, due) {
			return
		}
		g.cfg.Lag.Record(g.cfg.Base.Now() - due)
		sink.Offer(publish.Arrival{Seq: seq, Scheduled: due, Warmup: due < g.cfg.Start+g.cfg.Warmup})
	}
}
