package workergroup

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/event/codec"
	"spillway/internal/postgres"
)

// ErrDied is returned for a worker process that ended although nobody had told it to.
var ErrDied = errors.New("a worker process died")

// Processes are the workers of a run in processes of their own. A process that was killed on purpose is replaced at once.
type Processes struct {
	deps     Deps // of them, the clock and the observers
	slots    []*slot
	stopOnce sync.Once
	stopping chan struct{}

	mu   sync.Mutex
	next int           // slot of the next kill or freeze; guarded by mu
	died []error       // of processes that ended unasked; guarded by mu
	cpu  time.Duration // that ended processes have used; guarded by mu
}

// newProcesses deals the workers out; Run starts their processes.
func newProcesses(c *GroupConfig) *Processes {
	p := &Processes{deps: c.Deps, stopping: make(chan struct{})}
	origin := clockOriginOf(c.Deps.Base)
	for _, share := range c.Workers.split(c.Workers.Workers.Processes) {
		task := Task{WorkerConfig: share, Broker: c.Broker, Scope: c.Scope, Postgres: c.Postgres, ClockOrigin: origin}
		p.slots = append(p.slots, &slot{task: task})
	}
	return p
}

// Run keeps every slot taken until Stop was called and what the workers held is settled, or until ctx, the hard stop, ends: then
// the processes are killed.
func (p *Processes) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, s := range p.slots {
		group.Go(func() error { return p.keep(ctx, s) })
	}
	return group.Wait()
}

// Stop lets the workers take nothing new, finish what they hold, and end. It may be called at any time, more than once.
func (p *Processes) Stop() {
	p.stopOnce.Do(func() {
		close(p.stopping)
		for _, s := range p.slots {
			s.tell(command{Stop: true})
		}
	})
}

// Synchronise implements Elsewhere.
func (p *Processes) Synchronise(ctx context.Context) {
	origin := clockOriginOf(p.deps.Base)
	var told []*process
	for _, s := range p.slots {
		if c := s.set(origin); c != nil {
			told = append(told, c)
		}
	}
	for _, c := range told {
		select {
		case <-c.inTime:
		case <-c.over:
		case <-ctx.Done():
		}
	}
}

func (p *Processes) isStopping() bool {
	select {
	case <-p.stopping:
		return true
	default:
		return false
	}
}

// maxDeaths is after how many deaths in a row without a command a slot is given up.
const maxDeaths = 5

// keep starts one process after the other.
func (p *Processes) keep(ctx context.Context, s *slot) error {
	deaths := 0
	for first := true; ctx.Err() == nil && !p.isStopping(); first = false {
		killed, err := p.once(ctx, s, first)
		switch {
		case killed:
			deaths = 0
		case err != nil && ctx.Err() == nil:
			p.recordExit(err)
			if deaths++; deaths == maxDeaths {
				return err
			}
			broker.Wait(ctx, broker.Reconnect.Delay(deaths, rand.Float64()))
		}
	}
	return nil
}

// once is the life of one process. killed says that it ended on purpose.
func (p *Processes) once(ctx context.Context, s *slot, first bool) (killed bool, err error) {
	c, err := start()
	if err != nil {
		return false, fmt.Errorf("start a worker process: %w", err)
	}
	c.told.Store(int64(p.deps.Base.Now()))
	defer context.AfterFunc(ctx, c.kill)()
	if err := s.take(c); err != nil {
		c.kill()
		err = errors.Join(err, c.wait())
		s.leave()
		return false, err
	}
	if p.isStopping() { // the order may have come before there was anybody to hear it
		s.tell(command{Stop: true})
	}
	if !first {
		p.deps.Links.Reconnected("worker", p.deps.Base.Now())
	}
	var held event.Held
	err = errors.Join(p.listen(s, c, &held), c.wait())
	p.charge(c)
	s.leave()
	held.LetGo(p.deps.Observer, p.deps.Base.Now())
	return c.killed.Load(), err
}

// listen hands the reports of a process to the observers until it ends, which it makes sure of.
func (p *Processes) listen(s *slot, c *process, held *event.Held) error {
	events := codec.NewReader(codec.Observers{
		Work: event.Work{held, p.deps.Observer}, Links: event.Links{processLinks{of: c}, p.deps.Links}, Breakers: event.Breakers{p.deps.Breakers},
	})
	reports := gob.NewDecoder(c.out)
	var r report
	for reports.Decode(&r) == nil { // until its end, orderly or not: how it ended says wait
		if err := events.Read(r.Events); err != nil {
			c.kill()
			return fmt.Errorf("events of a worker process: %w", err)
		}
		c.told.Store(int64(p.deps.Base.Now()))
		p.hear(s, c, &r)
		r = report{Events: r.Events[:0]}
	}
	return nil
}

// hear takes what a process says of itself.
func (p *Processes) hear(s *slot, c *process, r *report) {
	if r.Status != nil {
		s.setStatus(c, *r.Status)
	}
	if r.InTime {
		close(c.inTime)
	}
	if r.Reached != nil {
		c.reach(*r.Reached)
	}
}

// Deaths returns how each process ended that ended unasked.
func (p *Processes) Deaths() []error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]error(nil), p.died...)
}

// CPU returns the processor time of the processes that have ended.
func (p *Processes) CPU() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cpu
}

func (p *Processes) recordExit(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.died = append(p.died, err)
}

func (p *Processes) charge(c *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cpu += c.cmd.ProcessState.UserTime() + c.cmd.ProcessState.SystemTime()
}

// Simulated returns how many attempts the failure model has let fail, as far as the processes have told.
func (p *Processes) Simulated() int64 { return p.status().Simulated }

// Pool returns the state of all pools together, as far as the processes have told.
func (p *Processes) Pool() postgres.PoolStats { return p.status().Pool }

func (p *Processes) status() (sum status) {
	for _, s := range p.slots {
		s.addTo(&sum)
	}
	return sum
}
