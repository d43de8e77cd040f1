package workermodel

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/observe/storm"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/loadgen/arrival"
)

// System is a profile converted for simulation.
type System struct {
	sim.Config

	TotalWorkers  int      // of all queues
	maxRate       float64  // see maxAttemptRate
	ignoredFaults []string // faults of the profile that are not modelled
}

// roundTripsToSubscribe is about what a worker needs to connect, open a channel, set its prefetch and subscribe.
const roundTripsToSubscribe = 8

// systemOf combines a profile with the server calibration.
func systemOf(p *profile.Profile, c *Calibration) (*System, error) {
	queues, err := topology.Build(settings.Topology(p))
	if err != nil {
		return nil, err
	}

	work, err := settings.ServiceTime(p.Workers.Service, p.Seed)
	if err != nil {
		return nil, err
	}

	var load arrival.Shape
	if !p.Load.BacklogOnly() {
		if load, err = settings.Shape(&p.Load, noReplay); err != nil {
			return nil, err
		}
	}

	workers := &p.Workers
	s := &System{TotalWorkers: p.TotalWorkers()}
	s.Config = sim.Config{
		Seed:            p.Seed,
		Load:            load,
		HasConstantRate: len(p.Load.Shape) == 0,
		Arrivals:        p.Load.Arrivals,
		Warmup:          p.Load.Warmup,
		Backlog:         p.Load.TotalBacklog(),
		RateLimit:       workers.RateLimit,
		Pool:            c.totalPoolSize(p),
		QueueOf:         settings.QueueInItem(&p.Load),
		Queues:          queuesOf(p),
		ClassOf:         settings.ClassOf(&p.Load, p.Seed),
		Batch:           batchOf(&workers.Batch),
		Quota:           workers.Service.Quota,
		AckInterval:     workers.AckInterval,
		Rounds:          roundsOf(p, c),
		PublishDelay:    c.Confirm,
		ConfirmWindow:   limitingWindow(p),
		ConnectTime:     roundTripsToSubscribe * c.Confirm,
		Stalls:          c.Stalls,
		Work:            work,
		DatabaseShare:   workers.Service.DatabaseShare(),
		WorkSlots:       workers.Service.Slots,
		Timeout:         workers.HandlerTimeout,
		Database:        c.commitTimes(),
		FailedAttempt:   sim.Constant(retryTime(p, c)),
		Parking:         parkingTime(p, c),
		Capacity:        c.rateBetweenStalls(p),
		Fail:            settings.Shares(workers.Fail),
		Budget:          settings.Budget(&p.Retry, queues.Tiers),
		Tokens:          settings.Tokens(p.Retry.Tokens),
		Return:          returnModeOf(p.Topology.Strategy),
		DrainTimeout:    p.Drain.Timeout,
		Step:            model.SamplingInterval,
		Bin:             storm.BinWidth(queues.ShortestTierDelay()),
	}

	if err := errors.Join(s.addClasses(p), s.addRowLocks(p)); err != nil {
		return nil, err
	}

	s.Budget.Attempts = p.AttemptsInEffect()
	s.addBroker(p, c)
	s.addPartitions(p)
	s.addFaults(p)
	if load == nil { // without arrivals, the run ends when the backlog has drained
		s.DrainTimeout += p.Load.Duration
	}

	// A long load is sampled less often, to bound the memory. With faults, the storm needs finer samples; see below.
	if step := p.Load.Duration / model.MaxSteps; step > model.SamplingInterval && len(s.Outages) == 0 {
		s.Step = step
		s.Bin = step
	}

	s.maxRate = s.maxAttemptRate(p)
	if len(s.Outages)+len(s.WorkerFaults) > 0 || p.WorstFail().Transient > 0 { // retries may go on long after the load
		const maxSteps = 50_000 // 83 minutes at the usual interval
		s.Step = max(s.Step, (p.Load.Duration+min(p.Drain.Timeout, p.Topology.LongestDelay()))/maxSteps)
	}
	return s, nil
}

func queuesOf(p *profile.Profile) (queues []sim.Queue) {
	for i, w := range p.WorkersByQueue() {
		q := sim.Queue{Count: QueueCount(p, i), Prefetch: w.Prefetch, Concurrency: w.Concurrency, AckBatch: w.AckBatch, Breaker: settings.Breaker(w.Breaker)}
		q.Workers = w.Count / q.Count
		if w.Connections < w.Concurrency { // otherwise no handler waits for one
			q.Connections = w.Connections
		}
		if HasQueues(p) { // otherwise it is the limit of all workers
			q.RateLimit = w.RateLimit
		}
		queues = append(queues, q)
	}
	return queues
}

// limitingWindow returns how many unconfirmed messages all publishers may have, or 0 if that is no limit. Without a
// network delay, the default window or a larger one is no limit: it fills only when the broker is saturated anyway.
func limitingWindow(p *profile.Profile) float64 {
	const defaultWindow = 256
	if p.Network.BrokerDelay == 0 && p.Load.ConfirmWindow >= defaultWindow {
		return 0
	}
	return float64(p.Load.Publishers * p.Load.ConfirmWindow)
}

