package result

import (
	"encoding/json"
	"slices"
)

// Observed is the set of things that a run can see of the system under test. The system declares it,
// and it is the only source of "not measured": what depends on anything outside the set is null in
// the result, empty in the time series, and absent from the metrics. The zero value sees nothing.
type Observed uint8

// The members of the set. Each comment lists what depends on it.
const (
	// SeeDeliveries: deliveries, retries and deliveries of retries, and so amplification and storm
	// size.
	SeeDeliveries Observed = 1 << iota
	// SeeAcks: the number of deliveries that the consumer settled with the broker.
	SeeAcks
	// SeeEffects: which messages were applied, and so which were lost.
	SeeEffects
	// SeeDuplicates: how many effects each message had.
	SeeDuplicates
	// SeeHandlers: service times, and all handler results except applied.
	SeeHandlers
	// SeeInternals: the consumer's circuit breaker, connection pool, reconnects and cancellations.
	SeeInternals
	// SeeMessages: ages, latencies, parked messages, and the number of messages in each place.
	SeeMessages
	// SeeUnacked: the number of unacked messages at each moment.
	SeeUnacked

	// SeeEachDelivery: which message a delivery carries, and how it ends. A broker's count shows neither.
	SeeEachDelivery = SeeDeliveries | SeeAcks

	SeeAll = ^Observed(0)
)

// observedNames are the names of the members in result.json, by bit.
var observedNames = []string{"deliveries", "acks", "effects", "duplicates", "handlers", "internals", "messages", "unacked"}

// Lacks reports whether any member of needed is missing.
func (o Observed) Lacks(needed Observed) bool { return needed&^o != 0 }

// MarshalJSON writes the set as a list of names.
func (o Observed) MarshalJSON() ([]byte, error) {
	names := []string{}
	for bit, name := range observedNames {
		if !o.Lacks(1 << bit) {
			names = append(names, name)
		}
	}
	return json.Marshal(names)
}

// UnmarshalJSON reads a list of names. It ignores those that a later release added.
func (o *Observed) UnmarshalJSON(text []byte) error {
	var names []string
	err := json.Unmarshal(text, &names)
	*o = 0
	for bit, name := range observedNames {
		if slices.Contains(names, name) {
			*o |= 1 << bit
		}
	}
	return err
}

// OmitUnobserved sets to null what depends on something outside r.Observed.
func OmitUnobserved(r *Result) {
	o := r.Observed
	m := &r.Messages
	rates := &r.Rates
	if o.Lacks(SeeDeliveries) {
		omit(r, "messages.delivered", "messages.redelivered", "messages.retries_scheduled")
		m.Delivered, m.Redelivered, m.RetriesScheduled, rates.Delivered = 0, 0, 0, nil
	}
	if o.Lacks(SeeEachDelivery | SeeEffects) {
		m.RetriesPerMessage = map[string]int64{}
	}
	if o.Lacks(SeeAcks) {
		rates.Acked = nil
	}
	if o.Lacks(SeeEffects) {
		omit(r, "messages.applied")
	}
	if o.Lacks(SeeEffects) || m.Settled > 0 { // only the messages that the broker dropped are known to be lost
		omitIfZero(r, "messages.lost")
	}
	if o.Lacks(SeeDuplicates) {
		omitIfZero(r, "messages.duplicate_effects", "messages.missing_effects")
	}
	if m.NotAudited > 0 { // a violation may be in the place that was not read
		omitIfZero(r, "messages.lost", "messages.duplicate_effects", "messages.missing_effects")
	}
	if o.Lacks(SeeEffects | SeeMessages) {
		rates.Applied = nil
		r.Inbox.AppliedPerSecond = nil
		r.Inbox.ClaimsPerSecond = nil
		r.Inbox.RowsPerCommit = nil
		r.Inbox.WALBytesPerMessage = nil
	}
	if o.Lacks(SeeHandlers) {
		omit(r, "messages.duplicate_deliveries", "inbox.duplicates_absorbed")
	}
	if o.Lacks(SeeInternals) {
		omit(r, "signals.breaker_opens", "signals.consumer_cancels")
	}
	if o.Lacks(SeeMessages) {
		rates.Parked = nil
	}
}

// omit makes the counts at the paths null.
func omit(r *Result, paths ...string) {
	for _, path := range paths {
		if r.Known(path) {
			r.NotMeasured = append(r.NotMeasured, path)
		}
	}
}

// omitIfZero makes the counts at the paths null unless they are positive. An incomplete observation
// proves what it found, but not that there was nothing to find.
func omitIfZero(r *Result, paths ...string) {
	for _, path := range paths {
		if n, _, _ := r.Lookup(path); n == 0 {
			omit(r, path)
		}
	}
}
