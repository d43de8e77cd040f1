// Package classes measures each message class of a run (load.classes). It finds a message's class from its sequence
// number, and keeps nothing for each message.
//
// A Set counts events and records latencies. The ages come from the ledger through package monitor, the stages from
// their tracker, and the final states from the account. report.go puts them together.
package classes

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/stages"
	"spillway/internal/observe/storm"
	"spillway/internal/result"
)

// Config configures a Set. All fields are required.
type Config struct {
	Names        []string
	ClassOf      func(seq int64) int
	Ledger       *ledger.Ledger // with the same classes, as has Tracker
	Tracker      *stages.Tracker
	Hidden       func() []stages.Stage // the stages that the run cannot observe
	BacklogStart func() time.Duration  // when the consumers started; called only if there is a backlog
}

// Set is the part of a run that observes its classes. It implements event.LoadObserver and event.WorkObserver, and is
// safe for concurrent use.
type Set struct {
	lifecycle.None
	event.NopLoad
	event.NopWork
	Config

	All []*Class // in the order of Names

	mu       sync.Mutex // guards readings
	readings []reading  // at the start and at the end of the measured load
}

// Class is what has been observed of one class. The latencies are defined as those of latency.Set.
type Class struct {
	Name                      string
	Confirm, Sojourn, Service latency.Compact
	Applied                   atomic.Int64
	Storm                     *storm.Meter // nil if returns are not measured
	OldestAge                 *result.Age  // set by the monitor when it reports

	returns                     event.WorkObserver // feeds Storm
	offered, delivered, retried atomic.Int64
}

// reading has the counts of each class at one time.
type reading struct {
	at               time.Duration
	offered, applied []int64
}

// New returns an empty set.
func New(c Config) *Set {
	s := &Set{Config: c}
	for _, name := range c.Names {
		s.All = append(s.All, &Class{Name: name, returns: event.NopWork{}})
	}
	return s
}

// WatchStorms gives each class a meter of its retries, and the observer that feeds it. Call it before the first event.
func (s *Set) WatchStorms(newMeter func() (*storm.Meter, event.WorkObserver)) {
	for _, c := range s.All {
		c.Storm, c.returns = newMeter()
	}
}

func (s *Set) of(seq int64) *Class { return s.All[s.ClassOf(seq)] }

// Arrived counts a message as offered.
func (s *Set) Arrived(e event.Arrival) { s.of(e.Seq).offered.Add(1) }

// Settled records the confirm latency.
func (s *Set) Settled(e event.Settled) {
	isMeasured := e.Seq >= 0 && !e.Warmup && !e.Replay
	if isMeasured && e.Outcome == broker.Confirmed {
		s.of(e.Seq).Confirm.Record(e.At - e.Sent)
	}
}

// Delivered counts a delivery.
func (s *Set) Delivered(e event.Delivered) {
	if e.Seq >= 0 {
		c := s.of(e.Seq)
		c.delivered.Add(1)
		c.returns.Delivered(e)
	}
}

// Retried counts a retry.
func (s *Set) Retried(e event.Retried) {
	if e.Seq >= 0 {
		c := s.of(e.Seq)
		c.retried.Add(1)
		c.returns.Retried(e)
	}
}

// Handled counts an effect, and records the sojourn and service times.
func (s *Set) Handled(e event.Handled) {
	if tookEffect := e.Result == event.Applied || e.Result == event.Refused; e.Seq < 0 || !tookEffect {
		return
	}
	c := s.of(e.Seq)
	if e.Result == event.Applied {
		c.Applied.Add(1)
	}
	if e.Warmup {
		return
	}
	c.Sojourn.Record(e.Finished - e.Scheduled)
	if e.Started != 0 {
		c.Service.Record(e.Finished - e.Started)
	}
}

// Measure implements lifecycle.Part.
func (s *Set) Measure(_ context.Context, at time.Duration) {
	r := reading{at: at}
	for _, c := range s.All {
		r.offered = append(r.offered, c.offered.Load())
		r.applied = append(r.applied, c.Applied.Load())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readings = append(s.readings, r)
}
