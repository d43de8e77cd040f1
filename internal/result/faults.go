package result

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// FaultName returns the kind of a fault, and its class unless that is "". The caller escapes it.
func FaultName(kind, class string) string { return Joined(" of class ", kind, class) }

// Name returns the fault's FaultName.
func (f *Fault) Name() string { return FaultName(f.Kind, f.Class) }

// FaultsWorstFirst returns the faults, starting with the one that caused the highest message age.
// Where that was not measured, as in older results, the longest disruption is first.
func (r *Result) FaultsWorstFirst() []Fault {
	faults := slices.Clone(r.Faults)
	slices.SortStableFunc(faults, func(a, b Fault) int {
		return cmp.Or(cmp.Compare(OrZero(b.OldestAgeSeconds), OrZero(a.OldestAgeSeconds)), cmp.Compare(b.disruptionSeconds(), a.disruptionSeconds()))
	})
	return faults
}

// disruptionSeconds returns the length of the fault and of the recovery, or 0 if the system stayed
// in its steady state.
func (f *Fault) disruptionSeconds() float64 {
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
