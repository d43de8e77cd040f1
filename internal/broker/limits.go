package broker

import "time"

// Limits is what a broker reports about the ways in which it drops, gives up or holds back the messages of a queue.
// Each broker's page in docs/reference lists those ways. A driver only reports, and package validate concludes.
type Limits struct {
	Drops   []Drop
	Removed *Removed // nil unless the broker's counts show it
	GivesUp string   // the setting at which it keeps a message but stops delivering it, such as "MaxDeliver 5"; or ""

	MaxUnacked  int  // deliveries stop while this many are unacked; 0 is no limit
	AtMax       bool // messages wait for that reason now
	UnackedSpan int  // messages from the oldest unacked one to the newest that was delivered

	SingleActive bool    // only one consumer gets messages
	OrdersByKey  bool    // the messages of one key go to one consumer at a time
	DefaultKey   string  // the key of a message that has none; "" if such messages are spread
	Partitions   []int64 // the messages in each partition, of which one consumer reads each

	ClassicMaxPriority *int // x-max-priority of a classic queue, or 0 without; nil for any other queue
}

// Drop is a setting by which a broker removes messages without an ack. One without a threshold has already acted.
type Drop struct {
	Setting string // as its users know it, with its value, such as "x-max-length 100"

	Messages, Bytes int64 // above this size of the queue
	Age             time.Duration
}

// Removed counts the messages that have left a queue without an ack.
type Removed struct {
	Unacked int64
	Of      int64 // all that were ever stored, which may include other messages than the run's
}
