package writes

import (
	"slices"

	"spillway/internal/validate/rows"
)

// References has the reference runs that were made so far.
type References struct {
	Runs   []*Tally
	Steady *Tally // the drill steady-load, once it is judged; it may have had several instances
}

// Request asks for a reference run: one instance of the service gets some messages, and nothing fails.
type Request struct {
	Order Order
	// Invalid means that some of the messages are invalid, as they were in the drill.
	Invalid bool
	// MayBeLonger means that Order has the first messages, and that a run with more would serve too.
	MayBeLonger bool
}

// inOrder returns the runs that have sent exactly these messages. invalid tells which of them were.
func (r *References) inOrder(order Order, invalid func(content int64) bool) []*Tally {
	return slices.DeleteFunc(slices.Clone(r.Runs), func(t *Tally) bool {
		return !slices.Equal(t.Order, order) || slices.ContainsFunc(order, func(m int64) bool { return t.sent[m].invalid != invalid(m) })
	})
}

// reverseOf returns the run of the same messages in reverse order, or nil.
func (r *References) reverseOf(t *Tally) *Tally {
	return firstOther(r.inOrder(t.Order.reversed(), t.isInvalid), t)
}

// repeatOf returns another run of the same messages in the same order, or nil.
func (r *References) repeatOf(t *Tally) *Tally { return firstOther(r.inOrder(t.Order, t.isInvalid), t) }

func firstOther(runs []*Tally, than *Tally) *Tally {
	if i := slices.IndexFunc(runs, func(t *Tally) bool { return t != than }); i >= 0 {
		return runs[i]
	}
	return nil
}

func (t *Tally) isInvalid(content int64) bool { return t.sent[content].invalid }

// request asks for a run of some messages of t.
func (t *Tally) request(order Order) *Request {
	return &Request{Order: order, Invalid: slices.ContainsFunc(order, t.isInvalid)}
}

// variation is how the rows vary around one reference run.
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
		v.repeated, repeated = again, again.state()
	}
	v.Variation = rows.Learn(t.state(), reversed.state(), repeated, t.Rules)
	return v
}

// knownVariation returns the variation around the newest run that has one. Which fields vary is a property
// of the service, so it holds for other messages too.
func (r *References) knownVariation() variation {
	for i, t := range slices.Backward(r.Runs) {
		if reversed := r.reverseOf(t); reversed != nil && slices.Index(r.Runs, reversed) > i {
			return r.variationOf(t)
		}
	}
	return variation{}
}
