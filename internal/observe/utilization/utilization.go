// Package utilization is the part of a run that reports where the time went: the stages of its
// messages, and how busy each resource was during the measured load. Package stages computes exact
// sums for everything that emits events; the rest is sampled here. A source that fails leaves its
// measure null and never fails the run.
package utilization

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/stages"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// Config configures a Meter. A limit of 0 or a nil source leaves its measure null.
type Config struct {
	Tracker *stages.Tracker
	Hidden  func() []stages.Stage // stages currently known to be unobservable
	Redact  func(string) string   // masks secrets in the text of an error

	Workers       int // number of workers at the start
	Concurrency   int // handlers per worker
	PoolSize      int // connections of all handlers
	ConfirmWindow int // maximum unconfirmed publishes of all publishers

	Blocked  func(now time.Duration) time.Duration                   // total time the publishers were blocked
	Prefetch func(workers int) (float64, bool)                       // unacked deliveries / their limit; false without a limit
	Held     func() (Held, bool)                                     // the deliveries that a user's service holds; false if they are unknown
	Acquired func() int                                              // connections in use in a pool that the handlers share; nil if each handler has its own
	Relay    func() float64                                          // share of the outbox relays' concurrent batches (lanes) that are in use
	Flow     func(ctx context.Context) (flow, known bool, err error) // whether flow control throttles the publishers; known is false if the broker cannot tell
	Database *postgres.Sampler

	MainThreads func() map[int]time.Duration // see child.Tree.MainThreads
	SlotTime    func() time.Duration         // see standin.Remote.SlotTime
}

// Meter is the part that samples utilization.
type Meter struct {
	lifecycle.None
	cfg      Config
	sampling lifecycle.Background
	database databaseSamples // owned by the sampling goroutine until Finish

	mu           sync.Mutex // guards all below
	measureCalls int        // calls of Measure so far: 0 before the measured load, 1 during it, 2 after it
	span         time.Duration
	blocked      time.Duration
	mainThreads  []map[int]time.Duration // one reading for each call of Measure
	slotTime     time.Duration
	workers      int
	meanWorkers  mean
	prefetch     mean
	unacked      mean
	inProgress   mean
	pool         mean
	relay        mean
	ready        mean
	flow         mean
	flowErr      error
}

// New returns a Meter. Start starts its sampling.
func New(c Config) *Meter { return &Meter{cfg: c, workers: c.Workers} }

// Mean sampling intervals. flowInterval is long because a request to the management API costs the
// broker milliseconds, and its response changes only every 5 s.
const (
	levelInterval    = 50 * time.Millisecond
	databaseInterval = 100 * time.Millisecond
	flowInterval     = 2 * time.Second
)

// sampleTimeout bounds one request to a server.
const sampleTimeout = 5 * time.Second

// Start starts the goroutines that take samples.
func (m *Meter) Start(hardStopCtx context.Context) error {
	m.sampling.Start(hardStopCtx, func(ctx context.Context) {
		var group sync.WaitGroup
		group.Go(func() { m.sampleEvery(ctx, levelInterval, m.sampleLevels) })
		if m.cfg.Flow != nil {
			group.Go(func() { m.sampleEvery(ctx, flowInterval, m.sampleFlow) })
		}
		if m.cfg.Database != nil {
			group.Go(func() { m.watchDatabase(ctx) })
		}
		group.Wait()
	})
	return nil
}

// sampleEvery calls sample during the measured load. The intervals are random to avoid aliasing with a
// constant message rate.
func (m *Meter) sampleEvery(ctx context.Context, interval time.Duration, sample func(context.Context)) {
	for broker.Wait(ctx, interval/2+rand.N(interval)) {
		m.mu.Lock()
		measures := m.measureCalls
		m.mu.Unlock()
		switch measures {
		case 0:
		case 1:
			sampleCtx, cancel := context.WithTimeout(ctx, sampleTimeout)
			sample(sampleCtx)
			cancel()
		default:
			return
		}
	}
}

func (m *Meter) sampleLevels(context.Context) {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &m.cfg
	m.meanWorkers.add(float64(m.workers))
	if c.Prefetch != nil {
		if share, ok := c.Prefetch(m.workers); ok {
			m.prefetch.add(min(1, share))
		}
	}
	if h, ok := m.held(); ok {
		m.unacked.add(float64(h.Unacked))
		m.inProgress.add(float64(h.InProgress))
	}
	if c.Acquired != nil {
		m.pool.add(min(1, float64(c.Acquired())/float64(c.PoolSize)))
	}
	if c.Relay != nil {
		m.relay.add(c.Relay())
	}
}

func (m *Meter) held() (Held, bool) {
	if m.cfg.Held == nil {
		return Held{}, false
	}
	return m.cfg.Held()
}

func (m *Meter) sampleFlow(ctx context.Context) {
	flow, known, err := m.cfg.Flow(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case err != nil && ctx.Err() == nil:
		m.flowErr = err
	case known && flow:
		m.flow.add(1)
	case known:
		m.flow.add(0)
	}
}

