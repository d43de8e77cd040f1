package ledger

// Problem is why a message needs a follow-up. A message can have several.
type Problem uint8

// The problems.
const (
	// Lost: confirmed, and found nowhere.
	Lost Problem = 1 << iota
	// NotAudited: found nowhere, while some place could not be read.
	NotAudited
	// Duplicated: it took effect more than once.
	Duplicated
	// WithoutEffect: claimed or reported as handled, and without an effect.
	WithoutEffect
	// Stuck: not handled, and still in a work or retry queue.
	Stuck
	// Parked: not handled, and in a queue that nothing consumes.
	Parked
	// Unacked: handled, and still in a work queue.
	Unacked
)

// Exception is a message that did not simply take effect once.
type Exception struct {
	Seq      int64
	Problems Problem
	Queues   []string // in which the audit found it
}
