package workers

import (
	"context"
	"errors"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/sys/defect"
	"spillway/workers/inbox"
	"spillway/workers/retry"
)

// Park selects how a message reaches the parking queue.
type Park uint8

// Parking methods.
const (
	// ParkByPublish publishes a copy with the failure's metadata, then acks. It is the zero value.
	ParkByPublish Park = iota
	// ParkByReject rejects without requeue and lets the broker dead-letter the message. Only
	// RabbitMQ's x-death header records the failure.
	ParkByReject
)

// RetryBy selects how a failed message is scheduled for another attempt.
type RetryBy uint8

// Retry methods.
const (
	// RetryByCopy publishes a copy to a retry tier (a queue that delays it), then acks. It is the
	// zero value and the recommended method.
	RetryByCopy RetryBy = iota
	// RetryByReject requeues the message with a reject, which the broker counts as a failed
	// delivery. The broker's count is the attempt number.
	RetryByReject
	// RetryByNack requeues the message with a nack. RabbitMQ 4.3 then increases the message's
	// acquired count, but not its count of failed deliveries, so the delivery limit never applies.
	RetryByNack
)

// Routes holds the destinations of retry and parking copies.
type Routes struct {
	RetryExchange   string
	ParkingExchange string
	ParkingKey      string
}

// settlement is what the session goroutine must do with a delivery.
type settlement uint8

const (
	ack settlement = iota
	reject
	requeue         // reject with requeue, after a handler crash; unlike a nack, it counts towards the delivery limit (RabbitMQ 4.3)
	requeueRetry    // requeue by reject or nack; the observer already has the Retried event
	inPlace         // the handler keeps the delivery and tries again
	release         // leave unsettled, so that it is requeued when the channel ends
	releaseReported // like release, but the observer already has the Released event
)

// settle decides how to settle a delivery after a failed attempt. It first publishes the
// copy and waits for the confirm. The original is acked only afterwards, so a crash in between
// leaves two copies, never none. ctx ends with the delivery's channel.
func (s *Pool) settle(ctx context.Context, d *broker.Delivery, h handled) settlement {
	decision := s.cfg.Budget.Decide(s.failure(d, h))
	if !decision.Park && h.class != retry.NotYet && !s.tokens.Spend(s.cfg.Base.Now()) {
		// The worker's retry budget is exhausted: park the message, or defer it to the longest tier.
		decision = s.cfg.Budget.Over(decision, s.cfg.Tokens)
	}

	if decision.Park {
		return s.park(ctx, d, h, decision)
	}
	if s.cfg.RetryBy != RetryByCopy {
		return s.returnToBroker(ctx, d, h, decision)
	}
	return s.retry(ctx, d, h, decision)
}

// returnToBroker leaves the retry to the broker, which redelivers immediately or after its own
// delay. With Sleep, the handler first waits for the delay; with InPlace, it then retries the
// message itself.
func (s *Pool) returnToBroker(ctx context.Context, d *broker.Delivery, h handled, decision retry.Decision) settlement {
	s.cfg.Observer.Retried(event.Retried{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Tier: decision.Tier, Delay: decision.Delay, Class: h.class.String(), At: s.cfg.Base.Now(),
	})
	if s.cfg.Sleep && !broker.Wait(ctx, decision.Delay) {
		return release
	}
	if s.cfg.InPlace && !defect.ShardLeft.IsOn() {
		return inPlace
	}
	return requeueRetry
}

func (s *Pool) failure(d *broker.Delivery, h handled) retry.Failure {
	attempt := d.Headers.Attempt()
	f := retry.Failure{
		Class: h.class, Reason: h.reason, Attempt: attempt, Born: s.budgetStart(d, h.order), Now: s.cfg.Base.Now(),
		Spread: retry.Spread(d.MessageID, d.Headers.Seq, attempt, s.cfg.Seed), // jitter that is the same in every run with this seed
	}

	if deadline := deadlineOf(d); deadline != 0 {
		f.Deadline = s.cfg.Base.FromMicros(deadline)
	}
	if h.class == retry.NotYet {
		f.Until, f.Waited = s.waitLimits(d, h.err, f.Now)
	}
	return f
}