// Polled records a poll of the work queue's depth, and the current number of workers.
func (m *Meter) Polled(ready, workers int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.workers = workers
	if m.measureCalls == 1 {
		m.ready.add(float64(ready))
	}
}

// Measure marks the start of the measured load on its first call, and the end on its second.
func (m *Meter) Measure(_ context.Context, at time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.measureCalls++
	if m.measureCalls == 1 {
		m.cfg.Tracker.Begin(at)
	} else {
		m.cfg.Tracker.End(at)
	}
	if m.cfg.MainThreads != nil {
		m.mainThreads = append(m.mainThreads, m.cfg.MainThreads())
	}
	if m.cfg.SlotTime != nil {
		m.slotTime = m.cfg.SlotTime() - m.slotTime
	}
	m.span, m.blocked = at-m.span, m.cfg.Blocked(at)-m.blocked // the first call stores the initial values, and the second turns them into differences
}

// Finish stops the sampling.
func (m *Meter) Finish(context.Context) { m.sampling.Stop() }

// Close stops the sampling.
func (m *Meter) Close() { m.sampling.Stop() }

// Report adds the stages and the utilization to the result.
func (m *Meter) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	m.mu.Lock()
	defer m.mu.Unlock()
	res.Stages = m.cfg.Tracker.Totals().Means(m.cfg.Hidden()...)
	u := &result.Utilization{Unknown: []string{}}
	res.Utilization = u
	if m.measureCalls < 2 || m.span <= 0 {
		u.Unknown = append(u.Unknown, "Utilization is unknown: the run ended before its measured load.")
		return
	}
	m.reportBusy(u)
	u.Prefetch, u.Relay, u.ReadyMean, u.BrokerFlow = m.prefetch.value(), m.relay.value(), m.ready.value(), m.flow.value()
	if h, ok := m.held(); ok && h.Fastest > 0 {
		u.UnackedMean, u.InProgressMean, u.FastestAckSeconds = m.unacked.value(), m.inProgress.value(), result.Seconds(h.Fastest)
		u.AckBatchMean = result.Number(h.AckBatch)
	}
	u.BrokerBlocked, u.MainThread = share(m.blocked, m.span.Seconds()), m.busiestMainThread()
	if m.cfg.SlotTime != nil {
		u.DependencySlots = share(m.slotTime, m.span.Seconds())
	}
	if u.BrokerFlow == nil && m.flowErr != nil {
		u.Unknown = append(u.Unknown, "The broker's flow state is unknown: "+m.flowErr.Error()+".")
	}
	if m.cfg.Database != nil {
		m.database.report(u)
	}
	for i, text := range u.Unknown {
		u.Unknown[i] = m.cfg.Redact(text)
	}
}

// busiestMainThread returns the highest share among the processes that lasted for the whole load.
func (m *Meter) busiestMainThread() (busiest *float64) {
	if len(m.mainThreads) < 2 {
		return nil
	}
	for pid, before := range m.mainThreads[0] {
		if after, ok := m.mainThreads[1][pid]; ok {
			if s := share(after-before, m.span.Seconds()); busiest == nil || *s > *busiest {
				busiest = s
			}
		}
	}
	return busiest
}

func (m *Meter) reportBusy(u *result.Utilization) {
	c := &m.cfg
	busy := m.cfg.Tracker.Busy()
	span := m.span.Seconds()
	workers := float64(c.Workers)
	if sampled := m.meanWorkers.value(); sampled != nil {
		workers = *sampled
	}
	capacity := span * workers * float64(c.Concurrency)
	u.Handlers = share(busy.Handlers, capacity)
	u.Admission = share(busy.Admission, capacity)
	u.Retries = share(busy.Failed, busy.Handlers.Seconds())
	u.ConfirmWindow = share(busy.Unconfirmed, span*float64(c.ConfirmWindow))
	if c.PoolSize == 0 {
		return
	}
	u.PoolWait, u.Database = share(busy.PoolWait, busy.Handlers.Seconds()), share(busy.Database, busy.Handlers.Seconds())
	u.Pool = m.pool.value()
	if c.Acquired == nil {
		u.Pool = share(busy.Database, span*float64(c.PoolSize))
	}
}

// share returns d / totalSeconds clamped to [0, 1], or nil if totalSeconds is not positive.
func share(d time.Duration, totalSeconds float64) *float64 {
	if totalSeconds <= 0 {
		return nil
	}
	return new(min(1, max(0, d.Seconds()/totalSeconds)))
}

// mean accumulates the mean of samples.
type mean struct {
	sum float64
	n   int
}

func (m *mean) add(x float64) { m.sum, m.n = m.sum+x, m.n+1 }

// value returns the mean, or nil without samples.
func (m *mean) value() *float64 {
	if m.n == 0 {
		return nil
	}
	return new(m.sum / float64(m.n))
}
