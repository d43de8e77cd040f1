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

	published, delivered   int64         // publishes; requests
	progressAt             time.Duration // the latest first publish or commit
	unsafe, lax, forgetful bool          // some publish was without confirms, not mandatory, or transient
	anonymous              bool          // some had no id
}

// fate is what became of a publish.
type fate uint8

const (
	unpublished fate = iota
	unconfirmed
	withoutConfirms
	nacked
	returned
	confirmed
)

// trail is what the wire has shown of a request's events.
type trail struct {
	publishedAt, deliveredAt time.Duration // the last publish; the first delivery
	handedAt                 time.Duration // the first confirm, or publish without confirms
	ids                      []uint64      // hashes of the publishes' ids, without those that the broker refused
	publishes, held          int32
	connection               int32 // of the last publish
	fate                     fate  // of the last publish, unless one was confirmed
	transient                bool
}

// maxIDs bounds the ids of a request, for a service that publishes in a loop.
const maxIDs = 64

var idSeed = maphash.MakeSeed()

func (r *trail) addPublish(id string) {
	if r.publishes++; len(r.ids) < maxIDs {
		r.ids = append(r.ids, maphash.String(idSeed, id))
	}
}

func (r *trail) refuse(id string) {
	if i := slices.Index(r.ids, maphash.String(idSeed, id)); i >= 0 {
		r.ids = slices.Delete(r.ids, i, i+1)
	}
}

func (r *trail) distinctIDs() int { return len(slices.Compact(slices.Sorted(slices.Values(r.ids)))) }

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
	if c.Published && t.began.IsZero() && len(t.sightings) < maxSightings {
		t.sightings = append(t.sightings, sighting{Route{c.Exchange, c.RoutingKey}, o, seq})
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
		own = t.leadsToQueue(Route{e.Exchange, e.RoutingKey}) && (r.deliveredAt == 0 || r.fate == unconfirmed || t.producers[e.Connection] && r.held == 0)
		if own {
			t.publish(r, e, at)
		}
	case wiretap.Confirmed, wiretap.Nacked, wiretap.Returned:
		if own = t.producers[e.Connection] && t.leadsToQueue(Route{e.Exchange, e.RoutingKey}); own {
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
	r.publishedAt, r.connection, r.transient = at, int32(e.Connection), !e.Persistent
	t.producers[e.Connection] = true
	t.published++
	t.unsafe, t.lax, t.forgetful = t.unsafe || !e.Confirming && !e.Transacted, t.lax || !e.Mandatory, t.forgetful || !e.Persistent
	t.anonymous = t.anonymous || e.EventID == ""
	switch {
	case r.fate == confirmed:
	case e.Confirming:
		r.fate = unconfirmed
	default:
		r.fate = withoutConfirms
		t.hand(r, e.Seq, at)
	}
}

func (t *Tracker) settle(r *request, e *wiretap.Event, at time.Duration) {
	s := event.Settled{Seq: e.Seq, Scheduled: r.due, Sent: r.publishedAt, At: at, Warmup: r.warmup, Replay: r.fate == confirmed, Outcome: broker.Confirmed}
	if !e.PublishedAt.IsZero() {
		s.Sent = t.wiring.Clock.Offset(e.PublishedAt)
	}
	next := confirmed
	switch e.Kind {
	case wiretap.Confirmed:
		s.Final = true
		t.hand(r, e.Seq, at)
	case wiretap.Nacked:
		next, s.Outcome = nacked, broker.Nacked
	default:
		next, s.Outcome = returned, broker.Returned
	}
	if next != confirmed {
		r.refuse(e.EventID)
	}
	if r.fate != confirmed {
		r.fate = next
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

// Handed calls each for the requests whose events were handed to the broker since the last call.
func (t *Tracker) Handed(each func(seq int64, at time.Time)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, seq := range t.fresh {
		each(seq, t.wiring.Clock.Wall(t.at(seq).handedAt))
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
