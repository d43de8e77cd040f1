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
	// minSamples is how many values must show that a scale is too small before the load is stopped for it.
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
	queues   map[string]time.Duration // production TTLs
	delaying map[string]bool          // work queues whose dead letters go to a shortened delay
	fates    map[address]fate         // of the last publish to each address
	missed   string                   // see Miss
	timers   result.WorkTimers

	expirations      int64
	expirationSample []time.Duration // the first rewritten expirations, at production length
	growth           []float64       // of messages, the second expiration divided by the first

	attempts      map[int64]*attempt // by sequence, the last one of each message
	channels      map[channelID]*channel
	handler       holds           // attempts that succeed without a retry
	failing       holds           // attempts that end in a shortened delay
	returned      holds           // attempts that follow a shortened delay
	shortened     int64           // retries that went to a shortened delay
	bypassed      []time.Duration // for a sample of the other retries, from the failed delivery to the end of the next attempt
	bypassedCount int64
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
	ahead     int       // unsettled deliveries of its channel when it arrived
	since     time.Time // the previous delivery, if this is a retry that passed no shortened delay
	fate      fate
	returned  bool // from a shortened delay
	ended     bool
}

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

func (r *Recorder) setWork(q *admin.Queue, delaying map[string]bool) {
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

// publishing records a publish, and reports whether its expiration is to be rewritten.
func (r *Recorder) publishing(to address, route *route, expiration time.Duration) (rewrite bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rewrite = expiration > 0 && route.onlyDelays
	waitsForTTL := route.timed && expiration == 0
	f := nowhere
	switch {
	case rewrite || waitsForTTL:
		f = toDelay
		r.shortened++
	case expiration > 0 && len(route.delays) > 0:
		r.missed = cmp.Or(r.missed, fmt.Sprintf("an expiration kept its length, since exchange %q also routes key %q to a queue that is no delay queue", to.exchange, to.key))
	case route.toWork || route.unroutable || len(route.delays) > 0:
		f = bypass
	}
	if slices.ContainsFunc(route.delays, isCeleryDelay) {
		r.missed = cmp.Or(r.missed, "Celery holds a task until its original ETA, also after its delay queues")
	}
	if rewrite {
		r.expirations++
		r.expirationSample = sample(r.expirationSample, expiration)
	}
	remember(r.fates, to, f)
	return rewrite
}

// isCeleryDelay reports whether a queue is one of Celery's native delayed delivery (kombu 5.5). The tasks that a worker
// holds fill its prefetch, so that most of their wait is in the work queue, and the holds look short.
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
	if e.Seq < 0 {
		return
	}
	last := r.attempts[e.Seq]
	if last != nil {
		next.history = last.history
		next.returned = last.fate == toDelay
	} else if len(r.attempts) == maxFollowed {
		clear(r.attempts)
	}
	if !slices.Contains(next.visited, e.Queue) {
		next.visited = append(next.visited, e.Queue)
	} else if last.fate == bypass {
		next.since = last.delivered
		r.bypassedCount++
	}
	r.attempts[e.Seq] = next
}

func (r *Recorder) settled(e *wiretap.Event) {
	r.channel(e).settled(e)
	r.timers.LongestHold = max(r.timers.LongestHold, e.At.Sub(e.DeliveredAt))
	f := bypass
	switch {
	case e.Kind == wiretap.Released:
		return
	case e.Kind == wiretap.Acked:
		f = nowhere
	case !e.Requeue && r.delaying[e.Queue]:
		f = toDelay
		r.shortened++
	}
	if a := r.attempts[e.Seq]; a != nil && a.delivered.Equal(e.DeliveredAt) { // otherwise the retry was delivered before this ack
		r.end(e, f)
	}
}

// end records the end of a message's attempt. A publish after the ack still changes its fate.
func (r *Recorder) end(e *wiretap.Event, f fate) {
	a := r.attempts[e.Seq]
	if a == nil || a.fate == toDelay {
		return
	}
	if a.ended && f == nowhere { // an ack after a publish does not undo the retry
		return
	}
	if !a.ended && !a.since.IsZero() {
		r.bypassed = sample(r.bypassed, e.At.Sub(a.since))
	}
	if !a.ended && a.returned {
		r.returned.add(a, e.At)
	}
	switch {
	case f == toDelay:
		r.failing.add(a, e.At)
		if e.Expiration > 0 {
			r.noteExpiration(a, e.Expiration)
		}
	case f == nowhere && a.since.IsZero() && !a.returned:
		r.handler.add(a, e.At)
	}
	a.fate = f
	a.ended = true
}

// noteExpiration compares the first two expirations of a message.
func (r *Recorder) noteExpiration(a *attempt, expiration time.Duration) {
	if a.expirations++; a.expirations == 1 {
		a.firstExpiration = expiration
	} else if a.expirations == 2 {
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
	if names := byTTL(r.queues); len(names) > 0 {
		s.Shortest = r.queues[names[0]]
		s.ShortestOf = fmt.Sprintf("the TTL of queue %q", names[0])
	}
	// The first expirations are mostly those of first retries. Jitter can make single ones arbitrarily short.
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
