package delays

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/validate"
)

const (
	// maxSamples is the size limit of each sample. Later values are dropped.
	maxSamples = 1000
	// minSamples is how many expirations Evidence needs during the load, which is stopped if they show that
	// topology.time_scale is too small.
	minSamples = 20
	// minHandlerSamples is the same for the handler's time. The first deliveries find the service cold.
	minHandlerSamples = 100
	// maxFollowed is the size limit of Recorder.attempts. A full map is cleared.
	maxFollowed = 1 << 18
	// minGrowth is the median ratio of a message's second expiration to its first, below which the delays count as
	// shrinking. A constant delay with jitter has a ratio of about 1.
	minGrowth = 0.7
)

// Recorder records what was shortened, and how the service's retries went. It is safe for concurrent use, and
// never waits for the broker.
type Recorder struct {
	scale float64

	mu       sync.Mutex               // guards all below
	queues   map[string]time.Duration // the production TTL of each shortened queue
	delaying map[string]bool          // work queues whose dead letters go to a shortened delay
	fates    map[address]fate         // of the last publish to each address
	missed   string                   // see Miss
	timers   result.WorkTimers

	expirations      int64           // number of rewritten expirations
	expirationSample []time.Duration // the first rewritten expirations, at production length
	growth           []float64       // of messages, the second expiration divided by the first

	attempts map[int64]*attempt // by sequence, the last one of each message
	channels map[channelID]*channel

	// Samples of how long the service has held a delivery.
	handler  holds // attempts that succeed without a retry
	failing  holds // attempts that end in a shortened delay
	returned holds // attempts that follow a shortened delay

	// A retry goes to a shortened delay, or bypasses them. A slow bypass suggests a delay that kept its length.
	shortened     int64
	bypassedCount int64
	bypassed      []time.Duration // a sample of the times from the failed delivery to the end of the next attempt
}

// fate is where the service has sent a message.
type fate uint8

const (
	nowhere fate = iota // not back to a work queue
	toDelay             // to a shortened delay
	bypass              // to a work queue, or perhaps to one, by any other way
)

// attempt is a delivery, and what the service has done with it.
type attempt struct {
	history

	channel   *channel
	delivered time.Time
	ahead     int // unsettled deliveries of its channel when it arrived
	fate      fate
	ended     bool // the service has settled the delivery, or published its retry

	// How a retry came back. Both are zero for a first attempt.
	followsDelay bool      // through a shortened delay
	bypassStart  time.Time // by a bypass; this is the time of the failed delivery
}

func (a *attempt) followsBypass() bool { return !a.bypassStart.IsZero() }

// history is what an attempt takes over from the previous one.
type history struct {
	visited         []string // queues that have delivered the message
	expirations     int
	firstExpiration time.Duration
}

func newRecorder(scale float64) *Recorder {
	return &Recorder{scale: scale, fates: map[address]fate{}, attempts: map[int64]*attempt{}, channels: map[channelID]*channel{}}
}

func (r *Recorder) setQueues(limited map[string]time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queues = maps.Clone(limited)
}

func (r *Recorder) recordWorkQueue(q *admin.Queue, delaying map[string]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delaying = delaying
	if q != nil {
		r.timers.TTL = q.TTL
		r.timers.ConsumerTimeout = q.ConsumerTimeout
		r.timers.NoConsumerTimeout = q.NoConsumerTimeout
	}
}

// Miss records the first reason for which a delay may have kept its length.
func (r *Recorder) Miss(reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.missed = cmp.Or(r.missed, reason)
}

// recordPublish records a publish, and reports whether its expiration is to be rewritten.
func (r *Recorder) recordPublish(to address, route *route, expiration time.Duration) (rewrite bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	hasExpiration := expiration > 0
	entersDelayQueue := len(route.delays) > 0
	rewrite = hasExpiration && route.onlyDelays   // in any other queue, an expiration is more than a delay
	waitsForTTL := route.timed && expiration == 0 // the TTL of a delay queue, which is already shortened
	f := nowhere
	switch {
	case rewrite || waitsForTTL:
		f = toDelay
		r.shortened++
	case hasExpiration && entersDelayQueue:
		r.missed = cmp.Or(r.missed, fmt.Sprintf("an expiration kept its length, since exchange %q also routes key %q to a queue that is no delay queue", to.exchange, to.key))
	case route.toWork || route.unroutable || entersDelayQueue:
		f = bypass
	}
	if slices.ContainsFunc(route.delays, isCeleryDelay) {
		r.missed = cmp.Or(r.missed, "Celery holds a task until its original ETA, also after its delay queues")
	}
	if rewrite {
		r.expirations++
		r.expirationSample = sample(r.expirationSample, expiration)
	}
	remember(r.fates, to, f) // for Observe, which gets the event of this publish and knows its message
	return rewrite
}

// isCeleryDelay reports whether a queue is one of Celery's native delayed delivery (kombu 5.5). Celery's worker
// holds a task that returns early until it is due. The samples do not reveal that: the held tasks fill the prefetch, so
// the others do most of their waiting in the work queue. The queue's name is therefore the evidence.
func isCeleryDelay(queue string) bool { return strings.Contains(queue, "celery_delayed_") }

// Observe implements wiretap.Observer.
func (r *Recorder) Observe(e *wiretap.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch e.Kind {
	case wiretap.Delivered:
		r.delivered(e)
	case wiretap.Published:
		if f := r.fates[address{e.Exchange, e.RoutingKey}]; f != nowhere {
			r.end(e, f)
		}
	case wiretap.Acked, wiretap.Rejected, wiretap.Released:
		r.settled(e)
	case wiretap.Disconnected:
		maps.DeleteFunc(r.channels, func(id channelID, _ *channel) bool { return id.connection == e.Connection })
	default:
	}
}

