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

// Config configures a Meter. Tracker, Hidden, Redact and Blocked are required. A limit of 0, or any other source that
// is nil, leaves its measure null.
type Config struct {
	Tracker *stages.Tracker
	Hidden  func() []stages.Stage // stages currently known to be unobservable
	Redact  func(string) string   // masks secrets in the text of an error

	Workers       int     // number of workers at the start
	Concurrency   float64 // mean handlers per worker
	PoolSize      int     // connections of all handlers
	Queues        []Queue // the items of topology.queues
	ConfirmWindow int     // maximum unconfirmed publishes of all publishers

	Blocked  func(now time.Duration) time.Duration                   // total time the publishers were blocked
	Prefetch func(workers int) (float64, bool)                       // unacked deliveries / their limit; false without a limit
	Held     func() (Held, bool)                                     // the deliveries that a user's service holds; false if they are unknown
	Acquired func() int                                              // connections in use in a pool that the handlers share; nil if each handler has its own
	Relay    func() float64                                          // share of the outbox relays' concurrent batches (lanes) that are in use
	Flow     func(ctx context.Context) (flow, known bool, err error) // whether flow control throttles the publishers; known is false if the broker cannot tell
	Database *postgres.Sampler

	MainThreads func() map[int]time.Duration // by process of the service: how long its main thread has run or waited for a CPU
	SlotTime    func() time.Duration         // mean busy time of the stand-in's slots, each of which serves one call at a time
}

// Meter is the part that samples utilization.
type Meter struct {
	lifecycle.None
	cfg      Config
	sampling lifecycle.Background
	database databaseSamples // owned by the sampling goroutine until Finish

	mu          sync.Mutex // guards all below
	start, end  *reading   // at the start and the end of the measured load; nil until then
	workers     int
	meanWorkers mean
	prefetch    mean // share of the prefetch limit in use
	unacked     mean // deliveries that a user's service holds
	inProgress  mean // those of them that it is known to work on
	pool        mean // share of the shared pool in use
	relay       mean
	ready       mean // depth of the work queue
	flow        mean // share of the samples with flow control
	flowErr     error

	startedAt      time.Time     // of the measured load
	finishedAt     time.Duration // the end of the drain, on the run's clock
	waiting        waitWeighted
	waitingByQueue []waitWeighted // as Config.Queues
}

// reading holds the cumulative times that Config's functions of the same names return at one instant.
type reading struct {
	at, blocked, slotTime time.Duration
	mainThreads           map[int]time.Duration // by process id
}

// New returns a Meter. Start starts its sampling.
func New(c Config) *Meter {
	return &Meter{cfg: c, workers: c.Workers, waitingByQueue: make([]waitWeighted, len(c.Queues))}
}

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
		started := m.start != nil
		ended := m.end != nil
		m.mu.Unlock()
		if ended {
			return
		}
		if started {
			sampleCtx, cancel := context.WithTimeout(ctx, sampleTimeout)
			sample(sampleCtx)
			cancel()
		}
	}
}

// sampleLevels samples the gauges that need no request to a server.
func (m *Meter) sampleLevels(context.Context) {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &m.cfg
	m.meanWorkers.add(float64(m.workers))
	m.sampleWaiting()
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
	case err != nil && ctx.Err() == nil: // a request that was cancelled or timed out is only a missed sample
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
	if m.start != nil && m.end == nil {
		m.ready.add(float64(ready))
	}
}

// Measure marks the start of the measured load on its first call, and the end on its second.
func (m *Meter) Measure(_ context.Context, at time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := &reading{at: at}
	if m.start == nil {
		m.start = now
		m.startedAt = time.Now()
		m.cfg.Tracker.Begin(at)
	} else {
		m.end = now
		m.cfg.Tracker.End(at)
	}
	if m.cfg.MainThreads != nil {
		now.mainThreads = m.cfg.MainThreads()
	}
	if m.cfg.SlotTime != nil {
		now.slotTime = m.cfg.SlotTime()
	}
	now.blocked = m.cfg.Blocked(at)
}

