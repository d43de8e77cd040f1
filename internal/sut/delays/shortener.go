// Package delays applies topology.time_scale to a user's service on RabbitMQ, without a change to the service.
//
// A delay queue has never had a consumer, and dead-letters to a work queue, directly or through other delay
// queues. The [Shortener] lowers the TTL of such queues, and the expiration of what is published to them, before
// the broker gets the first message for them. It changes no other queue. The [Recorder] keeps the evidence
// from which package validate decides whether those were all the delays.
package delays

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"spillway/internal/broker/admin"
)

// Admin is the part of admin.Namespace that a Shortener uses.
type Admin interface {
	admin.Lister
	admin.TTLLimiter
}

// Path is what the run knows of the service's queues when the load starts.
type Path struct {
	Work     string
	Parking  string // "" unless the profile names it
	Exchange string // of the load
	Keys     []string
}

const (
	// maxRemembered bounds each cache of routes and bindings. A full one is cleared.
	maxRemembered = 4096
	// maxQueues bounds the policies, for a service that declares a delay queue for each message.
	maxQueues = 1000
	// changeTimeout bounds how long a declare or bind holds back the service's other connections. The broker does
	// not read a publishing connection during a resource alarm.
	changeTimeout = 30 * time.Second
)

// Shortener implements wiretap.Shortener. It changes nothing before Start, and is safe for concurrent use.
type Shortener struct {
	*Recorder

	admin Admin

	mu       sync.Mutex // guards all below, and is held during requests to the broker; see also lockIfNew
	path     Path
	graph    *graph                   // nil before Start
	work     map[string]bool          // the queues that the service consumes
	bindings map[string]bool          // those that the service has made so far
	routes   map[address]route        // of this graph
	stale    bool                     // the topology or its consumers have changed since the graph was made
	limited  map[string]time.Duration // the production TTL of each queue that was shortened
}

// address is where a message is published.
type address struct{ exchange, key string }

// New returns a Shortener. It does not contact the broker.
func New(scale float64, a Admin) *Shortener {
	return &Shortener{Recorder: newRecorder(scale), admin: a, work: map[string]bool{}, bindings: map[string]bool{}, limited: map[string]time.Duration{}}
}

// Start shortens the delay queues that exist. Call it once the service is ready, and so has its consumers.
func (s *Shortener) Start(ctx context.Context, p Path) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.path = p
	s.work[p.Work] = true
	return s.refresh(ctx)
}

// Delay returns how long a message waits in a retry queue whose TTL was declared as ttl.
func (s *Shortener) Delay(queue string, ttl time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.graph.mayDelay(queue) {
		return ttl
	}
	return s.shorten(cmp.Or(s.limited[queue], ttl))
}

// Declaring implements wiretap.Shortener.
func (s *Shortener) Declaring(queue string) (done func()) {
	return s.lockIfNew(func() bool { return s.graph == nil || s.graph.queues[queue] == nil })
}

// Binding implements wiretap.Shortener.
func (s *Shortener) Binding(arguments string) (done func()) {
	return s.lockIfNew(func() bool {
		known := s.bindings[arguments]
		remember(s.bindings, arguments, true)
		return !known
	})
}

// lockIfNew holds the lock during a new declare or bind, until done is called or changeTimeout passes, so that the
// queues are not listed meanwhile. For a known one it returns nil.
//
// RabbitMQ lists a quorum queue before it has started it, and then starts it
// without a policy that was set in between (start_cluster in rabbit_quorum_queue.erl).
func (s *Shortener) lockIfNew(isNew func() bool) (done func()) {
	s.mu.Lock()
	if !isNew() {
		s.mu.Unlock()
		return nil
	}
	s.stale = true
	timeout := time.AfterFunc(changeTimeout, func() {
		s.Miss(fmt.Sprintf("the broker did not complete a declare or bind of the service within %v", changeTimeout))
		s.mu.Unlock()
	})
	return func() {
		if timeout.Stop() {
			s.mu.Unlock()
		}
	}
}

// Consuming implements wiretap.Shortener. A queue that turns out to be a work queue gets its TTL back.
func (s *Shortener) Consuming(ctx context.Context, queue string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.work[queue] {
		return
	}
	s.work[queue] = true
	s.stale = true
	if _, limited := s.limited[queue]; limited {
		delete(s.limited, queue)
		s.setQueues(s.limited)
		s.fail(ctx, s.admin.RestoreTTL(ctx, queue))
	}
}