// waitLimits returns the deadline until which an out-of-order event may wait for its predecessors,
// counted from its first wait, and how long it has waited so far. An event that lacks more than
// WaitLimits.Ahead predecessors may not wait at all.
func (s *Pool) waitLimits(d *broker.Delivery, err error, now time.Duration) (until, waited time.Duration) {
	limits := s.cfg.WaitLimits
	if gap, ok := errors.AsType[*inbox.GapError](err); ok && gap.Missing() > limits.Ahead {
		return now, 0
	}
	if d.Headers.WaitingSince == 0 {
		return now + limits.Wait, 0
	}
	since := s.cfg.Base.FromMicros(d.Headers.WaitingSince)
	return since + limits.Wait, now - since
}

// budgetStart returns the time from which a message's age counts towards retry.Budget.MaxAge: when
// it was redriven from the parking queue, or else when its event occurred, or else when it was
// scheduled to be sent.
func (s *Pool) budgetStart(d *broker.Delivery, o *envelope.Order) time.Duration {
	switch {
	case d.Headers.RedrivenAt != 0:
		return s.cfg.Base.FromMicros(d.Headers.RedrivenAt)
	case !o.OccurredAt.IsZero():
		return s.cfg.Base.FromMicros(o.OccurredAt.UnixMicro())
	default:
		return s.cfg.Base.FromMicros(d.Headers.ScheduledAt)
	}
}

// deadlineOf returns the time after which handling the message is useless, in microseconds since
// the Unix epoch, or 0 for none.
//
// Without a deadline header, the producer's TTL sets the deadline. A retry copy carries that
// deadline instead of the TTL, which would make it expire in its tier. The TTL counts from the send
// time. If the producer did not record that, it counts from the message's timestamp, or else from
// the delivery. Timestamps are truncated to whole seconds, so 1 s is added, and the deadline is up
// to 1 s late.
func deadlineOf(d *broker.Delivery) int64 {
	switch {
	case d.Headers.Deadline != 0 || d.Expiration == 0:
		return d.Headers.Deadline
	case d.Headers.SentAt != 0:
		return d.Headers.SentAt + d.Expiration.Microseconds()
	case !d.Timestamp.IsZero():
		return d.Timestamp.Add(time.Second + d.Expiration).UnixMicro()
	default:
		return d.ReceivedAt.Add(d.Expiration).UnixMicro()
	}
}

func (s *Pool) retry(ctx context.Context, d *broker.Delivery, h handled, decision retry.Decision) settlement {
	m := s.copyOf(d, h)
	m.Exchange = s.cfg.Routes.RetryExchange
	m.RoutingKey = decision.Key
	if s.returnKey != "" {
		m.Exchange += "." + decision.Key
		m.RoutingKey = s.returnKey
	}

	s.countRetry(&m.Headers, h.class)
	m.Headers.RetryDelay = decision.Delay.Microseconds()
	if s.cfg.Expire {
		m.Expiration = decision.Delay
	}

	if defect.AckBeforeRetry.IsOn() && d.Headers.Seq%5 == 0 {
		return ack
	}
	confirmedAt, ok := s.publishCopy(ctx, &m)
	if !ok {
		return release
	}

	s.cfg.Observer.Retried(event.Retried{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Tier: decision.Tier, Delay: decision.Delay, Class: h.class.String(), At: confirmedAt,
	})
	s.callKillHook(AfterRetry, d.Headers.Seq)
	return ack
}

func (s *Pool) park(ctx context.Context, d *broker.Delivery, h handled, decision retry.Decision) settlement {
	settleAs := reject
	parkedAt := s.cfg.Base.Now()
	if s.cfg.Park == ParkByPublish {
		m := s.copyOf(d, h)
		m.Exchange = s.cfg.Routes.ParkingExchange
		m.RoutingKey = s.cfg.Routes.ParkingKey
		var ok bool
		if parkedAt, ok = s.publishCopy(ctx, &m); !ok {
			return release
		}
		settleAs = ack
	}

	s.cfg.Observer.Parked(event.Parked{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Reason: string(decision.Reason), At: parkedAt,
	})
	return settleAs
}
