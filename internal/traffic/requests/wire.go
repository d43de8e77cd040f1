package requests

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/orders"
)

// Route is where a service publishes.
type Route struct{ Exchange, RoutingKey string }

// wire is what the tracker knows of the service's AMQP traffic.
type wire struct {
	route     func(exchange, key string) []string // the queues that a publish may reach; set before the load
	reaches   map[Route]bool                      // caches route
	producers map[int]bool                        // the connections that have published an event
	closedAt  map[int]time.Duration               // of those
	byEventID map[string]int64                    // the request of the first id that was delivered for it
	fresh     []int64                             // see Handed

	published, delivered int64         // publishes; requests
	progressAt           time.Duration // the latest first publish or commit
	orders.Risks
}

// publishHistory is what the wire has shown of a request's events.
type publishHistory struct {
	orders.Publishes
	deliveredAt     time.Duration // the first delivery
	publishes, held int32
	connection      int32 // of the last publish
}

// maxIDs bounds the ids of a request, for a service that publishes in a loop.
const maxIDs = 64

var idSeed = maphash.MakeSeed()

func (r *publishHistory) addPublish(id string) {
	r.publishes++
	if len(r.IDs) < maxIDs {
		r.IDs = append(r.IDs, maphash.String(idSeed, id))
	}
}

func (r *publishHistory) refuse(id string) {
	if i := slices.Index(r.IDs, maphash.String(idSeed, id)); i >= 0 {
		r.IDs = slices.Delete(r.IDs, i, i+1)
	}
}

// Identify implements wiretap.Config.Identify.
func (t *Tracker) Identify(c *envelope.Content) (seq int64, o wiretap.Origin) {
	seq, o.EventID = envelope.NoSeq, strings.Clone(c.At(&t.idAt))
	if t.keyAt != nil {
		o.Key = strings.Clone(c.At(t.keyAt))
	} else if named := t.names.Find(c.Text()); len(named) > 0 {
		seq = named[len(named)-1] // an event may also mention an earlier order
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.Published && t.began.IsZero() && len(t.observations) < maxObservations {
		t.observations = append(t.observations, observation{Route{c.Exchange, c.RoutingKey}, o, seq})
	}
	if t.at(seq) == nil {
		seq = envelope.NoSeq
	}
	return seq, o
}

// maxRoutes bounds the cache, for routing keys that contain an id.
const maxRoutes = 4096

func (t *Tracker) leadsToQueue(r Route) bool {
	leads, known := t.reaches[r]
	if !known {
		leads = slices.Contains(t.route(r.Exchange, r.RoutingKey), t.cfg.Profile.Service.Queue)
	}
	if !known && len(t.reaches) < maxRoutes {
		t.reaches[r] = leads
	}
	return leads
}

// Routes returns the routes by which events have gone to the queue.
func (t *Tracker) Routes() (routes []Route) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for r, leads := range t.reaches {
		if leads {
			routes = append(routes, r)
		}
	}
	return routes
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
	case e.Kind == wiretap.Disconnected && t.producers[e.Connection]:
		t.closedAt[e.Connection] = t.wiring.Clock.Offset(e.At)
	case e.Key != "":
		t.observeKeyed(e)
	case t.observe(e):
		t.wiring.Timeline.Observe(e)
		e.Seq = envelope.NoSeq
	}
	t.mu.Unlock()
	f.others.Observe(e)
}

// observe records an event, and reports whether it belongs to the producer.
func (t *Tracker) observe(e *wiretap.Event) (own bool) {
	r, at := t.at(e.Seq), t.wiring.Clock.Offset(e.At)
	if r == nil {
		return false
	}
	switch e.Kind {
	case wiretap.Delivered:
		t.deliver(r, e, at)
	case wiretap.Acked, wiretap.Rejected, wiretap.Released:
		if e.Queue == t.cfg.Profile.Service.Queue {
			r.held--
		}
	case wiretap.Published:
		// A relay that has missed a confirm publishes again on a new connection, perhaps after the delivery.
		own = t.leadsToQueue(Route{e.Exchange, e.RoutingKey}) && (r.deliveredAt == 0 || r.State == orders.Unconfirmed || t.producers[e.Connection] && r.held == 0)
		if own {
			t.publish(r, e, at)
		}
	case wiretap.Confirmed, wiretap.Nacked, wiretap.Returned:
		own = t.producers[e.Connection] && t.leadsToQueue(Route{e.Exchange, e.RoutingKey})
		if own {
			t.settle(r, e, at)
		}
	default:
	}
	return own
}

