// Package workergroup is the workers of a run: what they need to know (Spec), in this process (NewService) or in processes of their own,
// which are children of this one (Processes).
//
// A child is the same program. It reads what it is to do from its standard input, so that no address or password shows in its
// arguments or its environment, and writes every event of its workers to its standard output; the parent hands them to the
// run's observers, so a run sees the same whichever process its workers live in. Children end with the parent: the kernel ends
// them where it can (Linux), and the end of their input does everywhere.
package workergroup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/workers"
	"spillway/workers/effect"
	"spillway/workers/inbox"
	"spillway/workers/retry"
	"spillway/workers/scale"
)

// WorkerConfig says how the workers of a run work.
type WorkerConfig struct {
	RunID       string
	Version     string // of this build
	Seed        uint64
	MeasureFrom time.Duration // messages due before it are warm-up
	Queue       string
	Shards      []string // in place of Queue; see workers.Config
	Routes      workers.Routes
	Budget      retry.Budget
	Tokens      retry.TokenSettings
	Park        workers.Park
	Topology    profile.Topology
	Workers     profile.Workers
	Inbox       profile.Inbox
	Order       profile.Order  // the zero value does not look at versions
	Effect      profile.Effect // of the handlers; its URL is set
	Traced      bool           // calls of another service say to which trace they belong
	First       int            // number of the first worker; Workers.Count of them follow
}

// ConfigOf returns how the workers of a profile work on a topology. Run, build, seed and effect are the caller's to add.
func ConfigOf(p *profile.Profile, plan *topology.Plan) WorkerConfig {
	c := WorkerConfig{
		MeasureFrom: part.LeadTime + p.Load.Warmup, Queue: plan.Work, Shards: plan.Shards,
		Routes: workers.Routes{RetryExchange: plan.Retry, ParkingExchange: plan.DeadLetter, ParkingKey: plan.ParkingKey},
		Budget: settings.Budget(&p.Retry, plan.Tiers), Tokens: settings.Tokens(p.Retry.Tokens),
		Topology: p.Topology, Workers: p.Workers, Inbox: p.Inbox,
	}
	if p.Topology.ParkVia == "reject" {
		c.Park = workers.ParkByReject
	}
	if p.WatchesOrder() {
		c.Order = p.Order
	}
	return c
}

// Deps are what a service works with in its own process.
type Deps struct {
	Base     *event.Clock
	Driver   broker.Driver
	Pool     *pgxpool.Pool // nil without a database
	Observer event.WorkObserver
	Links    event.LinkObserver
	Breakers event.BreakerObserver
	Reached  func(workers.Point, int64) // nil is nobody
}

// Service is the workers of one process, and what a fault may change of them.
type Service struct {
	*workers.Service
	*workers.Failing
	inbox  inbox.Inbox
	effect effect.Effect // nil for none
}

// Run runs the workers as workers.Service does, and lets go of the inbox after that.
func (s *Service) Run(ctx context.Context) error {
	err := s.Service.Run(ctx)
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if s.effect != nil {
		s.effect.Close()
	}
	return errors.Join(err, inbox.Close(closing, s.inbox))
}

// Command returns the command that deliveries are given to; nil without one.
func (s *Service) Command() *effect.Command {
	command, _ := s.effect.(*effect.Command)
	return command
}

