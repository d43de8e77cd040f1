package result

import "slices"

// Values of Bottleneck.Name.
const (
	BottleneckNone    = "none"
	BottleneckUnclear = "unclear"

	BottleneckPrefetch         = "prefetch"
	BottleneckConcurrency      = "concurrency"
	BottleneckRateLimit        = "rate-limit"
	BottleneckPool             = "pool"
	BottleneckRowLock          = "row-lock"
	BottleneckDatabaseDistance = "database-distance"
	BottleneckDatabase         = "database" // the server is saturated
	BottleneckConfirmWindow    = "confirm-window"
	BottleneckBrokerAlarm      = "broker-alarm"
	BottleneckBroker           = "broker" // the server is saturated
	BottleneckOutboxRelay      = "outbox-relay"
	BottleneckRetries          = "retries"
	BottleneckSmallBatches     = "small-batches"
	BottleneckRounds           = "rounds" // of workers.poll
	BottleneckQuota            = "quota"  // of the simulated dependency

	// These are caps by which the broker holds deliveries back.
	BottleneckMaxUnacked   = "max-unacked"
	BottleneckPartitions   = "partitions"
	BottleneckMessageKeys  = "message-keys"
	BottleneckSingleActive = "single-active-consumer"

	// These, and BottleneckPrefetch, say why the messages of a class waited.
	BottleneckOtherClasses = "other-classes"
	BottleneckOwnClass     = "own-class"
	BottleneckStarved      = "starved"

	// These are named only for a user's service.
	BottleneckPolling         = "polling"
	BottleneckLock            = "lock" // any lock of PostgreSQL but a row lock
	BottleneckSlowStatement   = "slow-statement"
	BottleneckOpenTransaction = "open-transaction"
	BottleneckCPU             = "cpu"
)

// Bottleneck is what limited a run.
type Bottleneck struct {
	Name     string `json:"name"`
	Evidence string `json:"evidence"` // full sentences with the measured numbers
	Advice   string `json:"advice"`   // sentences; "" if there is no advice
	// Set is the advice as arguments of --set, such as workers.prefetch=20; empty if no profile key
	// helps.
	Set []string `json:"set"`
	// Candidates are the names that fit the evidence, if the bottleneck is unclear.
	Candidates []string `json:"candidates"`
	// Faults are the kinds of the injected faults that caused waits, and so hide the limit. Name is
	// then BottleneckUnclear.
	Faults []string `json:"faults"`
	// Queue is the one whose messages waited, if the run has several. Evidence then starts with its name.
	Queue string `json:"queue,omitempty"`
	// Batches says how full the batches were, if the run has any. It is also the end of Evidence.
	Batches string `json:"batches,omitempty"`
}

// Caps is how far the broker lets the consumers of the work queue work in parallel.
type Caps struct {
	MaxUnacked  int     // 0 is no limit
	AtMax       float64 // share of the load in which messages waited for that reason
	UnackedSpan float64 // the mean of broker.Limits.UnackedSpan in that time

	SingleActive     bool
	Partitions, Keys Spread // zero unless each goes to one consumer at a time
}

// Spread is how messages divide among partitions or keys.
type Spread struct {
	Count   int
	Busiest float64 // the share of the messages that the busiest one has
	Sample  int64   // the messages that were counted
}

// SpreadOf returns the Spread of partitions or keys with these numbers of messages.
func SpreadOf(messages []int64) Spread {
	s := Spread{Count: len(messages)}
	for _, n := range messages {
		s.Sample += n
	}
	if s.Sample > 0 {
		s.Busiest = float64(slices.Max(messages)) / float64(s.Sample)
	}
	return s
}

// Label returns the name for a reader, to whom an injected fault is an explanation.
func (b *Bottleneck) Label() string {
	if len(b.Faults) > 0 {
		return "fault"
	}
	return b.Name
}

// Identified reports whether there is a bottleneck and it is known. It is false for nil.
func (b *Bottleneck) Identified() bool {
	return b != nil && b.Name != BottleneckNone && b.Name != BottleneckUnclear
}

// ServerSaturated reports whether the broker or the database server was saturated. Only such a run shows a
// server's limit.
func (b *Bottleneck) ServerSaturated() bool {
	return b != nil && (b.Name == BottleneckBroker || b.Name == BottleneckDatabase)
}

// String returns the bottleneck as it is printed.
func (b *Bottleneck) String() string {
	if b == nil {
		return "Bottleneck: unknown. This result has no stages; run the profile again."
	}
	return "Bottleneck: " + Joined(" ", b.Label()+".", b.Evidence, b.Advice)
}
