package plan

import (
	"fmt"
	"math"
	"time"

	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/broker/topology"
	"spillway/internal/measure/storm"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/loadgen/arrival"
)

// system is a profile as a simulation plays it.
type system struct {
	sim.Config

	missing []string // what the profile has and the model has not
}

// sampling is how often a run looks at the ages of messages. Whoever looks more often sees older ones.
const sampling = 100 * time.Millisecond

// maxSteps bounds the series of a long load without faults, which is sampled less often instead.
const maxSteps = 20_000

// systemOf joins a profile with what is known of the servers.
func systemOf(p *profile.Profile, c *Calibration) (*system, error) {
	queues, err := topology.Build(settings.Topology(p))
	if err != nil {
		return nil, err
	}
	work, err := settings.Service(p.Workers.Service, p.Seed)
	if err != nil {
		return nil, err
	}
	var load arrival.Shape
	if !p.Load.BacklogOnly() {
		if load, err = settings.Shape(&p.Load, noReplay); err != nil {
			return nil, err
		}
	}
	w := &p.Workers
	s := &system{}
	s.Config = sim.Config{
		Seed: p.Seed, Load: load, Arrivals: p.Load.Arrivals, Warmup: p.Load.Warmup, Backlog: p.Load.Backlog, RateLimit: w.RateLimit, Pool: poolOf(p),
		Workers: w.Count, Prefetch: w.Prefetch, Concurrency: w.Concurrency, AckBatch: w.AckBatch, AckInterval: w.AckInterval,
		// The broker gives credit back once the queue's nodes have agreed on the ack, as they have on a publish that it confirms.
		RoundTrip: c.Confirm, Publish: c.Confirm, Stalls: c.Stalls,
		Work: work, Slots: w.Service.Slots, Timeout: w.HandlerTimeout, Service: c.commits(), Failing: sim.Same(max(shortest, c.Confirm)),
		Capacity: c.speed(p), Fail: settings.Shares(w.Fail),
		Budget: settings.Budget(&p.Retry, queues.Tiers), Tokens: settings.Tokens(p.Retry.Tokens), Breaker: settings.Breaker(w.Breaker),
		Return: returnModeOf(p.Topology.Strategy), Drain: p.Drain.Timeout, Step: sampling, Bin: storm.BinWidth(queues.ShortestTier()),
	}
	if p.Topology.DeadLetterStrategy == "at-least-once" {
		s.DeadLetter = c.storing() / queueing.DeadLetterPrefetch
	}
	if load == nil { // it ends when the backlog has drained
		s.Drain += p.Load.Duration
	}
	if step := p.Load.Duration / maxSteps; step > sampling && len(p.Faults) == 0 {
		s.Step, s.Bin = step, step
	}
	s.addFaults(p)
	return s, nil
}

// speed returns the servers' limit for the time between stalls, which the simulation adds; 0 is no limit.
func (c *Calibration) speed(p *profile.Profile) float64 {
	return c.ceiling(p.Workers.Count*p.Workers.Concurrency, meanWork(p)) / (1 - c.Stalls.Share())
}

// poolOf returns how many connections the handlers share; 0 if none has to wait for one.
func poolOf(p *profile.Profile) int {
	if !p.NeedsDatabase() || p.Inbox.Strategy == inboxBatch {
		return 0
	}
	return p.Workers.PoolSize * max(1, p.Workers.Processes)
}

const inboxBatch = "batch"

func returnModeOf(strategy string) sim.ReturnMode {
	switch strategy {
	case topology.MessageTTL:
		return sim.BySharedQueue
	case topology.DelayedRetry:
		return sim.ByBroker
	case topology.Requeue:
		return sim.AtOnce
	case topology.Sleep:
		return sim.AfterSleep
	default:
		return sim.ByTier
	}
}

func noReplay(file string, _ time.Duration) (arrival.Shape, error) {
	return nil, fmt.Errorf("%w: the arrivals of %q are in a file; plan with a shape", ErrAsk, file)
}

// addFaults adds the outages that the model has. Offsets of a profile count from the end of the warm-up.
func (s *system) addFaults(p *profile.Profile) {
	for _, f := range p.Faults {
		o := sim.Outage{From: p.Load.Warmup + f.From, For: f.For}
		switch f.Kind {
		case profile.FaultPostgresStop:
		case profile.FaultWorkersFail:
			o.Fail = settings.Shares(f.Fail)
		default:
			s.missing = append(s.missing, "the fault "+f.Kind)
			continue
		}
		s.Outages = append(s.Outages, o)
	}
}

// eventsPerMessage is what a message without a retry costs: its arrival, its handler, and a share of acks.
const eventsPerMessage = 2.2

// events estimates how many events the whole has: each message of an outage without a breaker comes back again and again.
func (s *system) events() float64 {
	n := eventsPerMessage * float64(s.Backlog)
	if s.Load == nil {
		return n
	}
	n += eventsPerMessage * s.Load.Integral(s.Load.Span())
	if s.Breaker != nil {
		return n
	}
	for _, o := range s.Outages {
		n += eventsPerMessage * (s.Load.Integral(o.From+o.For) - s.Load.Integral(o.From)) * math.Min(float64(s.Budget.Attempts), retriesOfAnOutage)
	}
	return n
}

// retriesOfAnOutage is how often a message comes back during an outage, at the usual tiers; an estimate for events alone.
const retriesOfAnOutage = 5
