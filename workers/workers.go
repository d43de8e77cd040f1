// Package workers provides the worker pool, [Pool]. Workers receive deliveries, handle each in a
// transaction, and settle it. By default, a delivery is acked only after the COMMIT, or after the
// broker has confirmed the copy that replaces it.
//
// A worker has one connection, one channel, one goroutine that owns both (see session), and a fixed
// set of handler goroutines. Like a process of a real service, it has its own circuit breaker, retry
// budget and adaptive limit. All workers share the rate limit, the simulated dependency and one
// republisher (retry and parking copies).
//
// The breaker holds messages back before their handler starts. A breaker around the database call
// would only make them fail faster and exhaust their attempts. Cancelling the consumer would
// requeue the prefetched messages and bring them closer to the delivery limit. The trade-off is
// that other workers cannot receive the messages held here.
//
// The package depends on neither the load generator nor a concrete broker driver.
package workers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/workers/breaker"
	"spillway/workers/effect"
	"spillway/workers/inbox"
	"spillway/workers/retry"
	"spillway/workers/scale"
	"spillway/workers/service"
)

// Config configures a [Pool]. The caller validates it; docs/reference/profile.md lists the ranges.
type Config struct {
	Base        *event.Clock // the run's clock; all times are offsets from its start
	Driver      broker.Driver
	Version     string        // build version, recorded in the headers of retry and parking copies
	MeasureFrom time.Duration // messages scheduled before this offset are warm-up, however late they are handled
	Seed        uint64

	Run         string // run id; other runs' sequence numbers are ignored. "" accepts all
	Queue       string
	Shards      []string // replaces Queue: worker i consumes from Shards[i % len(Shards)]
	Workers     int
	MaxWorkers  int // upper limit for Scale; values below Workers mean Workers
	First       int // index of this process's first worker, if workers are spread over several processes
	Prefetch    int
	Concurrency int           // handlers per worker, at most Prefetch
	AckBatch    int           // number of finished deliveries that are acked together, at most Prefetch
	AckInterval time.Duration // interval at which an incomplete batch is acked
	Ack         Ack
	Poll        Poll // excludes Batch and Shards

	// Bulkheads divide the workers. They replace Queue, Shards, Workers and the fields that a Bulkhead has, and exclude
	// MaxWorkers.
	Bulkheads []Bulkhead
	// ReturnKeys is set if several queues share the retry tiers. It has the routing key by which a copy returns to each
	// queue. The copy goes to the tier's own exchange, whose name is Routes.RetryExchange, a dot and the tier's key.
	ReturnKeys map[string]string

	HandlerTimeout      time.Duration // 0 for none
	RetryPublishTimeout time.Duration
	RateLimit           float64              // handler starts per second, 0 for none
	Limit               *scale.LimitSettings // each worker's adaptive limit, whose Max is Concurrency; nil for none
	Breaker             *breaker.Settings    // each worker's circuit breaker; nil for none
	Inbox               inbox.Inbox
	Connections         int           // of the inbox, that each worker may hold at once; 0 for no limit
	Effect              effect.Effect // external side effect that precedes the inbox; nil for none
	ServiceTime         service.Time
	DatabaseShare       float64             // the last part of each service time, which holds a connection of the inbox
	Slots               int                 // concurrent calls of the simulated service, across all workers; 0 for no limit
	Quota               float64             // calls per second that the simulated service accepts; 0 for no limit
	InTransaction       bool                // the simulated service is called inside the transaction; see inbox.AfterUpdate
	Batch               Batch               // excludes Effect, InPlace, InTransaction and AckBeforeCommit
	Failing             *Failing            // simulated handler failures
	Classes             []Class             // kinds of message, which replace ServiceTime, DatabaseShare and the defaults of Failing; may be nil
	ClassOf             func(seq int64) int // the index of a message's class; nil without Classes
	Budget              *retry.Budget       // limits the retries of each message, and holds the retry tiers (delay queues)
	Tokens              retry.TokenSettings // limits the retries of all messages of a worker together
	Routes              Routes
	Park                Park
	DeliveryLimit       int // number of requeues after which the broker parks a message; 0 for none
	RetryBy             RetryBy
	Sleep               bool // the handler sleeps for the retry delay before it requeues a message
	InPlace             bool // with Sleep: the handler retries instead of requeueing, which preserves order
	WaitLimits          WaitLimits
	Expire              bool // a retry copy carries its delay as a per-message TTL

	AtPoint func(p Point, seq int64) // called when a delivery reaches a Point, so that a fault can kill the worker there; may block; optional

	Observer event.WorkObserver    // receives the events of each delivery
	Links    event.LinkObserver    // receives connection events
	Breakers event.BreakerObserver // receives the state changes of all breakers, as those of an event.BreakerGroup
}

