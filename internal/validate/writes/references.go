package writes

import (
	"slices"

	"spillway/internal/validate/rows"
)

// References has the reference runs that were made so far.
type References struct {
	Runs   []*Tally
	Steady *Tally // the drill steady-load, once it is judged; it may have had several instances
	// TooSlowForSerial means that a serial run has given up, so that no other is requested.
	TooSlowForSerial bool

	raceRuledOut bool // a drill with overlapping updates has equalled a serial run
}

// Request asks for a reference run: one instance of the service gets some messages, and nothing fails.
type Request struct {
	Order Order
	// Invalid means that some of the messages are invalid, as they were in the drill.
	Invalid bool
	// MayBeLonger means that Order has the first messages, and that a run with more would serve too.
	MayBeLonger bool
	Reversed    bool // Order is the reverse of another run
	// Serial means that each message is published only when the previous one is finished. A message
	// in Committed counts as finished only when it has a commit.
	Serial    bool
	Committed map[int64]*Span
}

// runsInOrder returns the runs that have sent exactly these messages in this order, the serial runs
// first. A run must also agree with invalid on which of the messages were invalid.
func (r *References) runsInOrder(order Order, invalid func(drillSeq int64) bool) []*Tally {
	var serial, parallel []*Tally
	for _, t := range r.Runs {
		switch {
		case !slices.Equal(t.Order, order), slices.ContainsFunc(order, func(m int64) bool { return t.isInvalid(m) != invalid(m) }):
		case t.Serial:
			serial = append(serial, t)
		default:
			parallel = append(parallel, t)
		}
	}
	return append(serial, parallel...)
}

// reverseOf returns the run of the same messages in reverse order, or nil.
func (r *References) reverseOf(t *Tally) *Tally {
	return firstOther(r.runsInOrder(t.aggregateOf.reverseAggregates(t.Order), t.isInvalid), t)
}

// repeatOf returns another run of the same messages in the same order, or nil.
func (r *References) repeatOf(t *Tally) *Tally {
	return firstOther(r.runsInOrder(t.Order, t.isInvalid), t)
}

// firstOther returns the first of the runs that is not except, or nil. except may be nil.
func firstOther(runs []*Tally, except *Tally) *Tally {
	if i := slices.IndexFunc(runs, func(t *Tally) bool { return t != except }); i >= 0 {
		return runs[i]
	}
	return nil
}

func (t *Tally) isInvalid(drillSeq int64) bool { return t.sent[drillSeq].invalid }

// requestRun asks for a run of some messages of t.
func (t *Tally) requestRun(order Order) *Request {
	return &Request{Order: order, Invalid: slices.ContainsFunc(order, t.isInvalid)}
}

// requestReversed asks for a run of the messages of t in reverse order.
func (t *Tally) requestReversed() *Request {
	r := t.requestRun(t.aggregateOf.reverseAggregates(t.Order))
	r.Reversed = true
	return r
}

// requestSerial asks for a serial run of some messages of t.
func (t *Tally) requestSerial(order Order) *Request {
	r := t.requestRun(order)
	r.Serial = true
	r.Committed = t.Named
	return r
}

// variation is how the rows vary between a reference run, its reverse and its repetition.
type variation struct {
	*rows.Variation        // nil without a reversed run
	repeated        *Tally // nil if chance cannot be told from order
}

func (r *References) variationOf(t *Tally) (v variation) {
	reversed := r.reverseOf(t)
	if reversed == nil || reversed.Overflow || t.Overflow {
		return v
	}
	var repeated *rows.State
	if again := r.repeatOf(t); again != nil && !again.Overflow {
		v.repeated = again
		repeated = again.finalState()
	}
	v.Variation = rows.Learn(t.finalState(), reversed.finalState(), repeated, t.Rules)
	return v
}

// knownVariation returns the variation of the newest eligible run that has been reversed. Which
// fields vary is a property of the service, so it holds for other messages too.
func (r *References) knownVariation(eligible func(*Tally) bool) variation {
	for i, t := range slices.Backward(r.Runs) {
		// Two runs are each other's reverse. The earlier one is the original.
		if reversed := r.reverseOf(t); reversed != nil && slices.Index(r.Runs, reversed) > i && eligible(t) {
			return r.variationOf(r.runsInOrder(t.Order, t.isInvalid)[0]) // a serial run, if there is one
		}
	}
	return variation{}
}

// everyRun makes all runs eligible for knownVariation.
func everyRun(*Tally) bool { return true }
