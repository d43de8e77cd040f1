// Package loadgen is the load generator. It follows a schedule of arrivals (an arrival is a message
// that becomes due) and passes each, on time, to a sink that never blocks. The schedule is
// open-loop: its times are fixed offsets on the run's clock. So a slow broker does not slow the
// arrivals, and latencies can be measured from each message's scheduled time. Above 4,000 arrivals
// per second, the generator wakes once in each [publish.ScheduleStep].
//
// The package depends on neither the workers nor a concrete broker driver.
package loadgen

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/event"
	"spillway/internal/sys/rawio"
	"spillway/loadgen/arrival"
	"spillway/loadgen/publish"
)

// Config configures a Generator.
type Config struct {
	Base     *event.Clock    // the run's clock; all times are offsets on it
	Begin    <-chan struct{} // closed when Base is valid and the schedule may start; nil starts at once. Sinks connect without waiting for it
	Start    time.Duration   // start of the schedule, as an offset on Base
	Warmup   time.Duration   // arrivals before Start + Warmup are warm-up
	Shape    arrival.Shape   // the offered rate over time, warm-up included
	Arrivals string          // arrival.Constant or arrival.Poisson; see arrival.FromShape
	Seed     uint64
	Sinks    map[int]Sink       // this process's sinks by 0-based index; at least one
	Of       int                // total number of sinks in all processes, as in "sink i of Of"; arrivals go round-robin
	Lag      Lag                // records how late each arrival was offered
	Alarm    func() rawio.Alarm // creates a high-resolution timer, like rawio.NewAlarm; nil uses the runtime's timer
}

// Sink delivers arrivals to the broker: a publish.Publisher does so directly, and an outbox through
// a database. One goroutine calls Offer and Finish on all sinks, and another calls Run.
type Sink interface {
	// Offer submits one due arrival. It never blocks: the sink queues or sheds what it cannot send
	// in time.
	Offer(publish.Arrival)
	// Finish signals that there are no more arrivals.
	Finish()
	// Run returns when every arrival has its final outcome, or when ctx is done (a hard stop).
	Run(ctx context.Context) error
}

// Lag records the schedule lag of every arrival: the time from its due time until it was offered to
// its sink. This measures the generator's own health, independently of the broker. It must be safe
// for concurrent use.
type Lag interface {
	Record(time.Duration)
}

// Generator offers the load of one run.
type Generator struct {
	cfg      Config
	schedule arrival.Process // owned by Run
	firstSeq int64
	stopOnce sync.Once
	stopped  chan struct{}
	walked   chan struct{}
}

// New returns a generator, or an error for an unknown arrival process.
func New(cfg Config) (*Generator, error) {
	schedule, err := cfg.newSchedule()
	if err != nil {
		return nil, err
	}
	return &Generator{cfg: cfg, schedule: schedule, stopped: make(chan struct{}), walked: make(chan struct{})}, nil
}

func (c *Config) newSchedule() (arrival.Process, error) {
	return arrival.FromShape(c.Shape, c.Arrivals, c.Seed)
}

func (c *Config) newAlarm() rawio.Alarm {
	if c.Alarm == nil {
		return nil
	}
	return c.Alarm()
}

// Run offers the entire schedule and returns when every message has its final outcome. Cancelling
// ctx is a hard stop; Stop is the graceful one.
func (g *Generator) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, sink := range g.cfg.Sinks {
		group.Go(func() error { return sink.Run(ctx) })
	}
	g.offerAll(ctx)
	close(g.walked)
	return group.Wait()
}

// Postpone delays the schedule, and numbers its arrivals from firstSeq, so that they can follow a
// backlog that was published first. Call it before Config.Begin is closed.
func (g *Generator) Postpone(delay time.Duration, firstSeq int64) {
	g.cfg.Start += delay
	g.firstSeq = firstSeq
}

// Walked returns a channel that is closed when the generator has walked through its schedule, that
// is, after it has offered the last arrival or was stopped. Messages may still be in flight; Run
// waits for those.
func (g *Generator) Walked() <-chan struct{} { return g.walked }

// Stop stops offering arrivals. Those already offered still reach their final outcome. It may be
// called at any time, and more than once.
func (g *Generator) Stop() { g.stopOnce.Do(func() { close(g.stopped) }) }

// waitForStart waits for Config.Begin. It returns false if the generator is stopped first.
func (g *Generator) waitForStart(ctx context.Context) bool {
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

// offerAll follows the schedule. Each time it wakes, it offers all arrivals that are due.
func (g *Generator) offerAll(ctx context.Context) {
	batch := newBatch(&g.cfg)
	defer batch.finish()

	if !g.waitForStart(ctx) {
		return
	}

	pacer := newPacer(g.cfg.Base, g.stopped, g.cfg.newAlarm())
	defer pacer.close()

	woke := time.Duration(math.MinInt64)
	for seq := g.firstSeq; ; seq++ {
		due, more := g.schedule.Next()
		if !more {
			return
		}
		if !batch.hasSink(seq) {
			continue
		}

		due += g.cfg.Start
		if due > woke || batch.full() {
			batch.offer()
			if !pacer.waitUntil(ctx, g.wakeTime(due)) {
				return
			}
			woke = g.cfg.Base.Now()
		}

		batch.add(publish.Arrival{Seq: seq, Scheduled: due, Warmup: due < g.cfg.Start+g.cfg.Warmup})
	}
}

// wakeTime returns when to wake for an arrival: at its due time, or at the end of its step if this
// process has more than one arrival per step.
func (g *Generator) wakeTime(due time.Duration) time.Duration {
	const step = publish.ScheduleStep
	rate := g.cfg.Shape.Rate(due-g.cfg.Start) * float64(len(g.cfg.Sinks)) / float64(g.cfg.Of)
	if rate <= float64(time.Second/step) {
		return due
	}
	return (due + step - 1).Truncate(step)
}