// NewService makes the workers of one process.
func NewService(s *WorkerConfig, in Deps) (*Service, error) {
	w := &s.Workers
	times, err := settings.Service(w.Service, s.Seed)
	if err != nil {
		return nil, fmt.Errorf("service time: %w", err)
	}
	box, err := inbox.New(s.Inbox.Strategy, in.Pool, inbox.BatchOptions{
		Size: s.Inbox.Batch.Size, Linger: s.Inbox.Batch.Linger, Lanes: s.Inbox.Batch.Lanes, Order: inboxOrder(s.Order.Policy),
	})
	if err != nil {
		return nil, err
	}
	out := &Service{Failing: workers.NewFailing(settings.Shares(w.Fail), s.Seed), inbox: box, effect: effectOf(&s.Effect, s.Traced)}
	out.Service = workers.New(workers.Config{
		Base: in.Base, Driver: in.Driver, Version: s.Version, MeasureFrom: s.MeasureFrom, Seed: s.Seed, Run: s.RunID, Queue: s.Queue, Shards: s.Shards,
		Workers: w.Count, MaxWorkers: w.Scale.Max, First: s.First, Prefetch: w.Prefetch, Concurrency: w.Concurrency, AckBatch: w.AckBatch, AckInterval: w.AckInterval,
		Ack: ackOf(w.Ack), HandlerTimeout: w.HandlerTimeout, RetryPublishTimeout: w.RetryPublishTimeout, RateLimit: w.RateLimit,
		Breaker: settings.Breaker(w.Breaker), Limit: limitOf(w), Inbox: box, Effect: out.effect, ServiceTime: times, Slots: w.Service.Slots, Failing: out.Failing, Budget: &s.Budget, Tokens: s.Tokens,
		Park: s.Park, DeliveryLimit: deliveryLimit(&s.Topology),
		RetryBy: againBy(&s.Topology), Sleep: s.Topology.Strategy == profile.StrategySleep, Expire: s.Topology.Strategy == profile.StrategyMessageTTL,
		InPlace: s.Order.Policy == profile.OrderSharded, WaitLimits: workers.WaitLimits{Wait: s.Order.Wait, Ahead: int64(s.Order.Waiters)},
		Routes: s.Routes, AtPoint: in.Reached, Observer: in.Observer, Links: in.Links, Breakers: in.Breakers,
	})
	return out, nil
}

// deliveryLimit returns that of the work queue, where it leads to the parking lot; 0 for none. That of a queue which others have declared is not
// known.
func deliveryLimit(t *profile.Topology) int {
	if t.DeliveryLimitTo == "retry" || t.Declare == "none" {
		return 0
	}
	return max(t.DeliveryLimit, 0)
}

// inboxOrder returns what the inbox makes of versions under a policy. In a shard nothing is overtaken but by a fault of the order in which it
// was filled, and then the state still does not go back.
func inboxOrder(policy string) inbox.Order {
	switch policy {
	case profile.OrderNone:
		return inbox.AsTheyCome
	case profile.OrderIgnoreStale, profile.OrderSharded:
		return inbox.NewestOnly
	case profile.OrderWaitForGap:
		return inbox.Gapless
	default:
		return inbox.Unwatched
	}
}

// effectOf returns what handlers do outside the database; nil for nothing.
func effectOf(e *profile.Effect, traced bool) effect.Effect {
	switch e.Kind {
	case profile.EffectHTTP:
		calls := effect.NewHTTP(e.URL, e.Key)
		if e.KeyFormat == profile.KeyBare {
			calls.BareKey()
		}
		if e.Conflict == profile.ConflictRefused {
			calls.RefusedByConflict()
		}
		if traced {
			calls.Trace()
		}
		return calls
	case profile.EffectCommand:
		return effect.NewCommand(e.Command)
	default:
		return nil
	}
}

// ackOf returns the point of the ack by its name in profiles.
func ackOf(name string) workers.Ack {
	switch name {
	case profile.AckBeforeCommit:
		return workers.AckBeforeCommit
	case profile.AckOnDelivery:
		return workers.AckOnDelivery
	case profile.AckAuto:
		return workers.AckAuto
	default:
		return workers.AckAfterCommit
	}
}

// againBy returns how a message comes back under the profile's strategy.
func againBy(t *profile.Topology) workers.RetryBy {
	switch {
	case t.Copies():
		return workers.RetryByCopy
	case t.ReturnBy == profile.ReturnByNack:
		return workers.RetryByNack
	default:
		return workers.RetryByReject
	}
}

// limitOf returns the adaptive limit's settings; its most is as many handlers as there can be.
func limitOf(w *profile.Workers) *scale.LimitSettings {
	if !w.Adaptive.Enabled {
		return nil
	}
	return &scale.LimitSettings{Target: w.Adaptive.Target, Min: w.Adaptive.Min, Max: max(w.Count, w.Scale.Max) * w.Concurrency}
}

// split deals the workers of a spec out to n processes, as evenly as it goes.
func (s *WorkerConfig) split(n int) []WorkerConfig {
	out := make([]WorkerConfig, n)
	first := s.First
	for i := range out {
		out[i] = *s
		out[i].Workers.Count = s.Workers.Count/n + min(1, max(0, s.Workers.Count%n-i))
		out[i].Workers.RateLimit = s.Workers.RateLimit * float64(out[i].Workers.Count) / float64(s.Workers.Count)
		out[i].Tokens.Floor = s.Tokens.Floor * float64(out[i].Workers.Count) / float64(s.Workers.Count)
		out[i].First = first
		first += out[i].Workers.Count
	}
	return out
}
