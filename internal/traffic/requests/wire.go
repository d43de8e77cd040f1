package requests

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/orders"
)

// wire is what the tracker knows of the service's AMQP traffic.
type wire struct {
	connections map[int]*connection
	reconnects  bool             // a connection of the producer has ended
	byEventID   map[string]int64 // the request of the first id that was delivered for it
	batchIDs    map[string]bool  // those of them that are the first of several requests
	unnamed     map[string]bool  // the routes of the events that name no request
	fresh       []int64          // see AtBroker
	unreadable  error            // why some event cannot be told

	published, delivered int64         // publishes; requests
	progressAt           time.Duration // the latest first publish of an event, or first commit of a request
	lastPublishAt        time.Duration
	longestLag           time.Duration // from a request to the first publish of one of its events
	orders.Risks
}

// Before returns an observer that reads the wire first. For the others, the producer's publishes name no
// message, since they would take them for a consumer's retries.
func (t *Tracker) Before(others wiretap.Observer) wiretap.Observer { return front{t, others} }

type front struct {
	tracker *Tracker
	others  wiretap.Observer
}

// Observe implements wiretap.Observer.
func (f front) Observe(e *wiretap.Event) {
	t := f.tracker
	t.mu.Lock()
	switch {
	case t.began.IsZero() || e.At.Before(t.began):
	case e.Kind == wiretap.Disconnected:
		t.disconnected(e.Connection, t.wiring.Clock.Offset(e.At))
	case e.Kind == wiretap.Published && e.Unnamed && !t.connection(e.Connection).consumes:
		t.unnamed[t.routeOf(Route{e.Exchange, e.RoutingKey}).Name] = true
	case e.Key != "":
		t.observeKeyed(e)
	default:
		t.observeNamed(e)
	}
	t.mu.Unlock()
	f.others.Observe(e)
}

func (t *Tracker) observeNamed(e *wiretap.Event) {
	for seq := range othersOf(&e.Origin) {
		mention := *e
		mention.Seq = seq
		if t.observe(&mention, true) {
			t.wiring.Timeline.Observe(&mention)
		}
	}
	if t.observe(e, false) {
		t.wiring.Timeline.Observe(e)
		e.Seq = envelope.NoSeq
	}
}

// observe records an event, and reports whether it is the producer's, on its way to the queue. isMention means that it
// names a later request too.
func (t *Tracker) observe(e *wiretap.Event, isMention bool) (own bool) {
	r := t.at(e.Seq)
	at := t.wiring.Clock.Offset(e.At)
	if r == nil {
		return false
	}
	switch e.Kind {
	case wiretap.Delivered:
		t.deliver(r, e, at, isMention)
	case wiretap.Acked, wiretap.Rejected, wiretap.Released:
		if e.Queue == t.cfg.Profile.Service.Queue {
			r.held--
		}
	case wiretap.Published:
		if own = t.addPublish(r, e, at, isMention) && !r.isOnlyMentioned(isMention); own {
			t.publish(r, e, at)
		}
	case wiretap.Confirmed, wiretap.Nacked, wiretap.Returned:
		route := t.routeOf(Route{e.Exchange, e.RoutingKey})
		r.addOutcome(route, &e.Origin, outcomes[e.Kind].state)
		if own = t.connection(e.Connection).produces && route.ToQueue && !r.isOnlyMentioned(isMention); own {
			t.reportOutcome(r, e, at)
		}
	default:
	}
	return own
}

// isOnlyMentioned reports whether the event of a later request names one that has an event of its own.
func (r *request) isOnlyMentioned(isMention bool) bool {
	return isMention && slices.ContainsFunc(r.Events, func(e orders.Event) bool { return e.ToQueue && !e.Mention && e.NeedsNoRetry() })
}

