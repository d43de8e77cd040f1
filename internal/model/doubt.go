package model

// DoubtKind says what a model has not seen, or cannot simulate.
type DoubtKind uint8

// The kinds of a Doubt, the gravest first, with the meaning of its fields.
const (
	RareClass       DoubtKind = iota + 1 // Names are a class and its objective, and Seen its simulated messages
	IgnoredSettings                      // Names are keys with their values, and faults
	UntriedClasses                       // Names are the classes
	UntriedQueues                        // numbers of queues
	FewPriorities                        // Names has the version of a broker without strict priorities
	UntestedRate                         // messages per second, of one broker and database
)

// Doubt is a reason why a prediction cannot prove that settings are enough.
type Doubt struct {
	Kind         DoubtKind
	Names        []string
	Needed, Seen float64 // what the settings need, and the most that a run had
}
