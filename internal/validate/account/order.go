package account

import (
	"fmt"

	"spillway/internal/result"
)

// Order counts the messages that the audit found applied out of sequence. Each message carries a
// version of the entity that it changes, and the versions should be applied in ascending order.
type Order struct {
	Backwards int64 // changes to a version at or below the previous one
	Skipped   int64 // changes that skipped versions
	Overtaken int64 // reached their shard in order, but were ignored because a later one was handled first

	RequireEveryVersion bool // no version may be skipped
	RequireShardOrder   bool // no message may be overtaken within its shard

	samples []int64
}

// Changed records a state change that did not go to the next version.
func (o *Order) Changed(seq int64, backwards bool) {
	if backwards {
		o.Backwards++
	} else {
		o.Skipped++
	}
	if backwards || o.RequireEveryVersion {
		o.samples = appendSample(o.samples, seq)
	}
}

// Ignored records an overtaken message: one that was ignored as outdated, although it was published
// only once and so reached its shard in order.
func (o *Order) Ignored(seq int64) {
	o.Overtaken++
	if o.RequireShardOrder {
		o.samples = appendSample(o.samples, seq)
	}
}

// Violations returns the number of violations of the promised guarantees. A state going backwards
// always counts.
func (o *Order) Violations() int64 {
	n := o.Backwards
	if o.RequireEveryVersion {
		n += o.Skipped
	}
	if o.RequireShardOrder {
		n += o.Overtaken
	}
	return n
}

// Check returns a finding if there are more violations than allowed.
func (o *Order) Check(allowed int64) []result.Finding {
	n := o.Violations()
	if n <= allowed {
		return nil
	}
	what := fmt.Sprintf("events were applied to their order out of sequence: order violations: %d (%d went back, %d skipped versions, %d overtaken in their shard), allowed %d",
		n, o.Backwards, o.Skipped, o.Overtaken, allowed)
	return []result.Finding{violationFinding(result.CodeOrderViolations, what, o.samples)}
}
