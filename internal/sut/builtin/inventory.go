package builtin

import (
	"context"
	"net/url"
	"os/exec"
	"sync/atomic"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/monitor"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/builtin/workload"
	"spillway/loadgen/outbox"
	"spillway/loadgen/random"
	"spillway/workers/effect"
	"spillway/workers/inbox"
)

// addInventory adds the optional parts of the inventory service, which is the application that the
// built-in workers implement.
func (s *System) addInventory() error {
	p := s.Profile
	if !p.Topology.RetriesByCopy() {
		s.add(&workload.DeliveryCounts{})
	}
	if p.ChecksOrder() {
		s.add(workload.NewOrder(p, s.DB.OrderBreaches))
	}
	s.addSubscribers()
	if err := s.addEventRelay(); err != nil {
		return err
	}
	if err := s.addExternalCalls(); err != nil {
		return err
	}
	if err := s.addRetention(); err != nil {
		return err
	}
	return s.addDatabaseStats()
}

// addSubscribers adds the consumers of topology.subscriber or topology.subscribers.
func (s *System) addSubscribers() {
	consumers := workload.Consumers{
		Run: s.RunID, Driver: s.Namespace.Driver(0), DrainTimeout: s.Profile.Drain.Timeout, ServerDied: s.wiring.ServerDied,
		ConnChanged: s.wiring.Monitor.ConnChanged, Clock: s.wiring.Clock,
	}
	if queue := s.Plan.Subscriber; queue != "" {
		s.add(workload.NewSubscriber(workload.SubscriberConfig{Consumers: consumers, Queue: queue, Depth: sut.ReadyIn(s.Namespace, queue)}))
	}
	if len(s.Plan.Subscribers) > 0 {
		s.add(workload.NewFanOut(workload.FanOutConfig{
			Consumers: consumers, Queues: s.Plan.Subscribers, Namespace: s.Namespace, MeasureFrom: lifecycle.LeadTime + s.Profile.Load.Warmup,
		}))
	}
}

// connectToSchema opens a separate connection pool for a part.
func (s *System) connectToSchema(conns int, name string) (*postgres.DB, error) {
	ctx, cancel := context.WithTimeout(context.Background(), sut.StepTimeout)
	defer cancel()
	db, err := postgres.Open(ctx, s.DatabaseConfig(s.DB.Schema(), conns, name))
	if err != nil {
		return nil, sut.Errorf("database: %w", err)
	}
	return db, nil
}

// eventsKillSalt is mixed into the seed, so that the event relays are killed independently of the
// relays that publish the orders.
const eventsKillSalt = 0x65766b6c

// addEventRelay adds the outbox relay that publishes an event for each refused order, if the
// profile enables it.
func (s *System) addEventRelay() error {
	p := s.Profile
	if !p.RelaysEvents() {
		return nil
	}
	db, err := s.connectToSchema(workload.EventConnections(p), lifecycle.EventsName)
	if err != nil {
		return err
	}
	var step atomic.Uint64 // shared by all relays
	relay := workload.NewEventRelay(workload.EventsConfig{
		Profile: p, Run: s.RunID, DB: db, Driver: s.Namespace.Driver(0), Exchange: s.Plan.Events, Base: s.wiring.Clock,
		MeasureFrom: lifecycle.LeadTime + p.Load.Warmup, Links: s.wiring.Monitor.Links(),
		Kill: func(outbox.Point) bool {
			return random.Chance(s.wiring.Seed^eventsKillSalt, step.Add(1)) < p.Inbox.Events.KillShare
		},
		ServerDied:     s.wiring.ServerDied,
		OnDrainTimeout: func() { s.Logf("drain: some refusal events were not published within %v", p.Drain.Timeout) },
	})
	s.events = relay
	s.add(relay)
	return nil
}

// checkEffect checks that the effect's command exists, or that its host is allowed.
func (s *System) checkEffect() error {
	e := &s.Profile.Effect
	switch {
	case e.Kind == profile.EffectCommand:
		if _, err := exec.LookPath(e.Command[0]); err != nil {
			return sut.Errorf("effect.command: %w; specify a program that this user can execute", err)
		}
	case e.URL != "":
		u, err := url.Parse(e.URL)
		if err != nil {
			return sut.Errorf("effect.url: %w", err)
		}
		return sut.CheckHosts([]string{u.Hostname()}, s.AllowHosts)
	}
	return nil
}

// addExternalCalls adds the part for effects outside the database, if the profile has any.
func (s *System) addExternalCalls() error {
	if s.Profile.Effect.Kind == profile.EffectNone {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), sut.StepTimeout)
	defer cancel()
	calls, err := workload.NewExternalCalls(ctx, workload.CallsConfig{
		Run:        s.RunID,
		Profile:    s.Profile,
		Postgres:   func(conns int) postgres.Config { return s.DatabaseConfig(s.DB.Schema(), conns, "spillway-intents") },
		Command:    func() *effect.Command { return s.workers.Command() }, // the workers are created later
		ServerDied: s.wiring.ServerDied,
		OnDrainTimeout: func() {
			s.wiring.Facts.Drained = false
			s.Logf("drain: some external effects did not complete within %v", s.Profile.Drain.Timeout)
		},
	})
	if err != nil {
		return sut.Errorf("%w", err)
	}
	s.simulatedURL = calls.SimulatedURL()
	s.performedEffects = calls.PerformedEffects()
	s.add(calls)
	return nil
}

// addDatabaseStats adds the part that exports database statistics, in a run with a database and
// observers.
func (s *System) addDatabaseStats() error {
	if !s.Profile.NeedsDatabase() || s.Unobserved {
		return nil
	}
	db, err := s.connectToSchema(1, "spillway-figures")
	if err != nil {
		return err
	}
	stats, err := s.wiring.Monitor.NewDatabaseStats(db)
	s.add(statsWithPool{stats, db}) // also on error, so that the pool is closed
	if err != nil {
		return sut.Errorf("database: %w", err)
	}
	return nil
}

// statsWithPool closes the pool that only the statistics use.
type statsWithPool struct {
	*monitor.DatabaseStats
	db *postgres.DB
}

// Close implements lifecycle.Part.
func (s statsWithPool) Close() { s.db.Close() }

// addRetention adds the part that purges the inbox, unless the policy retains everything.
func (s *System) addRetention() error {
	cfg := &s.Profile.Inbox.Retention
	if cfg.Policy == inbox.RetainAll {
		return nil
	}
	db, err := s.connectToSchema(1, "spillway-retention")
	if err != nil {
		return err
	}
	s.add(workload.NewRetention(db, cfg, s.wiring.Monitor.Metrics.AddDeletedClaims))
	return nil
}