func (t *Tracker) deliver(r *request, e *wiretap.Event, at time.Duration) {
	if e.Queue != t.cfg.Profile.Service.Queue {
		return
	}
	if !e.AutoAck && e.Key == "" { // the settlement of a delivery has no key
		r.held++
	}
	if r.deliveredAt > 0 {
		return
	}
	r.deliveredAt = at
	t.delivered++
	if e.EventID != "" && !t.cfg.Profile.EndsAtQueue() {
		t.byEventID[e.EventID] = e.Seq
	}
	if r.publishes > 0 {
		t.wiring.Enqueued(e.Seq, true)
	}
}

func (t *Tracker) publish(r *request, e *wiretap.Event, at time.Duration) {
	t.observer.Sent(event.Sent{Seq: e.Seq, Scheduled: r.due, At: at, Republish: r.publishes > 0, Relayed: true, Warmup: r.warmup})
	if r.publishes == 0 {
		t.progressAt = max(t.progressAt, at)
	}
	r.addPublish(e.EventID)
	r.PublishedAt, r.connection, r.Transient = at, int32(e.Connection), !e.Persistent
	t.producers[e.Connection] = true
	t.published++
	t.NoConfirms, t.NotMandatory, t.NotPersistent = t.NoConfirms || !e.Confirming && !e.Transacted, t.NotMandatory || !e.Mandatory, t.NotPersistent || !e.Persistent
	t.NoID = t.NoID || e.EventID == ""
	switch {
	case r.State == orders.Confirmed:
	case e.Confirming:
		r.State = orders.Unconfirmed
	default:
		r.State = orders.WithoutConfirms
		t.hand(r, e.Seq, at)
	}
}

func (t *Tracker) settle(r *request, e *wiretap.Event, at time.Duration) {
	s := event.Settled{Seq: e.Seq, Scheduled: r.due, Sent: r.PublishedAt, At: at, Warmup: r.warmup, Replay: r.State == orders.Confirmed, Outcome: broker.Confirmed}
	if !e.PublishedAt.IsZero() {
		s.Sent = t.wiring.Clock.Offset(e.PublishedAt)
	}
	next := orders.Confirmed
	switch e.Kind {
	case wiretap.Confirmed:
		s.Final = true
		t.hand(r, e.Seq, at)
	case wiretap.Nacked:
		next, s.Outcome = orders.Nacked, broker.Nacked
	default:
		next, s.Outcome = orders.Returned, broker.Returned
	}
	if next != orders.Confirmed {
		r.refuse(e.EventID)
	}
	if r.State != orders.Confirmed {
		r.State = next
	}
	t.observer.Settled(s)
}

// hand records that the producer has done its part, as far as it can know.
func (t *Tracker) hand(r *request, seq int64, at time.Duration) {
	if r.HandedAt == 0 && t.cfg.Profile.EndsAtQueue() {
		t.fresh = append(t.fresh, seq)
	}
	r.HandedAt = cmp.Or(r.HandedAt, at)
}

// Handed calls each for the requests whose events were handed to the broker since the last call.
func (t *Tracker) Handed(each func(seq int64, at time.Time)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, seq := range t.fresh {
		each(seq, t.wiring.Clock.Wall(t.at(seq).HandedAt))
	}
	t.fresh = nil
}

// OfEvent returns the request whose event has an id, or envelope.NoSeq.
func (t *Tracker) OfEvent(id string) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if seq, ok := t.byEventID[id]; ok {
		return seq
	}
	if seq, ok := t.known[id]; ok {
		return seq
	}
	return envelope.NoSeq
}

// Traffic returns the number of the producer's publishes, and of the requests whose event was delivered.
func (t *Tracker) Traffic() (published, delivered int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.published, t.delivered
}
