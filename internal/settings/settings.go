// Package settings converts a profile to the settings of other packages: load shape, retry budget,
// circuit breaker and topology. Runs and simulations both use it, so they interpret a profile in
// the same way. It does no I/O.
package settings

import (
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/loadgen/arrival"
	"spillway/loadgen/random"
	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// ReplayLoader reads the arrival times recorded in a file, and returns them as a load shape that lasts
// for span. The caller supplies it, since this package does no I/O.
type ReplayLoader func(file string, span time.Duration) (arrival.Shape, error)

// Shape returns the load's rate curve: the warm-up, at the initial rate of the first part, followed
// by the parts of load.shape.
func Shape(l *profile.Load, replay ReplayLoader) (arrival.Shape, error) {
	if len(l.Shape) == 0 {
		return arrival.NewFlat(l.Rate, l.Warmup+l.Duration)
	}
	parts := make([]arrival.Shape, 0, len(l.Shape)+1)
	for i, span := range Spans(l) {
		shape, err := shapeOf(l.Shape[i], l.Rate, span, replay)
		if err != nil {
			return nil, err
		}
		parts = append(parts, shape)
	}
	if l.Warmup > 0 {
		warmup, err := arrival.NewFlat(parts[0].Rate(0), l.Warmup)
		if err != nil {
			return nil, err
		}
		parts = append([]arrival.Shape{warmup}, parts...)
	}
	return arrival.NewSequence(parts...)
}

// Spans returns how long each part of the shape lasts.
func Spans(l *profile.Load) []time.Duration {
	total := 0.0
	for _, part := range l.Shape {
		total += part.Share
	}
	spans := make([]time.Duration, len(l.Shape))
	share := 0.0
	start := time.Duration(0)
	for i, part := range l.Shape {
		share += part.Share
		end := time.Duration(float64(l.Duration) * (share / total)) // cumulative, so that the last part ends with the load
		spans[i] = end - start
		start = end
	}
	return spans
}

// shapeOf converts one part of load.shape, whose levels are multiples of rate, to a shape.
func shapeOf(p profile.ShapePart, rate float64, span time.Duration, replay ReplayLoader) (arrival.Shape, error) {
	fractionOfSpan := func(share float64) time.Duration { return time.Duration(float64(span) * share) }
	switch p.Kind {
	case "ramp":
		return arrival.NewRamp(p.From*rate, p.To*rate, span)
	case "steps":
		rates := make([]float64, len(p.Levels))
		for i, level := range p.Levels {
			rates[i] = level * rate
		}
		return arrival.NewSteps(rates, span)
	case "spike":
		return arrival.NewSpike(p.Level*rate, p.Peak*rate, fractionOfSpan(p.At), fractionOfSpan(p.Width), span)
	case "sine":
		return arrival.NewSine(p.Level*rate, p.Amplitude*rate, time.Duration(float64(span)/p.Cycles), span)
	case profile.PartReplay:
		return replay(p.File, span)
	default: // flat; validation rejects other kinds
		return arrival.NewFlat(p.Level*rate, span)
	}
}

// Path returns the exchanges and queues of the user's service.
func Path(p *profile.Profile) topology.Path {
	event := &p.Service.Done.Event
	return topology.Path{
		Exchange: p.Message.Exchange, Work: p.Service.Queue, Retry: p.Service.Retry, Parking: p.Service.Parking,
		Events: topology.Binding{Exchange: event.Exchange, Key: event.RoutingKey}, EachKey: len(p.Message.Versions) > 0,
	}
}

// Topology returns the queue settings. The caller adds the prefix and the broker's version.
func Topology(p *profile.Profile) topology.Settings {
	t := &p.Topology
	shards := 0
	if p.Sharded() {
		shards = p.Order.Shards
	}
	return topology.Settings{
		Strategy: t.Strategy, DelayedRetryType: t.DelayedRetryType, Shards: t.Shards, DeadLetterStrategy: t.DeadLetterStrategy,
		DeliveryLimit: t.DeliveryLimit, DeliveryLimitTo: t.DeliveryLimitTo, ConsumerTimeout: t.ConsumerTimeout, MaxLength: t.MaxLength,
		ReturnVia: t.ReturnVia, ParkVia: t.ParkVia, ParkingRetention: t.ParkingRetention, Tiers: t.Tiers, Jitter: t.Jitter,
		TimeScale: t.TimeScale, Declare: t.Declare, Events: p.RelaysEvents(),
		QueueType: t.QueueType, Subscriber: t.Subscriber, Subscribers: t.Subscribers, LosingCycle: p.Expect.Lost > 0, WorkShards: shards,
		MaxPriority: p.Load.HighestPriority(), WorkQueues: WorkQueues(t),
	}
}

// Budget returns the per-message retry budget for the given tiers.
func Budget(r *profile.Retry, tiers []topology.Tier) retry.Budget {
	b := retry.Budget{Attempts: r.Attempts, UnknownAttempts: r.UnknownAttempts, MaxAge: r.MaxAge}
	for _, t := range tiers {
		tier := retry.Tier{Name: t.Name}
		for _, q := range t.Queues {
			tier.Routes = append(tier.Routes, retry.Route{Key: q.RoutingKey, Delay: q.Delay, Max: q.MaxDelay})
		}
		b.Tiers = append(b.Tiers, tier)
	}
	return b
}

// Tokens returns the settings of the token bucket that limits the retries of all messages together.
func Tokens(t profile.Tokens) retry.TokenSettings {
	return retry.TokenSettings{Ratio: t.Ratio, Floor: t.Floor, Defer: t.Over == profile.OverDefer}
}

// Breaker returns the settings of the circuit breaker, or nil if it is disabled.
func Breaker(b profile.Breaker) *breaker.Settings {
	if !b.Enabled {
		return nil
	}
	return &breaker.Settings{
		FailureRatio: b.FailureRatio, Window: b.Window, MinSamples: b.MinSamples, OpenFor: b.OpenFor, Probes: b.HalfOpenProbes,
	}
}

// Shares returns the fraction of each kind of simulated handler failure.
func Shares(f profile.Fail) service.Shares {
	return service.Shares{Transient: f.Transient, Permanent: f.Permanent, Refused: f.Refused, Dies: f.Dies, Unknown: f.Unknown, Time: f.Time}
}

// SharesDuring returns the failure model during a fault that hits the handlers.
func SharesDuring(f *profile.Fault, w *profile.Workers) service.Shares {
	if f.Kind == profile.FaultWorkersFail {
		return FailuresOf(f)
	}
	shares := Shares(w.Fail)
	shares.Delay = f.CallTime()
	shares.Factor = f.Factor
	shares.Class = f.Class
	shares.Workers = f.Workers
	return shares
}

// FailuresOf is SharesDuring for the fault workers.fail.
func FailuresOf(f *profile.Fault) service.Shares {
	shares := Shares(f.Fail)
	shares.Class = f.Class
	shares.Workers = f.Workers
	return shares
}

// SKUKeys returns the distribution of orders over SKUs.
func SKUKeys(l *profile.Load) (keys random.Keys, err error) {
	if l.SKUDraw.Distribution == "zipf" {
		keys, err = random.ZipfKeys(l.SKUDraw.Exponent, l.SKUs)
	} else {
		keys, err = random.UniformKeys(l.SKUs)
	}
	if err != nil || l.SKUDraw.HotShare == 0 {
		return keys, err
	}
	return keys.WithHot(l.SKUDraw.HotShare)
}

// ServiceTime returns the distribution of a handler's simulated service time.
func ServiceTime(s profile.ServiceTime, seed uint64) (service.Time, error) {
	if s.Distribution == profile.ByPercentiles {
		return service.NewQuantileTime(new(s.Percentiles()), seed), nil
	}
	return service.NewTime(s.Distribution, s.Mean, s.Min, s.Max, s.Sigma, seed)
}