// Finish stops the sampling.
func (m *Meter) Finish(context.Context) {
	m.sampling.Stop()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.start != nil {
		m.finishedAt = m.start.at + time.Since(m.startedAt)
	}
}

// Close stops the sampling.
func (m *Meter) Close() { m.sampling.Stop() }

// Report adds the stages and the utilization to the result.
func (m *Meter) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cfg.Tracker.EndHistories(m.finishedAt)
	totals := m.cfg.Tracker.Totals()
	res.Stages = totals.Means(m.cfg.Hidden()...)
	res.UnfinishedStages = totals.UnfinishedMeans(m.cfg.Hidden()...)
	u := &result.Utilization{Unknown: []string{}}
	res.Utilization = u
	if m.end == nil || m.end.at <= m.start.at {
		u.Unknown = append(u.Unknown, "Utilization is unknown: the run ended before its measured load.")
		return
	}
	loadSeconds := (m.end.at - m.start.at).Seconds()
	m.reportBusy(u, loadSeconds)
	m.reportQueues(res, loadSeconds)
	u.Prefetch = m.prefetch.value()
	u.Relay = m.relay.value()
	u.ReadyMean = m.ready.value()
	u.BrokerFlow = m.flow.value()
	if h, ok := m.held(); ok && h.Fastest > 0 { // Fastest is 0 until the service has acked a delivery
		u.UnackedMean = m.unacked.value()
		u.InProgressMean = m.inProgress.value()
		u.FastestAckSeconds = result.Seconds(h.Fastest)
		u.AckBatchMean = result.Number(h.AckBatch)
	}
	u.BrokerBlocked = share(m.end.blocked-m.start.blocked, loadSeconds)
	u.MainThread = m.busiestMainThread(loadSeconds)
	if m.cfg.SlotTime != nil {
		u.DependencySlots = share(m.end.slotTime-m.start.slotTime, loadSeconds)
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

// busiestMainThread returns the highest share of the load for which a main thread ran or waited for a CPU. Only
// processes that lasted for the whole load count.
func (m *Meter) busiestMainThread(loadSeconds float64) (busiest *float64) {
	for pid, before := range m.start.mainThreads {
		if after, ok := m.end.mainThreads[pid]; ok {
			if s := share(after-before, loadSeconds); busiest == nil || *s > *busiest {
				busiest = s
			}
		}
	}
	return busiest
}

// reportBusy turns the tracker's busy times into shares. For example, 2 workers with 4 handlers each have a capacity of
// 80 s in a load of 10 s, so 60 s in handlers is 0.75. Retries, PoolWait and Database are shares of those 60 s.
func (m *Meter) reportBusy(u *result.Utilization, loadSeconds float64) {
	c := &m.cfg
	busy := m.cfg.Tracker.Busy()
	workers := float64(c.Workers)
	if sampled := m.meanWorkers.value(); sampled != nil {
		workers = *sampled
	}
	capacity := loadSeconds * workers * c.Concurrency
	u.Handlers = share(busy.Handlers, capacity)
	u.Admission = share(busy.Admission, capacity)
	u.Retries = share(busy.Failed, busy.Handlers.Seconds())
	u.AttemptSeconds = busy.AttemptMean()
	u.WhileWaiting = m.waiting.mean()
	u.ConfirmWindow = share(busy.Unconfirmed, loadSeconds*float64(c.ConfirmWindow))
	if c.PoolSize == 0 {
		return
	}
	u.PoolWait = share(busy.PoolWait, busy.Handlers.Seconds())
	u.Database = share(busy.Database, busy.Handlers.Seconds())
	if isPoolShared := c.Acquired != nil; isPoolShared {
		u.Pool = m.pool.value()
	} else { // a handler's own connection is in use exactly while the handler is in the database
		u.Pool = share(busy.Database, loadSeconds*float64(c.PoolSize))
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

func (m *mean) add(x float64) {
	m.sum += x
	m.n++
}

// value returns the mean, or nil without samples.
func (m *mean) value() *float64 {
	if m.n == 0 {
		return nil
	}
	return new(m.sum / float64(m.n))
}
