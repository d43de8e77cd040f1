package codec

import (
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// kind is the first byte of an event. Reader.Read relies on the order of the values: load events,
// work events, then connection and breaker events.
type kind byte

const (
	arrived kind = iota
	shed
	sent
	settled

	delivered
	handled
	retried
	parked
	risked
	released
	acked
	republished

	connChanged
	unconfirmed
	reconnected
	cancelled
	blocked
	breakerChanged
)

// The functions below define the layout of each event. They return false if the input is malformed.

func (c *codec) arrival(e *event.Arrival) bool {
	c.sequence(&e.Seq)
	c.times(&e.Scheduled)
	c.flags(&e.Warmup)
	return !c.malformed
}

func (c *codec) sent(e *event.Sent) bool {
	c.sequence(&e.Seq)
	c.times(&e.Scheduled, &e.At)
	c.flags(&e.Republish, &e.Relayed, &e.Warmup)
	return !c.malformed
}

func (c *codec) settled(e *event.Settled) bool {
	c.sequence(&e.Seq)
	c.times(&e.Scheduled, &e.Sent, &e.At)
	c.outcome(&e.Outcome)
	c.flags(&e.Warmup, &e.Final, &e.Replay)
	return !c.malformed
}

func (c *codec) outcome(o *broker.Outcome) bool {
	enum(c, o, broker.Unknown)
	return !c.malformed
}

func (c *codec) delivered(e *event.Delivered) bool {
	c.sequence(&e.Seq)
	c.ints(&e.Attempt, &e.DeliveryCount, &e.AcquiredCount)
	c.times(&e.At)
	c.flags(&e.Redelivered, &e.HasDelayError)
	e.DelayError = time.Duration(c.number(int64(e.DelayError))) // a duration, so not delta-encoded
	c.texts(&e.ParkedFor)
	return !c.malformed
}

func (c *codec) handled(e *event.Handled) bool {
	c.sequence(&e.Seq)
	c.ints(&e.Attempt, &e.Batch, &e.Worker)
	c.times(&e.Scheduled, &e.SentAt, &e.Delivered, &e.Started, &e.Finished)
	enum(c, &e.Result, event.UnknownError)
	c.flags(&e.Simulated, &e.Conflict, &e.Warmup, &e.Redriven, &e.Innocent, &e.OverQuota, &e.NoCall)
	c.durations(&e.Admission, &e.PoolWait, &e.Database)
	c.texts(&e.Error)
	return !c.malformed
}

func (c *codec) retried(e *event.Retried) bool {
	c.sequence(&e.Seq)
	c.ints(&e.Attempt)
	c.texts(&e.Tier, &e.Class)
	e.Delay = time.Duration(c.number(int64(e.Delay)))
	c.times(&e.At)
	return !c.malformed
}

func (c *codec) parked(e *event.Parked) bool {
	c.sequence(&e.Seq)
	c.ints(&e.Attempt)
	c.texts(&e.Reason)
	c.times(&e.At)
	c.flags(&e.ByBroker)
	return !c.malformed
}

func (c *codec) released(e *event.Released) bool {
	c.sequence(&e.Seq)
	c.ints(&e.Attempt)
	c.times(&e.Delivered, &e.At)
	c.durations(&e.Admission)
	return !c.malformed
}

// seqAndTime is the layout of an event with only a sequence number and a time.
func (c *codec) seqAndTime(seq *int64, at *time.Duration) bool {
	c.sequence(seq)
	c.times(at)
	return !c.malformed
}

func (c *codec) acked(n *int, at *time.Duration) bool {
	c.ints(n)
	c.times(at)
	return !c.malformed
}

func (c *codec) republished(o *broker.Outcome, at *time.Duration) bool {
	c.times(at)
	return c.outcome(o)
}

func (c *codec) connState(e *event.ConnState) bool {
	c.texts(&e.Role, &e.Name, &e.Why)
	c.times(&e.At)
	return !c.malformed
}

func (c *codec) unconfirmed(role *string, o *broker.Outcome, why *string) bool {
	c.texts(role, why)
	return c.outcome(o)
}

// nameAndTime is the layout of a connection or breaker event with only a name and a time.
func (c *codec) nameAndTime(name *string, at *time.Duration) bool {
	c.texts(name)
	c.times(at)
	return !c.malformed
}

func (c *codec) blocked(role *string, on *bool, at *time.Duration) bool {
	c.flags(on)
	return c.nameAndTime(role, at)
}
