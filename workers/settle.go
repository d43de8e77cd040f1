package workers

import (
	"context"
	"errors"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/workers/inbox"
	"spillway/workers/retry"
)

// Park is how a message reaches the parking lot.
type Park uint8

// Ways to park.
const (
	// ParkByPublish publishes a copy with the failure's metadata, then acks. It is the zero value.
	ParkByPublish Park = iota
	// ParkByReject rejects without requeue and leaves the routing to the broker; only x-death tells of it.
	ParkByReject
)

// RetryBy is how a message that is to be retried comes back.
type RetryBy uint8

// Ways to come back.
const (
	// RetryByCopy publishes a copy to a tier, then acks. It is the zero value, and the one that keeps the rules of the design.
	RetryByCopy RetryBy = iota
	// RetryByReject returns the message to its queue, which counts it as failed. Attempts are what the broker counts.
	RetryByReject
	// RetryByNack returns it, which RabbitMQ 4.3 counts as acquired, and not as failed: its delivery limit never ends that.
	RetryByNack
)

// Routes says where the workers' own publishes go.
type Routes struct {
	RetryExchange   string
	ParkingExchange string
	ParkingKey      string
}

// settlement is what the owner of the channel is to do with a delivery.
type settlement uint8

const (
	ack settlement = iota
	reject
	requeue  // reject it, back to the queue: that counts towards the delivery limit, which a nack does not (RabbitMQ 4.3)
	again    // the same, or a nack, of an attempt that is told as a retry already
	inPlace  // try it again, without letting go of it
	release  // leave it unsettled: it goes back to the queue when the channel ends
	released // the same, and it is reported already
)

// settle finds what is to be done with a delivery after its attempt. For a failure it publishes the copy first and waits
// until the broker has taken it: the original is acked only after (rule 4), so a crash in between gives two copies,
// never none. ctx ends with the channel that the delivery came on.
func (s *Service) settle(ctx context.Context, d *broker.Delivery, h handled) settlement {
	if h.class == 0 {
		return ack
	}
	decision := s.cfg.Budget.Decide(s.failure(d, h))
	if !decision.Park && h.class != retry.NotYet && !s.tokens.Spend(s.cfg.Base.Now()) {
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

// returnToBroker leaves the message to the broker, which gives it out again at once or after a delay of its own; with Sleep the handler
// is busy with it meanwhile, and with InPlace it then tries again itself.
func (s *Service) returnToBroker(ctx context.Context, d *broker.Delivery, h handled, to retry.Decision) settlement {
	s.cfg.Observer.Retried(event.Retried{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Tier: to.Tier, Delay: to.Delay, Class: h.class.String(), At: s.cfg.Base.Now(),
	})
	if s.cfg.Sleep && !broker.Wait(ctx, to.Delay) {
		return release
	}
	if s.cfg.InPlace {
		return inPlace
	}
	return again
}

func (s *Service) failure(d *broker.Delivery, h handled) retry.Failure {
	attempt := d.Headers.Attempt()
	f := retry.Failure{
		Class: h.class, Reason: h.reason, Attempt: attempt, Born: s.budgetStart(d, h.order), Now: s.cfg.Base.Now(),
		Spread: retry.Spread(d.MessageID, d.Headers.Seq, attempt, s.cfg.Seed),
	}
	if deadline := deadlineOf(d); deadline != 0 {
		f.Deadline = s.cfg.Base.FromMicros(deadline)
	}
	if h.class == retry.NotYet {
		f.Until, f.Waited = s.waitLimits(d, h.err, f.Now)
	}
	return f
}

// waitLimits returns until when an early event may wait, from its first wait on, or not at all when it is too far ahead; and for how long it
// has.
func (s *Service) waitLimits(d *broker.Delivery, err error, now time.Duration) (until, waited time.Duration) {
	p := s.cfg.WaitLimits
	if gap, ok := errors.AsType[*inbox.GapError](err); ok && gap.Missing() > p.Ahead {
		return now, 0
	}
	if d.Headers.WaitingSince == 0 {
		return now + p.Wait, 0
	}
	since := s.cfg.Base.FromMicros(d.Headers.WaitingSince)
	return since + p.Wait, now - since
}

// budgetStart is when the age budget began: at a redrive, else when the order occurred, else when it was due.
func (s *Service) budgetStart(d *broker.Delivery, o *envelope.Order) time.Duration {
	switch {
	case d.Headers.RedrivenAt != 0:
		return s.cfg.Base.FromMicros(d.Headers.RedrivenAt)
	case !o.OccurredAt.IsZero():
		return s.cfg.Base.FromMicros(o.OccurredAt.UnixMicro())
	default:
		return s.cfg.Base.FromMicros(d.Headers.ScheduledAt)
	}
}

// deadlineOf returns the business deadline in microseconds since the epoch, 0 for none. A producer's TTL is one; it is
// not copied to a retry, where it would expire in the tier. It counts from when the message was sent: the timestamp
// stands in for a producer that does not say, a second late at most since it holds whole seconds, and for one without
// it the delivery does.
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

func (s *Service) retry(ctx context.Context, d *broker.Delivery, h handled, to retry.Decision) settlement {
	m := s.copyOf(d, h)
	m.Exchange, m.RoutingKey = s.cfg.Routes.RetryExchange, to.Key
	s.countRetry(&m.Headers, h.class)
	m.Headers.RetryDelay = to.Delay.Microseconds()
	if s.cfg.Expire {
		m.Expiration = to.Delay
	}
	at, ok := s.deliver(ctx, &m)
	if !ok {
		return release
	}
	s.cfg.Observer.Retried(event.Retried{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Tier: to.Tier, Delay: to.Delay, Class: h.class.String(), At: at,
	})
	s.atPoint(AfterRetry, d.Headers.Seq)
	return ack
}

func (s *Service) park(ctx context.Context, d *broker.Delivery, h handled, to retry.Decision) settlement {
	how, at := reject, s.cfg.Base.Now()
	if s.cfg.Park == ParkByPublish {
		m := s.copyOf(d, h)
		m.Exchange, m.RoutingKey = s.cfg.Routes.ParkingExchange, s.cfg.Routes.ParkingKey
		var ok bool
		if at, ok = s.deliver(ctx, &m); !ok {
			return release
		}
		how = ack
	}
	s.cfg.Observer.Parked(event.Parked{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Reason: string(to.Reason), At: at,
	})
	return how
}
