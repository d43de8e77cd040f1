package ledger

import "fmt"

// Order is what the audit found of events about one order that did not follow each other.
type Order struct {
	Backwards int64 // changes to a version at or below the one before
	Skipped   int64 // changes that left versions out
	Overtaken int64 // messages that came to their shard in order, and were ignored since a later one was first

	PromisesAll   bool // to leave no version out
	PromisesShard bool // to let none be overtaken in its shard

	samples []int64
}

// Changed notes a change of a state that did not go to the next version.
func (o *Order) Changed(seq int64, backwards bool) {
	if backwards {
		o.Backwards++
	} else {
		o.Skipped++
	}
	if backwards || o.PromisesAll {
		o.samples = sample(o.samples, seq)
	}
}

// Ignored notes a message that was ignored although it was published once, and so in order.
func (o *Order) Ignored(seq int64) {
	o.Overtaken++
	if o.PromisesShard {
		o.samples = sample(o.samples, seq)
	}
}

// Violations is what counts as one under the promises. That states do not go back is always among them.
func (o *Order) Violations() int64 {
	n := o.Backwards
	if o.PromisesAll {
		n += o.Skipped
	}
	if o.PromisesShard {
		n += o.Overtaken
	}
	return n
}

// Broken returns an error that wraps ErrOrder and names sequences when there are more violations than allowed.
func (o *Order) Broken(allowed int64) error {
	n := o.Violations()
	if n <= allowed {
		return nil
	}
	return fmt.Errorf("%w: %d (%d went back, %d skipped versions, %d overtaken in their shard), allowed %d; x-seq %v",
		ErrOrder, n, o.Backwards, o.Skipped, o.Overtaken, allowed, o.samples)
}