func (t *Tracker) deliver(r *request, e *wiretap.Event, at time.Duration, isMention bool) {
	t.connection(e.Connection).consumes = true
	if e.Queue != t.cfg.Profile.Service.Queue {
		return
	}
	r.arrive(&e.Origin)
	if !e.AutoAck && e.Key == "" && !isMention { // the settlement of a delivery has only Seq
		r.held++
	}
	if r.DeliveredAt > 0 {
		return
	}
	r.DeliveredAt = at
	t.delivered++
	if e.EventID != "" && !t.cfg.Profile.EndsAtQueue() {
		t.byEventID[e.EventID] = e.Seq
		if isMention {
			t.batchIDs[e.EventID] = true
		}
	}
	if r.publishes > 0 {
		t.wiring.Enqueued(e.Seq, true)
	}
}

// addPublish records any publish that names a request, and reports whether it is the producer's, and for the queue.
func (t *Tracker) addPublish(r *request, e *wiretap.Event, at time.Duration, isMention bool) bool {
	route := t.routeOf(Route{e.Exchange, e.RoutingKey})
	known := len(r.Events)
	own := t.isProducers(r, route, e)
	i := r.addPublish(route, e, own, isMention)
	if !own {
		return false
	}
	t.lastPublishAt = at
	r.PublishedAt = cmp.Or(r.PublishedAt, at)
	if i == known {
		t.progressAt = max(t.progressAt, at)
		t.longestLag = max(t.longestLag, at-r.Due)
	}
	if i >= 0 && !e.Confirming && len(t.cfg.Profile.Faults) > 0 {
		t.connection(e.Connection).addUnsafe(unsafePublish{e.Seq, i, at})
	}
	return route.ToQueue
}

func (t *Tracker) publish(r *request, e *wiretap.Event, at time.Duration) {
	t.observer.Sent(event.Sent{Seq: e.Seq, Scheduled: r.Due, At: at, Republish: r.publishes > 0, Relayed: true, Warmup: r.warmup})
	r.publishes++
	r.sentAt = at
	t.connection(e.Connection).produces = true
	t.published++
	t.NoConfirms = t.NoConfirms || (!e.Confirming && !e.Transacted)
	t.NotMandatory = t.NotMandatory || !e.Mandatory
	t.NotPersistent = t.NotPersistent || !e.Persistent
	t.NoID = t.NoID || e.EventID == ""
	switch {
	case r.state == orders.Confirmed:
	case e.Confirming:
		r.state = orders.Unconfirmed
	default:
		r.state = orders.WithoutConfirms
		t.hand(r, e.Seq, at)
	}
}

// outcomes has the meaning of each response of the broker.
var outcomes = map[wiretap.Kind]struct {
	state   orders.PublishState
	outcome broker.Outcome
}{
	wiretap.Confirmed: {orders.Confirmed, broker.Confirmed},
	wiretap.Nacked:    {orders.Nacked, broker.Nacked},
	wiretap.Returned:  {orders.Returned, broker.Returned},
}

func (t *Tracker) reportOutcome(r *request, e *wiretap.Event, at time.Duration) {
	s := event.Settled{
		Seq: e.Seq, Scheduled: r.Due, Sent: r.sentAt, At: at, Warmup: r.warmup,
		Replay: r.state == orders.Confirmed, Outcome: outcomes[e.Kind].outcome, Final: e.Kind == wiretap.Confirmed,
	}
	if !e.PublishedAt.IsZero() {
		s.Sent = t.wiring.Clock.Offset(e.PublishedAt)
	}
	if s.Final {
		t.hand(r, e.Seq, at)
	}
	if r.state != orders.Confirmed {
		r.state = outcomes[e.Kind].state
	}
	t.observer.Settled(s)
}

// hand records that the producer has done its part, as far as it can know.
func (t *Tracker) hand(r *request, seq int64, at time.Duration) {
	if r.handedAt == 0 && t.cfg.Profile.EndsAtQueue() {
		t.fresh = append(t.fresh, seq)
	}
	r.handedAt = cmp.Or(r.handedAt, at)
}

// AtBroker calls each for the requests whose events were handed to the broker since the last call.
func (t *Tracker) AtBroker(each func(seq int64, at time.Time)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, seq := range t.fresh {
		each(seq, t.wiring.Clock.Wall(t.at(seq).handedAt))
	}
	t.fresh = nil
}

// Traffic returns the number of the producer's publishes, and of the requests whose event was delivered.
func (t *Tracker) Traffic() (published, delivered int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.published, t.delivered
}
