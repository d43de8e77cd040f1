package result

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// Evidence has the counters that show what faults have done. A stored result may have names that this
// build does not know.
type Evidence map[profile.Counter]float64

// Evidence returns the sum of each counter over the faults of the run.
func (r *Result) Evidence() Evidence {
	total := Evidence{}
	for _, f := range r.Faults {
		for name, value := range f.Evidence {
			total[name] += value
		}
	}
	return total
}

// Count returns the sum of some counters.
func (e Evidence) Count(names ...profile.Counter) (sum int64) {
	for _, name := range names {
		sum += int64(e[name])
	}
	return sum
}

// Stimuli says what a run has put to the test. Without its stimulus, a passed check says nothing.
type Stimuli struct {
	Duplicate bool // work that was done came a second time; a kill alone need not cause that
	Crash     bool // a fault killed the service at work
}

// duplicateCounters count the faults that hide from a client that its work is done, so that it is repeated.
var duplicateCounters = []profile.Counter{
	profile.CounterAcksDropped, profile.CounterConfirmsDropped, profile.CounterCommitsHeld, profile.CounterResponsesLost,
}

// Stimuli returns what the run has put to the test.
func (r *Result) Stimuli() Stimuli {
	repeats := r.Messages.Republished + r.Messages.DuplicateDeliveries + r.Evidence().Count(duplicateCounters...)
	return Stimuli{Duplicate: repeats > 0, Crash: r.InHandAtKills() > 0}
}

// InHandAtKills returns how many messages or requests the service had begun and not finished when
// faults killed it. A commit whose response is held leaves its message unfinished.
func (r *Result) InHandAtKills() (n int64) {
	for _, f := range r.Faults {
		n += f.Evidence.Count(profile.CounterMessagesInHand)
		if f.Kind == profile.FaultCrashAfterCommit {
			n += f.Evidence.Count(profile.CounterCommitsHeld)
		}
	}
	return n
}

// FaultName returns the kind of a fault, and its class unless that is "". The caller escapes it.
func FaultName(kind, class string) string { return Joined(" of class ", kind, class) }

// Name returns the fault's FaultName, and the number of its workers unless it hit all.
func (f Fault) Name() string {
	if f.Workers > 0 {
		return FaultName(f.Kind, f.Class) + " in " + Plural(f.Workers, "worker")
	}
	return FaultName(f.Kind, f.Class)
}

// IsDisruption is false for a standing fault, which hit some workers until the load ended. See profile.Profile.IsStanding.
func (f Fault) IsDisruption() bool { return f.Workers == 0 || f.Storm != nil }

// HasDisruption reports whether the run had a fault to recover from.
func (r *Result) HasDisruption() bool { return slices.ContainsFunc(r.Faults, Fault.IsDisruption) }

// FaultsWorstFirst returns the faults, starting with the disruption that caused the highest message age.
// Where that was not measured, as in older results, the longest disruption is first.
func FaultsWorstFirst(r *Result) []Fault {
	faults := slices.Clone(r.Faults)
	slices.SortStableFunc(faults, func(a, b Fault) int {
		switch {
		case a.IsDisruption() && !b.IsDisruption():
			return -1
		case b.IsDisruption() && !a.IsDisruption():
			return 1
		}
		return cmp.Or(cmp.Compare(OrZero(b.OldestAgeSeconds), OrZero(a.OldestAgeSeconds)), cmp.Compare(b.disruptionSeconds(), a.disruptionSeconds()))
	})
	return faults
}

// disruptionSeconds returns the length of the fault and of the recovery, or 0 if the system stayed
// in its steady state.
func (f Fault) disruptionSeconds() float64 {
	storm := cmp.Or(f.Storm, &Storm{})
	if storm.Outcome == StormStable {
		return 0
	}
	return f.EndSeconds - f.StartSeconds + OrZero(cmp.Or(storm.RecoverySeconds, storm.RecoveryAtLeastSeconds))
}

// evidenceLabels has the keys of Fault.Evidence whose own words would not tell a reader what was counted.
var evidenceLabels = map[profile.Counter]string{
	profile.CounterBlockedSeconds:       "time with blocked publishers",
	profile.CounterCallsLooping:         "calls retried in a hot loop",
	profile.CounterCallsUnnamed:         "refused calls that name no message",
	profile.CounterCopiesRefused:        "publishes rejected by the unavailable queue",
	profile.CounterEnqueuedAnyway:       "messages that reached the unavailable queue",
	profile.CounterHandledMeanwhile:     "messages handled during the fault",
	profile.CounterHorizonTransactions:  "transactions since the held snapshot",
	profile.CounterMessagesInHand:       "unfinished messages at the kill",
	profile.CounterNotEnqueued:          "messages that never reached the unavailable queue",
	profile.CounterReturned:             "new messages returned as unroutable",
	profile.CounterServiceSilentSeconds: "time in which the service finished nothing",
	profile.CounterShapes:               "kinds of transaction",
	profile.CounterShapesNotWaiting:     "kinds of transaction with an asynchronous commit",
	profile.CounterSilentSeconds:        "time without a response",
	profile.CounterSlowAnswers:          "slow responses",
}

// EvidenceLabel returns the words for a key of Fault.Evidence. The caller escapes them.
func EvidenceLabel(key profile.Counter) string {
	return cmp.Or(evidenceLabels[key], strings.ReplaceAll(string(key), "_", " "))
}
