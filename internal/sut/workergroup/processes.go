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
	"spillway/internal/sys/notify"
)

// ErrDied is returned for a worker process that exited unexpectedly.
var ErrDied = errors.New("a worker process died")

// Processes runs workers in child processes. A deliberately killed process is replaced immediately.
type Processes struct {
	deps     Deps // only the clock and the observers are used
	breakers *event.BreakerGroup
	slots    []*slot
	stopOnce sync.Once
	stopping chan struct{}

	mu   sync.Mutex
	next int           // slot of the next kill or freeze; guarded by mu
	died []error       // unexpected exits; guarded by mu
	cpu  time.Duration // CPU time of exited processes; guarded by mu
}

// newProcesses distributes the workers over processes. Run starts them.
func newProcesses(c *GroupConfig) *Processes {
	p := &Processes{deps: c.Deps, breakers: event.NewBreakerGroup(c.Deps.Breakers), stopping: make(chan struct{})}
	origin := clockOriginOf(c.Deps.Base)
	for _, share := range c.WorkerConfig.split(c.WorkerConfig.Workers.Processes) {
		task := Task{WorkerConfig: share, Broker: c.Broker, Scope: c.Scope, Postgres: c.Postgres, ClockOrigin: origin}
		p.slots = append(p.slots, &slot{task: task})
	}
	return p
}

// Run keeps a process in every slot until Stop is called and the workers' deliveries are settled.
// Cancelling ctx kills the processes.
func (p *Processes) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, s := range p.slots {
		group.Go(func() error { return p.supervise(ctx, s) })
	}
	return group.Wait()
}

// Stop makes the workers stop consuming, finish their deliveries and exit. It may be called at any
// time and more than once.
func (p *Processes) Stop() {
	p.stopOnce.Do(func() {
		close(p.stopping)
		for _, s := range p.slots {
			s.send(command{Stop: true})
		}
	})
}

// SyncClocks implements Remote. It sends the run's clock to the processes, and waits until they
// have adopted it.
func (p *Processes) SyncClocks(ctx context.Context) {
	origin := clockOriginOf(p.deps.Base)
	var notified []*process
	for _, s := range p.slots {
		if c := s.setClock(origin); c != nil {
			notified = append(notified, c)
		}
	}
	for _, c := range notified {
		select {
		case <-c.clockSet:
		case <-c.exited:
		case <-ctx.Done():
		}
	}
}

func (p *Processes) isStopping() bool { return notify.IsClosed(p.stopping) }

// maxDeaths is the number of consecutive unexpected exits after which a slot is abandoned.
const maxDeaths = 5

// stableTime is how long a process must run until its exit is no longer consecutive to an earlier one.
const stableTime = time.Minute

// supervise restarts the slot's process whenever it exits.
func (p *Processes) supervise(ctx context.Context, s *slot) error {
	deaths := 0
	for first := true; ctx.Err() == nil && !p.isStopping(); first = false {
		started := time.Now()
		killed, err := p.runOnce(ctx, s, first)
		if time.Since(started) >= stableTime {
			deaths = 0
		}
		switch {
		case killed:
			deaths = 0
		case err != nil && ctx.Err() == nil:
			p.recordExit(err)
			deaths++
			if deaths == maxDeaths {
				return err
			}
			broker.Wait(ctx, broker.ReconnectBackoff.Delay(deaths, rand.Float64()))
		}
	}
	return nil
}

// runOnce runs one process until it exits. first is false for a replacement, which counts as a
// reconnect. killed reports a deliberate kill.
func (p *Processes) runOnce(ctx context.Context, s *slot, first bool) (killed bool, err error) {
	c, err := startProcess()
	if err != nil {
		return false, fmt.Errorf("start a worker process: %w", err)
	}
	c.reportedAt.Store(int64(p.deps.Base.Now()))
	defer context.AfterFunc(ctx, c.kill)()
	if err := s.occupy(c); err != nil {
		c.kill()
		err = errors.Join(err, c.wait())
		s.vacate()
		return false, err
	}
	if p.isStopping() { // Stop may have been called while the slot was empty
		s.send(command{Stop: true})
	}
	if !first {
		p.deps.Links.Reconnected("worker", p.deps.Base.Now())
	}
	var held event.Held
	breakers := p.breakers.Join()
	err = errors.Join(p.readReports(s, c, &held, breakers), c.wait())
	breakers.Leave(p.deps.Base.Now())
	p.addCPUTime(c)
	s.vacate()
	held.ReleaseAll(p.deps.Observer, p.deps.Base.Now())
	return c.killed.Load(), err
}

// readReports passes a process's reports to the observers until it exits. It kills a process that
// sends invalid events.
func (p *Processes) readReports(s *slot, c *process, held *event.Held, breakers event.BreakerObserver) error {
	events := codec.NewReader(codec.Observers{
		Work: event.Work{held, p.deps.Observer}, Links: event.Links{processLinks{process: c}, p.deps.Links}, Breakers: event.Breakers{breakers},
	})
	reports := gob.NewDecoder(c.stdout)
	var r report
	for reports.Decode(&r) == nil { // until EOF or an error; wait reports the cause
		if err := events.Read(r.Events); err != nil {
			c.kill()
			return fmt.Errorf("read the events of a worker process: %w", err)
		}
		c.reportedAt.Store(int64(p.deps.Base.Now()))
		p.handleReport(s, c, &r)
		r = report{Events: r.Events[:0]}
	}
	return nil
}

// handleReport handles the fields of a report other than its events.
func (p *Processes) handleReport(s *slot, c *process, r *report) {
	if r.Status != nil {
		s.setStatus(c, *r.Status)
	}
	if r.ClockSet {
		close(c.clockSet)
	}
	if r.AtKillPoint {
		c.killAtPoint()
	}
}

// Deaths returns an error for each process that exited unexpectedly.
func (p *Processes) Deaths() []error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]error(nil), p.died...)
}

// CPU returns the CPU time of the processes that have exited.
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

func (p *Processes) addCPUTime(c *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cpu += c.cmd.ProcessState.UserTime() + c.cmd.ProcessState.SystemTime()
}

// Status implements Remote.
func (p *Processes) Status() (sum Status) {
	for _, s := range p.slots {
		s.addTo(&sum)
	}
	return sum
}
