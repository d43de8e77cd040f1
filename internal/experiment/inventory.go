package experiment

import (
	"context"
	"net/url"
	"os/exec"
	"sync/atomic"
	"time"

	"spillway/internal/experiment/inventory"
	"spillway/internal/experiment/part"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/loadgen/outbox"
	"spillway/loadgen/random"
	"spillway/workers/effect"
	"spillway/workers/inbox"
)

// partitionSpan returns the time span of an inbox partition, or 0 if the inbox is not partitioned.
func partitionSpan(r *profile.Retention) time.Duration {
	if r.Policy == inbox.RetainPartitions {
		return r.Every
	}
	return 0
}

// addInventory adds the optional parts of the inventory service, which is the application that the
// built-in workers implement.
func (r *run) addInventory() error {
	p := r.opts.Profile
	if !p.Topology.RetriesByCopy() {
		r.parts = append(r.parts, &inventory.DeliveryCounts{})
	}
	if p.ChecksOrder() {
		r.parts = append(r.parts, inventory.NewOrder(p, r.db.OrderBreaches))
	}
	if r.plan.Subscriber != "" {
		r.parts = append(r.parts, inventory.NewSubscriber(inventory.SubscriberConfig{
			Run: r.opts.RunID, Driver: r.namespace.Driver(0), Queue: r.plan.Subscriber, DrainTimeout: p.Drain.Timeout, ConnChanged: r.monitor.ConnChanged, Now: r.clock.Now,
			ServerDied: r.serverExits.anyExited, Depth: readyIn(r.namespace, r.plan.Subscriber),
		}))
	}
	if err := r.addEventRelay(); err != nil {
		return err
	}
	if err := r.addExternalCalls(); err != nil {
		return err
	}
	if err := r.addRetention(); err != nil {
		return err
	}
	return r.addDatabaseStats()
}

// connectToSchema opens a separate connection pool for a part.
func (r *run) connectToSchema(conns int, name string) (*postgres.DB, error) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	db, err := postgres.Open(ctx, r.databaseConfig(r.db.Schema(), conns, name))
	if err != nil {
		return nil, environmentErrorf("database: %w", err)
	}
	return db, nil
}

// eventsKillSalt is mixed into the seed, so that the event relays are killed independently of the
// relays that publish the orders.
const eventsKillSalt = 0x65766b6c

// addEventRelay adds the outbox relay that publishes an event for each refused order, if the
// profile enables it.
func (r *run) addEventRelay() error {
	p := r.opts.Profile
	if !p.RelaysEvents() {
		return nil
	}
	db, err := r.connectToSchema(inventory.EventConnections(p), part.EventsName)
	if err != nil {
		return err
	}
	var step atomic.Uint64 // shared by all relays
	relay := inventory.NewEventRelay(inventory.EventsConfig{
		Profile: p, Run: r.opts.RunID, DB: db, Driver: r.namespace.Driver(0), Exchange: r.plan.Events, Base: r.clock,
		MeasureFrom: part.LeadTime + p.Load.Warmup, Links: r.monitor.Links(),
		Kill: func(outbox.Point) bool {
			return random.Chance(r.id.Seed^eventsKillSalt, step.Add(1)) < p.Inbox.Events.KillShare
		},
		ServerDied:     r.serverExits.anyExited,
		OnDrainTimeout: func() { r.logf("drain: some refusal events were not published within %v", p.Drain.Timeout) },
	})
	r.parts = append(r.parts, relay)
	return nil
}

// checkEffect checks that the effect's command exists, or that its host is allowed.
func (srv *servers) checkEffect() error {
	e := &srv.opts.Profile.Effect
	switch {
	case e.Kind == profile.EffectCommand:
		if _, err := exec.LookPath(e.Command[0]); err != nil {
			return environmentErrorf("effect.command: %w; specify a program that this user can execute", err)
		}
	case e.URL != "":
		u, err := url.Parse(e.URL)
		if err != nil {
			return environmentErrorf("effect.url: %w", err)
		}
		return CheckHosts([]string{u.Hostname()}, srv.opts.AllowHosts)
	}
	return nil
}

// addExternalCalls adds the part for effects outside the database, if the profile has any.
func (r *run) addExternalCalls() error {
	if r.opts.Profile.Effect.Kind == profile.EffectNone {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	calls, err := inventory.NewExternalCalls(ctx, inventory.CallsConfig{
		Run:        r.opts.RunID,
		Profile:    r.opts.Profile,
		Postgres:   func(conns int) postgres.Config { return r.databaseConfig(r.db.Schema(), conns, "spillway-intents") },
		Command:    func() *effect.Command { return r.workers.Command() }, // the workers are created later
		ServerDied: r.serverExits.anyExited,
		OnDrainTimeout: func() {
			r.Drained = false
			r.logf("drain: some external effects did not complete within %v", r.opts.Profile.Drain.Timeout)
		},
	})
	if err != nil {
		return environmentErrorf("%w", err)
	}
	r.calls, r.parts = calls, append(r.parts, calls)
	return nil
}

// addDatabaseStats adds the part that exports database statistics, in a run with a database and
// observers.
func (r *run) addDatabaseStats() error {
	if !r.opts.Profile.NeedsDatabase() || r.opts.Unobserved {
		return nil
	}
	db, err := r.connectToSchema(1, "spillway-figures")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	stats, err := inventory.NewDatabaseStats(ctx, db, r.monitor.Metrics)
	r.parts = append(r.parts, stats) // also on error, so that the pool is closed
	if err != nil {
		return environmentErrorf("database: %w", err)
	}
	return nil
}

// addRetention adds the part that purges the inbox, unless the policy retains everything.
func (r *run) addRetention() error {
	cfg := &r.opts.Profile.Inbox.Retention
	if cfg.Policy == inbox.RetainAll {
		return nil
	}
	db, err := r.connectToSchema(1, "spillway-retention")
	if err != nil {
		return err
	}
	r.parts = append(r.parts, inventory.NewRetention(db, cfg, r.monitor.Metrics.AddDeletedClaims))
	return nil
}