// WaitLimits limits how long an event that arrives out of sequence waits for the earlier events
// (versions) of the same customer order.
type WaitLimits struct {
	Wait  time.Duration // maximum wait; 0 for no wait
	Ahead int64         // an event waits only if at most this many versions are missing
}

// Pool is the worker pool of one process. Each worker has a copy of it, with its own state.
type Pool struct {
	cfg         Config
	hasWork     bool                    // a handler can block even without a fault
	classes     []Class                 // Config.Classes, or one for all messages
	rates       []*rate.Limiter         // that of a bulkhead comes before the shared one
	capacity    *service.SharedCapacity // capacity of the simulated service; nil for no limit
	quota       *service.Quota
	republisher *republisher
	breakers    *event.BreakerGroup
	limits      *limitRanges
	waits       *inbox.Waits    // for Config.Connections
	stopping    context.Context // cancelled by Stop
	stop        context.CancelFunc
	targetSize  chan int // the latest target from Scale, until resize receives it

	// These are set in a worker's copy.
	index     int
	admission *admission
	tokens    *retry.Tokens
	returnKey string // see Config.ReturnKeys
}

// New returns a worker pool. It does not connect until Run is called.
func New(cfg Config) *Pool {
	s := &Pool{
		cfg: cfg, rates: rateLimiters(cfg.RateLimit), capacity: service.NewSharedCapacity(cfg.Slots), quota: service.NewQuota(cfg.Quota),
		republisher: newRepublisher(&cfg), breakers: event.NewBreakerGroup(cfg.Breakers), waits: &inbox.Waits{},
		limits:  &limitRanges{byWorker: map[int]*admission{}},
		classes: []Class{{ServiceTime: cfg.ServiceTime, DatabaseShare: cfg.DatabaseShare}}, targetSize: make(chan int, 1),
	}
	if len(cfg.Classes) > 0 {
		cfg.Failing.setClasses(cfg.Classes)
		s.classes = cfg.Classes
	}

	_, withoutInbox := cfg.Inbox.(inbox.None)
	takesTime := cfg.Batch.PerMessage > 0 || slices.ContainsFunc(s.classes, func(c Class) bool { return !c.ServiceTime.IsZero() })
	s.hasWork = !withoutInbox || cfg.Effect != nil || takesTime
	s.stopping, s.stop = context.WithCancel(context.Background())
	return s
}

// Run runs the workers until Stop has been called and all deliveries are settled. Cancelling ctx is
// a hard stop: sockets are closed, and unsettled deliveries return to the queue.
func (s *Pool) Run(ctx context.Context) error {
	republisherCtx, stopRepublisher := context.WithCancel(ctx)
	defer stopRepublisher()
	var republishing errgroup.Group
	republishing.Go(func() error { return s.republisher.run(republisherCtx) })

	group, ctx := errgroup.WithContext(ctx)
	for _, w := range s.firstWorkers() {
		group.Go(func() error { return w.run(ctx) })
	}
	if s.cfg.MaxWorkers > s.cfg.Workers {
		group.Go(func() error { s.resize(ctx, group); return nil })
	}
	err := group.Wait()
	stopRepublisher()
	_ = republishing.Wait() // the only possible error is the cancellation of link
	return err
}

func (c *Config) queueOf(worker int) string {
	if len(c.Shards) == 0 {
		return c.Queue
	}
	return c.Shards[worker%len(c.Shards)]
}

// Stop starts a graceful stop: the workers stop consuming, finish their deliveries and flush their
// acks, and then Run returns. It may be called at any time, and more than once.
func (s *Pool) Stop() { s.stop() }

// ownWorker returns the i-th worker of a pool without bulkheads.
func (s *Pool) ownWorker(i int) *worker {
	index := s.cfg.First + i
	return s.newWorker(index, s.cfg.queueOf(index))
}

// newWorker returns the worker that has this index in the run.
func (s *Pool) newWorker(index int, queue string) *worker {
	w := &worker{pool: new(*s), name: Name(index), queue: queue, breaker: s.breakers.Join(), stopping: s.stopping}
	own := w.pool
	own.index = index
	own.cfg.Breakers = w.breaker
	own.cfg.Inbox = inbox.WithConnections(s.cfg.Inbox, s.cfg.Connections, s.waits)
	own.admission = newAdmission(&own.cfg, s.rates)
	own.tokens = retry.NewTokens(s.cfg.Tokens)
	own.returnKey = s.cfg.ReturnKeys[queue]
	if s.cfg.Limit != nil {
		s.limits.add(index, own.admission)
	}
	return w
}

