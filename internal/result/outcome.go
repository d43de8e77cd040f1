package result

// OutcomeKind is a kind of thing that can happen to a message.
type OutcomeKind string

// Kinds of outcome.
const (
	OutcomeParked   OutcomeKind = "parked"   // it is in a parking queue, and was not handled
	OutcomeVanished OutcomeKind = "vanished" // it left the queues without a commit or another effect
	OutcomeEffect   OutcomeKind = "effect"   // it had one of the effects that the profile lists
	OutcomeTable    OutcomeKind = "table"    // a commit that names it wrote a table
	OutcomeEvent    OutcomeKind = "event"    // the service published an event about it to a route
)

// Limits of the outcomes of a run.
const (
	MaxOutcomeMessages = 50_000 // only the first messages are counted
	MaxOutcomeTables   = 100    // only the first tables that are written
)

// The characters of Outcome.Each.
const (
	OutcomeHas     = '1'
	OutcomeLacks   = '0'
	OutcomeUnknown = '-'
)

// Outcome counts the valid messages to which one thing has happened. A gate compares these counts.
type Outcome struct {
	Kind     OutcomeKind `json:"kind"`
	Name     string      `json:"name"`     // of the table or the route; "" for other kinds
	Messages int64       `json:"messages"` // those that have the outcome
	Of       int64       `json:"of"`       // those that have it or lack it
	// Open counts the last messages of the run, if they lack something that follows a message's first commit. It may
	// have been still to come, so Of leaves them out.
	Open     int64 `json:"open,omitempty"`
	Listed   bool  `json:"listed,omitempty"`   // service.writes.effects has the table, or one of its columns
	Untraced bool  `json:"untraced,omitempty"` // the events name no message, so Messages is their number
	// Each has a character for each message, in sequence order. Only the runs that a gate makes have it.
	Each string `json:"each,omitempty"`
}