// Rejecting implements wiretap.Shortener. A rejected message may enter a new delay queue, so that is shortened first.
func (s *Shortener) Rejecting(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.graph != nil && s.stale {
		s.fail(ctx, s.refresh(ctx))
	}
}

// Publishing implements wiretap.Shortener.
func (s *Shortener) Publishing(ctx context.Context, exchange, key string, expiration time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.graph == nil {
		return expiration
	}
	to := address{exchange, key}
	r, err := s.route(ctx, to)
	s.fail(ctx, err)
	if rewrite := s.recordPublish(to, &r, expiration); rewrite {
		return s.shorten(expiration)
	}
	return expiration
}

// route returns the route of a publish, after it has shortened the queues on it.
func (s *Shortener) route(ctx context.Context, to address) (route, error) {
	if s.stale {
		if err := s.refresh(ctx); err != nil {
			return route{}, err
		}
	}
	if r, known := s.routes[to]; known {
		return r, nil
	}
	r := s.graph.route(to.exchange, to.key)
	if err := s.limit(ctx, r.delays); err != nil {
		return route{}, err
	}
	remember(s.routes, to, r)
	return r, nil
}

// refresh rebuilds the graph from the broker's queues. It shortens the delay queues that can be found without seeing a
// publish: those that a rejected message would pass, or a message that is sent through the default exchange.
func (s *Shortener) refresh(ctx context.Context) error {
	layout, err := s.admin.Layout(ctx)
	if err != nil {
		return err
	}
	neverDelay := map[string]bool{s.path.Parking: true}
	for _, key := range s.path.Keys {
		for _, name := range layout.MayRoute(s.path.Exchange, key) { // the work queues of other subscribers
			neverDelay[name] = true
		}
	}
	g := newGraph(layout, s.work, neverDelay)
	delaying := map[string]bool{} // by work queue, whether its rejected messages go to a delay queue
	var delayQueues []string
	for _, q := range layout.Queues {
		delayQueues = append(delayQueues, g.route("", q.Name).delays...)
		if !s.work[q.Name] {
			continue
		}
		for _, key := range s.path.Keys {
			r := g.rejected(q.Name, key)
			delayQueues = append(delayQueues, r.delays...)
			delaying[q.Name] = delaying[q.Name] || r.timed
		}
	}
	s.graph = g
	s.routes = map[address]route{}
	if err := s.limit(ctx, delayQueues); err != nil {
		return err
	}
	s.stale = false
	s.recordWorkQueue(g.queues[s.path.Work], delaying)
	return nil
}

// limit lowers the TTL of each of the delay queues, unless it has none or was already lowered.
func (s *Shortener) limit(ctx context.Context, delays []string) error {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(delays))) {
		ttl := s.graph.queues[name].TTL
		if _, limited := s.limited[name]; limited || ttl == 0 {
			continue
		}
		if len(s.limited) == maxQueues {
			return fmt.Errorf("the service has more than %d delay queues", maxQueues)
		}
		if err := s.admin.LimitTTL(ctx, name, s.shorten(ttl)); err != nil {
			return err
		}
		s.limited[name] = ttl
		s.setQueues(s.limited)
	}
	return nil
}

// fail records an error, unless the proxy is closing.
func (s *Shortener) fail(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		s.Miss(err.Error())
	}
}

// shorten returns a delay at the run's scale, in whole milliseconds. A delay stays above 0, which would expire
// a message at once.
func (r *Recorder) shorten(delay time.Duration) time.Duration {
	ms := math.Round(float64(delay) * r.scale / float64(time.Millisecond))
	return min(delay, time.Duration(max(1, ms))*time.Millisecond)
}

func remember[K comparable, V any](cache map[K]V, key K, value V) {
	if len(cache) == maxRemembered {
		clear(cache)
	}
	cache[key] = value
}

// byTTL returns the names of queues by increasing TTL.
func byTTL(queues map[string]time.Duration) []string {
	return slices.SortedFunc(maps.Keys(queues), func(a, b string) int { return cmp.Or(cmp.Compare(queues[a], queues[b]), cmp.Compare(a, b)) })
}