// Name returns the name of a run's i-th worker, which is also the name of its connections.
func Name(i int) string { return fmt.Sprintf("spillway-worker-%d", i) }

// Scale sets the number of workers to n, clamped to the range from Config.Workers to
// Config.MaxWorkers. Removed workers finish their deliveries. Scale does not block, and may be
// called at any time, but not concurrently.
func (s *Pool) Scale(n int) {
	select {
	case <-s.targetSize: // discard a stale target
	default:
	}
	s.targetSize <- n
}

// resize starts and stops the workers beyond Config.Workers, as requested by Scale.
func (s *Pool) resize(ctx context.Context, group *errgroup.Group) {
	var stopExtra []context.CancelFunc // stops each extra worker; Stop also stops them
	for {
		select {
		case n := <-s.targetSize:
			n = min(n, s.cfg.MaxWorkers) - s.cfg.Workers
			for len(stopExtra) < n {
				w := s.ownWorker(s.cfg.Workers + len(stopExtra))
				stopExtra = append(stopExtra, w.makeRemovable())
				group.Go(func() error { return w.run(ctx) })
			}

			for len(stopExtra) > max(0, n) {
				stopExtra[len(stopExtra)-1]()
				stopExtra = stopExtra[:len(stopExtra)-1]
			}
		case <-s.stopping.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}

// Concurrency returns the range of the workers' adaptive limits, or the zero value if Config.Limit is nil.
func (s *Pool) Concurrency() Concurrency { return s.limits.whole() }

// ConnectionWaits returns how often and how long handlers have waited for one of Config.Connections.
func (s *Pool) ConnectionWaits() (int64, time.Duration) { return s.waits.Sum() }

// worker runs one session after another, each on a new channel.
type worker struct {
	pool     *Pool
	name     string
	queue    string
	breaker  *event.BreakerMember
	stopping context.Context // done when the worker is to stop gracefully
}

// makeRemovable returns a function that stops this worker alone. Call it before run.
func (w *worker) makeRemovable() (stop context.CancelFunc) {
	w.stopping, stop = context.WithCancel(w.stopping)
	return stop
}

// run consumes until Stop, reconnecting with backoff when the channel ends.
func (w *worker) run(ctx context.Context) error {
	s := w.pool
	backoffCtx, cancel := context.WithCancel(ctx) // ends on a graceful or hard stop
	defer cancel()
	defer context.AfterFunc(w.stopping, cancel)()

	tries := 0
	for openedBefore := false; ctx.Err() == nil && w.stopping.Err() == nil; {
		consumer, err := s.cfg.Driver.OpenConsumer(ctx, w.name, broker.ConsumerOptions{
			Queue: w.queue, Tag: w.name, Prefetch: s.cfg.Prefetch, AutoAck: s.cfg.Ack == AckAuto, Polled: s.cfg.Poll.Enabled,
		})
		if err != nil {
			w.reportLink(ctx, err)
			broker.Wait(backoffCtx, broker.ReconnectBackoff.Delay(tries, rand.Float64()))
			tries++
			continue
		}

		if w.stopping.Err() == nil { // during a stop, an open may succeed only because other workers have left, which does not show that this one can connect
			w.reportLink(ctx, nil)
		}
		tries = 0

		if openedBefore {
			s.cfg.Links.Reconnected("worker", s.cfg.Base.Now())
		}
		openedBefore = true
		newSession(s, consumer, w.stopping.Done()).run(ctx)

		if err := consumer.Err(); err != nil && w.stopping.Err() == nil {
			w.reportLink(ctx, err)
		}
	}

	if w.stopping.Err() != nil && s.stopping.Err() == nil { // removed by Scale, so it must not be reported as disconnected
		w.reportLink(ctx, nil)
		w.breaker.Leave(s.cfg.Base.Now())
	}
	return nil
}

// reportLink reports the worker as connected if err is nil, and otherwise as disconnected. It
// reports nothing after a hard stop.
func (w *worker) reportLink(ctx context.Context, err error) {
	if cfg := &w.pool.cfg; ctx.Err() == nil {
		cfg.Links.ConnChanged(event.ConnStateOf("worker", w.name, cfg.Base.Now(), err))
	}
}
