package workergroup

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"spillway/internal/broker"
	"spillway/workers"
)

// KillAt sends SIGKILL to the next worker process, in round-robin order, as soon as one of its
// deliveries reaches the given point. It returns false if there is no process to kill, and an error
// if ctx is done first.
func (p *Processes) KillAt(ctx context.Context, at workers.Point) (bool, error) {
	s := p.nextSlot()
	c := s.process()
	if c == nil || p.isStopping() {
		return false, nil
	}
	s.send(command{Arm: at})
	select {
	case <-c.reachedPoint:
		return true, nil
	case <-c.exited:
		return len(c.reachedPoint) > 0, nil // select picks at random if both have happened
	case <-ctx.Done():
		s.send(command{Arm: ""}) // disarms the kill point
		return false, ctx.Err()
	}
}

// nextSlot returns the slots in round-robin order.
func (p *Processes) nextSlot() *slot {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.slots[p.next%len(p.slots)]
	p.next++
	return s
}

// ErrNoProcess is returned by Freeze when no worker process is running.
var ErrNoProcess = errors.New("no worker process is running")

// Freeze sends SIGSTOP to the process of the next slot, once it is consuming. silent returns the
// time since the process last sent a report (see silence), and release resumes it.
func (p *Processes) Freeze(ctx context.Context) (silent func() time.Duration, release func() error, err error) {
	c := p.nextSlot().awaitConsuming(ctx)
	if c == nil {
		return nil, nil, ErrNoProcess
	}
	c.freezeMu.Lock()
	defer c.freezeMu.Unlock()
	if err := c.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return nil, nil, fmt.Errorf("freeze a worker process: %w", err)
	}
	c.freezes++
	silent = func() time.Duration { return silence(time.Duration(c.reportedAt.Load()), p.deps.Base.Now()) }
	release = func() error {
		c.freezeMu.Lock()
		defer c.freezeMu.Unlock()
		c.freezes--
		if c.freezes > 0 { // another fault keeps the process frozen
			return nil
		}
		return c.cmd.Process.Signal(syscall.SIGCONT)
	}
	return silent, release, nil
}

// consumeTimeout bounds the wait for a new process to consume, which takes seconds on a busy machine.
const (
	consumeTimeout = 30 * time.Second
	consumePoll    = 20 * time.Millisecond
)

// awaitConsuming returns the slot's process once it is consuming, or nil after a timeout. Freezing
// a process before that would test nothing, since it holds no deliveries.
func (s *slot) awaitConsuming(ctx context.Context) *process {
	ctx, cancel := context.WithTimeout(ctx, consumeTimeout)
	defer cancel()
	for {
		if c := s.process(); c != nil && c.consuming.Load() {
			return c
		}
		if !broker.Wait(ctx, consumePoll) {
			return nil
		}
	}
}

// normalSilence is the longest gap between the reports of a healthy process, allowing for one late
// status.
const normalSilence = 2 * statusEvery

// silence returns the time since a process last reported, or 0 if that is within normalSilence.
func silence(reportedAt, now time.Duration) time.Duration {
	if now-reportedAt <= normalSilence {
		return 0
	}
	return now - reportedAt
}

// SetFaults replaces the faults in force, also in processes that start later.
func (p *Processes) SetFaults(faults workers.Faults) {
	for _, s := range p.slots {
		s.setFaults(faults)
	}
}
