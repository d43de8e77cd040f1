// Package fault injects failures for a window of time and collects evidence that they had an
// effect. A fault without evidence has tested nothing, and invalidates the run.
//
// A Fault is one kind of failure, and a Timeline runs several on a schedule. Each fault verifies
// its own recovery, and is healed even if the run is stopped during its window.
package fault

import (
	"context"
	"errors"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
)

// ErrUnavailable is returned when the machine or the servers do not support a fault, or another
// feature that a profile requires. It is detected before the load starts.
var ErrUnavailable = broker.ErrUnavailable

// ErrNotHealed is returned when the target of a fault could not be verified to work again.
var ErrNotHealed = errors.New("the fault could not be healed")

// Evidence is a counter that shows the effect of a fault.
type Evidence struct {
	Name        profile.Counter
	Value       float64
	Informative bool // only for information: it describes what was done, but does not prove an effect
}

// Fault is one kind of injected failure. Its methods are not called concurrently.
type Fault interface {
	// Kind is the name used in profiles.
	Kind() string
	// Available returns nil, or an error that wraps ErrUnavailable and gives the reason.
	Available() error
	// Inject returns once the fault is in effect.
	Inject(ctx context.Context) error
	// Heal ends the fault, and returns once its target is verified to be healthy. It is idempotent.
	Heal(ctx context.Context) error
	// Evidence returns cumulative counters of the fault's effects. If none increases during the
	// window, the fault had no effect.
	Evidence() []Evidence
}

// Entry schedules a fault. Its times are offsets on the run's clock.
type Entry struct {
	Fault      Fault
	From       time.Duration
	For        time.Duration
	Class      string // the only message class that it hits; "" for all
	Workers    int    // the number of workers that it hits; 0 for all
	IsStanding bool   // it lasts until the load ends, like a setting
	// Server names the target. The fault waits until earlier faults of the same server are healed;
	// with "" it waits for none.
	Server string

	// These may be nil. Each is polled for up to MaxWait.
	Due    func(ctx context.Context) bool // the fault starts only once this is true
	HasHit func(ctx context.Context) bool // the fault outlasts For until this is true
	// IsSpent prolongs a fault that has hit, until it can meet nothing new. It need not become true.
	IsSpent func(ctx context.Context) bool
}

// MaxWait is how long a fault waits for Entry.Due, and for Entry.HasHit.
const MaxWait = 30 * time.Second

// endsBefore reports whether e has the same server as other, and is scheduled to end before other
// starts.
func (e Entry) endsBefore(other Entry) bool {
	hasSameServer := e.Server != "" && e.Server == other.Server
	return hasSameServer && e.From < other.From && e.From+e.For <= other.From
}

// Window is the outcome of an entry.
type Window struct {
	Kind       string
	Class      string        // see Entry
	Workers    int           // see Entry
	IsStanding bool          // see Entry
	Start      time.Duration // when the injection started
	End        time.Duration // when the target was verified to be healthy
	Evidence   []Evidence
	Truncated  bool  // the run was stopped before the fault's end
	Missed     bool  // it waited in vain for Entry.HasHit
	Err        error // error from Inject or Heal
	Fault      Fault
}

// HadEffect reports whether any evidence proves an effect.
func (w Window) HadEffect() bool {
	return !w.Missed && slices.ContainsFunc(w.Evidence, func(m Evidence) bool { return m.Value > 0 && !m.Informative })
}

// evidenceDelta returns the difference between two readings of the same counters.
func evidenceDelta(before, after []Evidence) []Evidence {
	delta := make([]Evidence, len(after))
	for i := range after {
		delta[i] = Evidence{Name: after[i].Name, Value: after[i].Value - before[i].Value, Informative: after[i].Informative}
	}
	return delta
}
