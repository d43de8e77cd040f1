package result

import (
	"cmp"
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
// faults killed it. The fault crash-after-commit keeps the response to a commit from the service, so that message counts too.
func (r *Result) InHandAtKills() (n int64) {
	for _, f := range r.Faults {
		n += f.Evidence.Count(profile.CounterMessagesInHand)
		if f.Kind == profile.FaultCrashAfterCommit {
			n += f.Evidence.Count(profile.CounterCommitsHeld)
		}
	}
	return n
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

// EvidenceLabel returns the words for a key of Fault.Evidence. An unknown key comes from a file, so a page must escape them.
func EvidenceLabel(key profile.Counter) string {
	return cmp.Or(evidenceLabels[key], strings.ReplaceAll(string(key), "_", " "))
}
