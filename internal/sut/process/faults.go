package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/sys/notify"
)

// Ready runs the readiness probe once, and returns nil if it passes.
func (s *Service) Ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return s.cfg.Ready(ctx)
}

// FaultCounts returns how many processes were stopped by Kill or Halt, and how many were frozen.
func (s *Service) FaultCounts() (ended, frozen int64) {
	return s.faulted.ended.Load(), s.faulted.frozen.Load()
}

const (
	workTime   = time.Second      // how long a restarted process gets to work, once it is up
	maxStartup = 15 * time.Second // keeps Restarting shorter than the time that a fault waits for its hit
)

// Restarting reports whether a process has exited unexpectedly after since, and its successor has not had time to work
// yet. It returns false once there are more such exits than processes: the service is then in a crash loop.
func (s *Service) Restarting(since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.exits, func(e Exit) bool { return e.at.After(since) })
	if i < 0 || len(s.exits)-i > len(s.slots) {
		return false
	}
	restartTime := minBackoff + min(s.startup, maxStartup)*3/2 // allows for a start 50 % slower than the first
	return time.Since(s.exits[len(s.exits)-1].at) < restartTime+workTime
}

// Selection is the processes that a fault acts on.
type Selection struct {
	*Service
	name string
}

// Select returns the processes that a value of faults[].process names.
func (s *Service) Select(name string) Selection { return Selection{s, name} }

func (s Selection) has(i int) bool {
	return s.name == "" || s.name == profile.ProcessAll || s.name == s.slots[i].name
}

// nextTargets picks the next running process, round-robin, or all of them for profile.ProcessAll.
func (s Selection) nextTargets() (targets []*process) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range s.processes {
		i := s.next % len(s.processes)
		s.next++
		if s.processes[i] != nil && s.has(i) {
			targets = append(targets, s.processes[i])
			if s.name != profile.ProcessAll {
				break
			}
		}
	}
	return targets
}

// ErrNotRunning is returned by Freeze when no process is running.
var ErrNotRunning = errors.New("no process of the service is running")

// freezeNext freezes the next targets and their descendants. It fails only if it froze none.
func (s Selection) freezeNext() (frozen []*process, resume func(), err error) {
	var resumes []func()
	for _, p := range s.nextTargets() {
		if resumeOne, failed := p.Freeze(); failed == nil {
			frozen = append(frozen, p)
			resumes = append(resumes, resumeOne)
		} else if !errors.Is(failed, os.ErrProcessDone) {
			err = failed
		}
	}
	if frozen == nil {
		return nil, nil, cmp.Or(err, ErrNotRunning)
	}
	return frozen, func() {
		for _, resumeOne := range resumes {
			resumeOne()
		}
	}, nil
}

// Kill freezes the next targets and their descendants, and calls aim, which thus sees the work that they
// have in hand. If aim returns true, it kills them, and otherwise resumes them. It reports whether
// they are all gone. They are restarted immediately.
func (s Selection) Kill(ctx context.Context, aim func() bool) (killed bool) {
	targets, resume, err := s.freezeNext()
	if err != nil {
		return false
	}
	if !aim() || slices.ContainsFunc(targets, func(p *process) bool { return notify.IsClosed(p.ended) }) {
		resume()
		return false
	}
	for _, p := range targets {
		p.faulted.Store(true)
		p.Kill()
	}
	return !slices.ContainsFunc(targets, func(p *process) bool { return !await(p.ended, ctx.Done()) })
}

// Freeze sends SIGSTOP to the next targets and their descendants, until release is called. If freezes of a
// process overlap, the last release resumes it.
func (s Selection) Freeze() (release func(), err error) {
	targets, release, err := s.freezeNext()
	s.faulted.frozen.Add(int64(len(targets)))
	return release, err
}

// haltGrace is how long a process has to exit after SIGTERM, as at the end of a run.
const haltGrace = 10 * time.Second

// Halt sends SIGTERM to every process and its descendants. As a deployment does, it kills those
// that outlast the grace period, which Exits then reports. None is restarted before release, which
// waits until they are gone. If halts overlap, the last release counts.
func (s Selection) Halt() (release func()) {
	_, release = s.halt()
	return release
}

// halt is Halt with a channel that is closed when the processes are gone.
func (s Selection) halt() (gone <-chan struct{}, release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.countHalt(1)
	var exiting sync.WaitGroup
	for i, p := range s.processes {
		switch {
		case p == nil || !s.has(i):
		case p.faulted.Swap(true): // an earlier fault is ending it
			exiting.Go(func() { <-p.ended })
		default:
			p.Terminate()
			exiting.Go(func() { s.killAfterGrace(i, p) })
		}
	}
	exited := make(chan struct{})
	go func() { exiting.Wait(); close(exited) }()
	return exited, func() {
		<-exited
		s.mu.Lock()
		defer s.mu.Unlock()
		s.countHalt(-1)
		close(s.released)
		s.released = make(chan struct{})
	}
}

func (s Selection) countHalt(n int) {
	for i := range s.halts {
		if s.has(i) {
			s.halts[i] += n
		}
	}
}

// killAfterGrace returns when process i is gone.
func (s *Service) killAfterGrace(i int, p *process) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() { <-p.ended; cancel() }()
	if s.AwaitGrace(ctx) {
		label := s.slots[i].label
		s.recordExit(label, nil, fmt.Sprintf("process %s of the service did not exit within %v of SIGTERM, and was killed", label, s.grace()))
		p.Kill()
	}
	<-ctx.Done()
}

func (s *Service) grace() time.Duration { return cmp.Or(s.cfg.HaltGrace, haltGrace) }

// AwaitGrace waits for as long as a process has to exit after a SIGTERM that was sent just now. It returns
// false if ctx is done first. A sound consumer finishes a long poll that is open, so the grace period lasts at
// least until that poll ends, plus a fifth of the usual period: with 10 s of grace, a poll of 20 s gives 22 s.
func (s *Service) AwaitGrace(ctx context.Context) bool {
	began := time.Now()
	if s.cfg.AwaitOpenPolls != nil {
		s.cfg.AwaitOpenPolls(ctx)
	}
	return broker.Wait(ctx, max(s.grace()-time.Since(began), s.grace()/5))
}

const pausePoll = 10 * time.Millisecond

// Pause stops every process, like Halt, but waits until all have exited or ctx is done. resume
// restarts them.
func (s *Service) Pause(ctx context.Context) (resume func()) {
	gone, resume := s.Select(profile.ProcessAll).halt()
	await(gone, ctx.Done())
	return resume
}

// AwaitResumed waits until the service is ready again after Pause. On timeout it returns the error
// of the last probe.
func (s *Service) AwaitResumed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	return broker.Retry(ctx, pausePoll, s.Ready)
}
