// Package workergroup runs the workers of a run, as configured by WorkerConfig, either in this
// process (Service) or in child processes (Processes).
//
// A child is the same binary. It reads its task from standard input, so that no address or password
// appears in its arguments or environment, and writes its workers' events to standard output. The
// parent passes them to the run's observers, so a run sees the same events wherever its workers
// are. Children exit with the parent: on Linux the kernel kills them, and on every system they exit
// on EOF of their input.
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
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/workers"
	"spillway/workers/effect"
	"spillway/workers/inbox"
	"spillway/workers/retry"
	"spillway/workers/scale"
)

// WorkerConfig configures the workers of a run.
type WorkerConfig struct {
	RunID       string
	Version     string // spillway's version
	Seed        uint64
	MeasureFrom time.Duration // messages due before this time are warm-up
	Queue       string
	Shards      []string           // shard queues, consumed instead of Queue; see workers.Config
	Bulkheads   []workers.Bulkhead // Workers.Count is then their total
	ReturnKeys  map[string]string
	Routes      workers.Routes
	Budget      retry.Budget
	Tokens      retry.TokenSettings
	Park        workers.Park
	Topology    profile.Topology
	Load        profile.Load // for its classes
	Workers     profile.Workers
	Inbox       profile.Inbox
	Order       profile.Order  // the zero value ignores versions
	Effect      profile.Effect // with its URL resolved
	Traced      bool           // HTTP calls carry the trace context
	First       int            // index of this process's first worker among all workers of the run
}

// ConfigOf returns the worker configuration for a profile and a plan. The caller sets RunID,
// Version, Seed and Effect.
func ConfigOf(p *profile.Profile, plan *topology.Plan) WorkerConfig {
	c := WorkerConfig{
		MeasureFrom: lifecycle.LeadTime + p.Load.Warmup, Queue: plan.Work, Shards: plan.Shards,
		Routes: workers.Routes{RetryExchange: plan.Retry, ParkingExchange: plan.DeadLetter, ParkingKey: plan.ParkingKey},
		Budget: settings.Budget(&p.Retry, plan.Tiers), Tokens: settings.Tokens(p.Retry.Tokens),
		Topology: p.Topology, Load: p.Load, Workers: p.Workers, Inbox: p.Inbox,
	}
	if p.Topology.ParkVia == "reject" {
		c.Park = workers.ParkByReject
	}
	if p.ChecksOrder() {
		c.Order = p.Order
	}
	c.addBulkheads(p, plan)
	return c
}

// Deps are the dependencies of the workers within one process.
type Deps struct {
	Base        *event.Clock
	Driver      broker.Driver
	Pool        *pgxpool.Pool // nil without a database
	Observer    event.WorkObserver
	Links       event.LinkObserver
	Breakers    event.BreakerObserver
	AtKillPoint func(workers.Point, int64) // called with a delivery's sequence number at each point where a fault may kill the process; may be nil
}

// Service is the workers of one process, with the model that simulates their failures.
type Service struct {
	*workers.Pool
	*workers.Failing
	inbox  inbox.Inbox
	effect effect.Effect // nil without an external effect
}

// Run runs the workers like workers.Pool.Run, and then closes the effect and the inbox.
func (s *Service) Run(ctx context.Context) error {
	err := s.Pool.Run(ctx)
	closeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if s.effect != nil {
		s.effect.Close()
	}
	return errors.Join(err, inbox.Close(closeCtx, s.inbox))
}

// Status returns the counters of the workers. Its Pool has only the waits for a worker's own connections.
func (s *Service) Status() Status {
	status := Status{Hits: s.Hits(), Limit: s.Concurrency()}
	status.Pool.Waits, status.Pool.Wait = s.ConnectionWaits()
	return status
}

// Command returns the effect command, or nil if there is none.
func (s *Service) Command() *effect.Command {
	command, _ := s.effect.(*effect.Command)
	return command
}