func (r *Recorder) channel(e *wiretap.Event) *channel {
	id := channelID{e.Connection, e.Channel}
	if r.channels[id] == nil {
		r.channels[id] = &channel{}
	}
	return r.channels[id]
}

func (r *Recorder) delivered(e *wiretap.Event) {
	c := r.channel(e)
	next := &attempt{channel: c, delivered: e.At, ahead: c.unsettled}
	if !e.AutoAck {
		c.unsettled++
	}
	if e.Seq < 0 { // not a message of the run
		return
	}
	last := r.attempts[e.Seq]
	if last != nil {
		next.history = last.history
		next.followsDelay = last.fate == toDelay
	} else if len(r.attempts) == maxFollowed {
		clear(r.attempts)
	}
	// The first delivery from each queue is no retry, since a message may pass through several work queues.
	isRetry := last != nil && slices.Contains(last.visited, e.Queue)
	if !isRetry {
		next.visited = append(next.visited, e.Queue)
	} else if last.fate == bypass {
		next.bypassStart = last.delivered
		r.bypassedCount++
	}
	r.attempts[e.Seq] = next
}

func (r *Recorder) settled(e *wiretap.Event) {
	r.channel(e).settled(e)
	r.timers.LongestHold = max(r.timers.LongestHold, e.At.Sub(e.DeliveredAt))
	var f fate
	switch {
	case e.Kind == wiretap.Released: // the broker has taken the delivery back, as when its channel closes
		return
	case e.Kind == wiretap.Acked:
		f = nowhere
	case !e.Requeue && r.delaying[e.Queue]: // rejected, and dead-lettered to a shortened delay
		f = toDelay
		r.shortened++
	default: // requeued, or dead-lettered elsewhere
		f = bypass
	}
	// A published retry may be delivered before the original is acked. That ack must not end the newer attempt.
	if a := r.attempts[e.Seq]; a != nil && a.delivered.Equal(e.DeliveredAt) {
		r.end(e, f)
	}
}

// end records the end of a message's attempt. A service that retries by publishing a copy ends an attempt twice: with
// the publish and with the ack, in either order. The publish decides the fate, and toDelay is final.
func (r *Recorder) end(e *wiretap.Event, f fate) {
	a := r.attempts[e.Seq]
	if a == nil || a.fate == toDelay {
		return
	}
	if a.ended && f == nowhere { // an ack after a publish does not undo the retry
		return
	}
	isFirstEnd := !a.ended
	if isFirstEnd && a.followsBypass() {
		r.bypassed = sample(r.bypassed, e.At.Sub(a.bypassStart))
	}
	if isFirstEnd && a.followsDelay {
		r.returned.add(a, e.At)
	}
	isRetry := a.followsBypass() || a.followsDelay
	switch {
	case f == toDelay:
		r.failing.add(a, e.At)
		if e.Expiration > 0 {
			r.noteExpiration(a, e.Expiration)
		}
	case f == nowhere && !isRetry:
		r.handler.add(a, e.At)
	}
	a.fate = f
	a.ended = true
}

// noteExpiration compares the first two expirations of a message.
func (r *Recorder) noteExpiration(a *attempt, expiration time.Duration) {
	a.expirations++
	switch a.expirations {
	case 1:
		a.firstExpiration = expiration
	case 2:
		r.growth = sample(r.growth, float64(expiration)/float64(a.firstExpiration))
	}
}

// Evidence returns what is known so far. Unless final is set, it leaves out what rests on too few samples.
func (r *Recorder) Evidence(final bool) *validate.Shortening {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &validate.Shortening{
		Scale: r.scale, Held: max(r.failing.typical(), r.returned.typical()), Shortened: r.shortened, Bypassed: slices.Clone(r.bypassed), BypassedCount: r.bypassedCount, Missed: r.missed,
		Shrinks: len(r.growth) > 0 && median(r.growth) < minGrowth,
	}
	if final || len(r.handler.own) >= minHandlerSamples {
		s.Handler = r.handler.typical()
	}
	if names := byTTL(r.queues); len(names) > 0 { // the shortest TTL comes first
		s.Shortest = r.queues[names[0]]
		s.ShortestOf = fmt.Sprintf("the TTL of queue %q", names[0])
	}
	// The shortest delay may also be the expiration of a first retry, as most early samples are. Take their
	// median, since jitter can make a single one arbitrarily short.
	first := r.expirationSample[:min(len(r.expirationSample), minSamples)]
	usual := median(first)
	hasEnough := final || len(first) == minSamples
	isShortest := s.Shortest == 0 || usual < s.Shortest
	if usual > 0 && hasEnough && isShortest {
		s.Shortest = usual
		s.ShortestOf = "the expiration of a retry"
	}
	return s
}

// Summary returns what was shortened.
func (r *Recorder) Summary() *result.ShortenedDelays {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &result.ShortenedDelays{Queues: []result.ShortenedQueue{}, Expirations: r.expirations, Work: r.timers}
	for _, name := range byTTL(r.queues) {
		s.Queues = append(s.Queues, result.ShortenedQueue{Name: name, ProductionTTLSeconds: r.queues[name].Seconds(), TTLSeconds: r.shorten(r.queues[name]).Seconds()})
	}
	return s
}