// maxPublishRate returns the messages per second that the confirm window allows.
func (c *Calibration) maxPublishRate(p *profile.Profile) float64 {
	return cmp.Or(limitingWindow(p), math.Inf(1)) / c.Confirm.Seconds()
}

func batchOf(b *profile.CallBatch) sim.Batch {
	return sim.Batch{Size: b.Size, Linger: b.Linger, PerMessage: b.PerMessage, Isolate: b.OnFailure == profile.FailEach}
}

func (s *System) addClasses(p *profile.Profile) error {
	for i, c := range p.Load.Classes {
		workers := p.Workers.ForClass(c)
		work, err := settings.ServiceTime(workers.Service, p.Seed)
		if err != nil {
			return err
		}
		s.Classes = append(s.Classes, sim.Class{
			Name: c.Name, Queue: QueueOfClass(p, c.Name), Priority: p.Load.PriorityOf(i), Work: work, Fail: settings.Shares(workers.Fail),
			DatabaseShare: workers.Service.DatabaseShare(), RateLimit: c.RateLimit,
		})
	}
	return nil
}

// addRowLocks gives each message the stock row that it has in a run, if handlers work inside their transaction.
func (s *System) addRowLocks(p *profile.Profile) error {
	if !p.Workers.Service.InTransaction {
		return nil
	}
	keys, err := settings.SKUKeys(&p.Load)
	s.RowOf = func(seq int64) int { return keys.Index(p.Seed, seq) }
	s.OutsideLock = delayOutsideLock(p)
	return err
}

// rateBetweenStalls returns the servers' limit in commits per second while they are not stalled, or
// 0 for no limit. It exceeds the measured ceiling, which includes stalls, because the simulation
// adds the stalls itself.
func (c *Calibration) rateBetweenStalls(p *profile.Profile) float64 {
	return c.ceilingFor(p) / (1 - c.Stalls.Share())
}

// PoolSize returns the workers.pool_size that a run of p has on the measured database.
func (c *Calibration) PoolSize(p *profile.Profile) int {
	return cmp.Or(p.Workers.PoolSize, p.PoolCap(c.MaxConnections))
}

// totalPoolSize returns the connections that the handlers of all processes share, or 0 if they never wait for one.
func (c *Calibration) totalPoolSize(p *profile.Profile) int {
	if !p.NeedsDatabase() || p.Inbox.Strategy == model.InboxBatch {
		return 0
	}
	return c.PoolSize(p) * max(1, p.Workers.Processes)
}

func returnModeOf(strategy string) sim.ReturnMode {
	switch strategy {
	case topology.MessageTTL:
		return sim.BySharedQueue
	case topology.DelayedRetry, profile.StrategyBackoff:
		return sim.ByBroker
	case topology.Requeue:
		return sim.Immediately
	case topology.Sleep:
		return sim.AfterSleep
	default:
		return sim.ByTier
	}
}

func noReplay(file string, _ time.Duration) (arrival.Shape, error) {
	return nil, fmt.Errorf("%w: arrivals replayed from %q are not supported; use a load shape", model.ErrRequest, file)
}

// addFaults adds the faults that are modelled. Fault offsets in a profile count from the end of the
// warm-up.
func (s *System) addFaults(p *profile.Profile) {
	for _, f := range slices.SortedStableFunc(slices.Values(p.Faults), func(a, b profile.Fault) int { return cmp.Compare(a.From, b.From) }) {
		o := sim.Outage{From: p.Load.Warmup + f.From, For: f.For}
		if f.HitsHandlers() { // a sim.Outage without Fail is a database outage
			o.Fail = settings.SharesDuring(&f, &p.Workers)
		}

		switch {
		case f.HitsSomeWorkers():
			s.WorkerFaults = append(s.WorkerFaults, o)
		case f.HitsHandlers(), f.IsDatabaseOutage():
			s.Outages = append(s.Outages, o)
		default:
			s.ignoredFaults = append(s.ignoredFaults, "the fault "+f.Kind)
		}
	}
}

// estimateEvents estimates the number of events in a full simulation. Without a breaker, each
// message of an outage is retried repeatedly.
func (s *System) estimateEvents(p *profile.Profile) float64 {
	n := model.EventsPerMessage * float64(s.Backlog)
	if s.Load == nil {
		return n
	}

	n += model.EventsPerMessage * s.Load.Integral(s.Load.Span())
	if p.HasBreaker() {
		return n
	}

	for _, o := range s.Outages {
		backlogLeft := max(0, float64(s.Backlog)-o.From.Seconds()*s.maxRate)
		messages := backlogLeft + s.Load.Integral(o.From+o.For) - s.Load.Integral(o.From)
		perMessage := min(s.Budget.Attempts, max(minRetriesPerOutage, ShortestRetries(p).FailuresIn(o.For/2)))
		attempt := min(s.Timeout, o.Fail.Delay+cmp.Or(o.Fail.Time, p.MeanServiceTime())) + s.FailedAttempt.Mean()
		possible := float64(p.TotalHandlers()) * MessagesPerCall(p) * o.For.Seconds() / attempt.Seconds()
		n += model.EventsPerMessage * min(possible, messages*float64(perMessage))
	}
	return n
}

// minRetriesPerOutage is about how often a message is retried during an outage with the default
// tiers. It is used only to size the simulation.
const minRetriesPerOutage = 5
