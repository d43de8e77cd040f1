package result

import (
	"cmp"
	"slices"
	"strings"
)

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
	return f.EndSeconds - f.StartSeconds + OrZero(storm.RecoverySeconds)
}

// evidenceLabels has the keys of Fault.Evidence whose own words would not tell a reader what was counted.
var evidenceLabels = map[string]string{
	"blocked_seconds":        "time with blocked publishers",
	"calls_looping":          "calls retried in a hot loop",
	"calls_unnamed":          "refused calls that name no message",
	"copies_refused":         "publishes rejected by the unavailable queue",
	"enqueued_anyway":        "messages that reached the unavailable queue",
	"handled_meanwhile":      "messages handled during the fault",
	"horizon_transactions":   "transactions since the held snapshot",
	"messages_in_hand":       "unfinished messages at the kill",
	"not_enqueued":           "messages that never reached the unavailable queue",
	"returned":               "new messages returned as unroutable",
	"service_silent_seconds": "time in which the service finished nothing",
	"shapes":                 "kinds of transaction",
	"shapes_not_waiting":     "kinds of transaction with an asynchronous commit",
	"silent_seconds":         "time without a response",
	"slow_answers":           "slow responses",
}

// EvidenceLabel returns the words for a key of Fault.Evidence. The caller escapes them.
func EvidenceLabel(key string) string {
	return cmp.Or(evidenceLabels[key], strings.ReplaceAll(key, "_", " "))
}
