package completion

import (
	"slices"
	"sync"
	"time"

	"spillway/internal/profile"
)

// A service may ack a message without the usual writes because it ignores the message, or because it writes later. A
// drain can tell these apart only by waiting. To save a gate that wait in every run, the Watcher lists such messages,
// and Ignoring learns from the first runs whether anything ever follows.

// Ignored is the messages of a run that a service has acked without their usual writes, by sequence number.
type Ignored struct {
	Traceless []int64 // nothing shows that they were handled
	Partial   []int64 // they have only some of the usual writes, such as a row in an inbox
}

// lateAfter is how long after an ack a write counts as late. A drain that skips the full wait still
// waits that long.
const lateAfter = 250 * time.Millisecond

// Ignored returns the ignored messages. idle is false unless the proxy has seen the service ack every unfinished
// message, and a poll has shown that those were still unfinished lateAfter later.
func (w *Watcher) Ignored() (ignored Ignored, idle bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.seesDeliveries() || w.isUnchecked() {
		return Ignored{}, false
	}
	if quietBeforePoll := w.polledAt.Sub(w.wire.lastEvent); quietBeforePoll < lateAfter {
		return Ignored{}, false
	}
	for seq, m := range w.unresolved {
		switch s := w.observations[seq]; {
		case m.parked > 0: // neither ignored nor awaited
		case m.acked == 0 || m.held || m.mayComeBack(): // the service is not done with it
			return Ignored{}, false
		case s == nil: // no poll has found a write
			ignored.Traceless = append(ignored.Traceless, seq)
		case s.Partial:
			ignored.Partial = append(ignored.Partial, seq)
		default: // it was handled in full, and its result is about to be reported
			return Ignored{}, false
		}
	}
	ignored.Partial = append(ignored.Partial, w.partial...)
	return ignored, true
}

// Partial returns the resolved messages that have only some of the usual writes.
func (w *Watcher) Partial() []int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.partial)
}

// Activity is what a service has done so far. Two equal values prove that it did nothing in between.
type Activity struct {
	LastOnWire time.Time // its last delivery, settlement or publish

	commits, finished, effects int64
}

// Activity returns the service's activity.
func (w *Watcher) Activity() Activity {
	a := Activity{commits: w.cfg.Commits.Count(), effects: w.cfg.Effects.changeCount()}
	w.mu.Lock()
	defer w.mu.Unlock()
	a.LastOnWire = w.wire.lastEvent
	a.finished = w.finished
	return a
}

// FinishesLate reports whether some message took effect long after the ack of its first delivery.
func (w *Watcher) FinishesLate() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.finishesLate
}

// recordEnding records whether a handled message was partial, and whether it took effect late. The caller holds mu.
func (w *Watcher) recordEnding(s *observation, m *message, at time.Duration) {
	if s.Partial {
		w.partial = append(w.partial, s.Seq)
	} else {
		w.finished++
	}
	if m.attempt == 1 && m.acked > 0 && at-m.acked > lateAfter {
		w.finishesLate = true
	}
}

// Ignoring is what the runs of a gate have learnt about the messages that a service ignores. A run waits for
// such messages in full, until two runs with the same messages have both done so, ignored the same ones, and
// seen nothing happen meanwhile. A late write or a disagreement restores the full wait for good.
//
// The zero value has learnt nothing, and a nil one never does. It is safe for concurrent use.
type Ignoring struct {
	mu        sync.Mutex // guards all below
	bySeed    map[uint64]IgnoringRun
	traceless bool // two runs have proven that the service ignores messages without a trace
	partial   bool // two runs have proven that it ignores messages after some of the usual writes
	refuted   bool // there was a late write or a disagreement
}

// IgnoringRun is what a run without faults has seen. Its ignored messages are sorted. Runs with one seed have the same
// messages, but in a closed loop not the same number.
type IgnoringRun struct {
	Ignored

	Profile      *profile.Profile // identifies baseline or candidate; a proof takes a run of each
	Seed         uint64
	Messages     int64
	WaitedInFull bool
}

// Expects reports whether the earlier runs explain a run's ignored messages, so that it need not wait for them.
func (i *Ignoring) Expects(r IgnoringRun) bool {
	if i == nil {
		return false
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if earlier, seen := i.bySeed[r.Seed]; seen && !earlier.agreesWith(r) {
		return false
	}
	explainsTraceless := i.traceless || len(r.Traceless) == 0
	explainsPartial := i.partial || len(r.Partial) == 0
	return !i.refuted && explainsTraceless && explainsPartial
}

// Learn adds a run in which nothing happened late.
func (i *Ignoring) Learn(r IgnoringRun) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	earlier, seen := i.bySeed[r.Seed]
	isOtherBuild := earlier.Profile != r.Profile // one is the baseline, and the other the candidate
	switch {
	case !seen && i.bySeed == nil:
		i.bySeed = map[uint64]IgnoringRun{r.Seed: r}
	case !seen:
		i.bySeed[r.Seed] = r
	case !earlier.agreesWith(r):
		i.refuted = true
	case earlier.WaitedInFull && r.WaitedInFull && isOtherBuild:
		// Only a message that both runs had is proof.
		i.traceless = i.traceless || len(below(r.Traceless, earlier.Messages)) > 0
		i.partial = i.partial || len(below(r.Partial, earlier.Messages)) > 0
	}
}

// Refute records that the service has done something late.
func (i *Ignoring) Refute() {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.refuted = true
}

// agreesWith reports whether two runs have ignored the same of the messages that both had.
func (r IgnoringRun) agreesWith(other IgnoringRun) bool {
	common := min(r.Messages, other.Messages)
	return slices.Equal(below(r.Traceless, common), below(other.Traceless, common)) &&
		slices.Equal(below(r.Partial, common), below(other.Partial, common))
}

// below returns the sequence numbers that are less than limit.
func below(sorted []int64, limit int64) []int64 {
	n, _ := slices.BinarySearch(sorted, limit)
	return sorted[:n]
}