// NewService creates the workers of one process.
func NewService(cfg *WorkerConfig, deps Deps) (*Service, error) {
	w := &cfg.Workers
	times, err := settings.ServiceTime(w.Service, cfg.Seed)
	if err != nil {
		return nil, fmt.Errorf("service time: %w", err)
	}
	classes, err := classesOf(cfg)
	if err != nil {
		return nil, err
	}
	box, err := inbox.New(cfg.Inbox.Strategy, deps.Pool, inbox.BatchOptions{
		Size: cfg.Inbox.Batch.Size, Linger: cfg.Inbox.Batch.Linger, Lanes: cfg.Inbox.Batch.Lanes, Order: inboxOrder(cfg.Order.Policy),
	})
	if err != nil {
		return nil, err
	}
	out := &Service{Failing: workers.NewFailing(settings.Shares(w.Fail), cfg.Seed), inbox: box, effect: effectOf(&cfg.Effect, cfg.Traced)}
	out.Pool = workers.New(workers.Config{
		Base: deps.Base, Driver: deps.Driver, Version: cfg.Version, MeasureFrom: cfg.MeasureFrom, Seed: cfg.Seed, Run: cfg.RunID, Queue: cfg.Queue, Shards: cfg.Shards,
		Workers: w.Count, MaxWorkers: w.Scale.Max, First: cfg.First, Prefetch: w.Prefetch, Concurrency: w.Concurrency, AckBatch: w.AckBatch, AckInterval: w.AckInterval,
		Ack: ackOf(w.Ack), HandlerTimeout: w.HandlerTimeout, RetryPublishTimeout: w.RetryPublishTimeout, RateLimit: w.RateLimit,
		Breaker: settings.Breaker(w.Breaker), Limit: concurrencyLimitOf(w), Inbox: box, Effect: out.effect, ServiceTime: times, Slots: w.Service.Slots, Failing: out.Failing, Budget: &cfg.Budget, Tokens: cfg.Tokens,
		Classes: classes, ClassOf: settings.ClassOf(&cfg.Load, cfg.Seed), Park: cfg.Park, DeliveryLimit: deliveryLimit(&cfg.Topology),
		RetryBy: retryByOf(&cfg.Topology), Sleep: cfg.Topology.Strategy == profile.StrategySleep, Expire: cfg.Topology.Strategy == profile.StrategyMessageTTL,
		InPlace: cfg.Order.Policy == profile.OrderSharded, WaitLimits: workers.WaitLimits{Wait: cfg.Order.Wait, Ahead: int64(cfg.Order.Waiters)},
		Quota: w.Service.Quota, InTransaction: w.Service.InTransaction, DatabaseShare: w.Service.DatabaseShare(), Connections: w.Connections,
		Batch:     workers.Batch{Size: w.Batch.Size, Linger: w.Batch.Linger, PerMessage: w.Batch.PerMessage, Isolate: w.Batch.OnFailure == profile.FailEach},
		Poll:      workers.Poll{Enabled: w.Polls(), MaxInterval: w.Poll.MaxInterval},
		Bulkheads: cfg.Bulkheads, ReturnKeys: cfg.ReturnKeys,
		Routes: cfg.Routes, AtPoint: deps.AtKillPoint, Observer: deps.Observer, Links: deps.Links, Breakers: deps.Breakers,
	})
	return out, nil
}

func classesOf(cfg *WorkerConfig) (classes []workers.Class, err error) {
	for _, c := range cfg.Load.Classes {
		w := cfg.Workers.ForClass(c)
		times, err := settings.ServiceTime(w.Service, cfg.Seed)
		if err != nil {
			return nil, fmt.Errorf("service time of class %s: %w", c.Name, err)
		}
		classes = append(classes, workers.Class{
			Name: c.Name, ServiceTime: times, DatabaseShare: w.Service.DatabaseShare(), Fail: settings.Shares(w.Fail), RateLimit: c.RateLimit,
		})
	}
	return classes, nil
}

// deliveryLimit returns the work queue's delivery limit if exceeding it parks a message, and 0
// otherwise. The limit of a predeclared queue is unknown.
func deliveryLimit(t *profile.Topology) int {
	if t.DeliveryLimitTo == "retry" || t.Declare == "none" {
		return 0
	}
	return max(t.DeliveryLimit, 0)
}

// inboxOrder returns how the inbox treats event versions under an order policy. Sharding keeps
// events in order unless they were published out of order; for that case, it too ignores stale
// versions.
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

// effectOf returns the handlers' effect outside the database, or nil if there is none.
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

// ackOf converts the profile's name of an ack mode.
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

// retryByOf returns how a message is retried under the profile's strategy.
func retryByOf(t *profile.Topology) workers.RetryBy {
	switch {
	case t.RetriesByCopy():
		return workers.RetryByCopy
	case t.ReturnBy == profile.ReturnByNack:
		return workers.RetryByNack
	default:
		return workers.RetryByReject
	}
}

// concurrencyLimitOf returns the settings of the adaptive concurrency limit, or nil if it is disabled.
func concurrencyLimitOf(w *profile.Workers) *scale.LimitSettings {
	if !w.Adaptive.Enabled {
		return nil
	}
	return &scale.LimitSettings{Target: w.Adaptive.Target, Min: w.Adaptive.Min}
}

// split distributes the workers over n processes as evenly as possible. The rate limit is divided in proportion.
func (c *WorkerConfig) split(n int) []WorkerConfig {
	out := make([]WorkerConfig, n)
	first := c.First
	for i := range out {
		out[i] = *c
		out[i].Workers.Count = c.Workers.Count / n
		if i < c.Workers.Count%n {
			out[i].Workers.Count++
		}
		out[i].Workers.RateLimit = c.Workers.RateLimit * float64(out[i].Workers.Count) / float64(c.Workers.Count)
		out[i].Bulkheads = bulkheadsOf(c.Bulkheads, i, n)
		out[i].First = first
		first += out[i].Workers.Count
	}
	return out
}
