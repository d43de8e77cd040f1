package experiment

import (
	"context"
	"errors"
	"sync"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/experiment/cleanup"
	"spillway/internal/postgres"
	"spillway/internal/profile"
)

// provision creates the run's namespace, topology and schema. On error, it removes what it created.
func (r *servers) provision(ctx context.Context) error {
	if r.o.Keep == KeepAll && !r.o.Servers.Persistent {
		r.logf("--keep has no effect on servers that stop with the run; to inspect the queues and tables, run `spillway stack up --detach` first")
	}
	r.logf("provision: %s and %s", r.describeQueues(), r.describeSchema())
	if err := r.startWatchdog(); err != nil {
		return err
	}
	var database error
	var making sync.WaitGroup
	making.Go(func() { database = r.createSchema(ctx) })
	queues := r.createQueues(ctx)
	making.Wait()
	undoing, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
	defer cancel()
	switch { // the step that failed has cleaned up after itself
	case queues != nil && database == nil:
		return errors.Join(queues, r.db.Drop(undoing))
	case queues == nil && database != nil:
		return errors.Join(database, r.namespace.Remove(undoing))
	case queues != nil:
		return queues
	}
	if err := r.followPolicies(ctx); err != nil {
		undoing, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout) // a fresh timeout: the broker may have been slow
		defer cancel()
		return errors.Join(err, r.namespace.Remove(undoing), r.db.Drop(undoing))
	}
	return nil
}

// createQueues creates the run's resources on the broker.
func (r *servers) createQueues(ctx context.Context) (err error) {
	if r.namespace, err = r.broker.Provision(ctx, r.o.RunID, r.plan); err != nil {
		return environment("broker: %w", err)
	}
	r.declaredAt = time.Now()
	if err := r.trackCreated(); err != nil {
		undoing, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
		defer cancel()
		return errors.Join(err, r.namespace.Remove(undoing))
	}
	return nil
}

// createSchema creates the run's resources in the database.
func (r *servers) createSchema(ctx context.Context) error {
	inbox := &r.o.Profile.Inbox
	err := r.db.Provision(ctx, postgres.Settings{
		SKUs: r.o.Profile.Load.SKUs, InitialStock: inbox.InitialStock, InboxPartition: partitionOf(&inbox.Retention),
		Intents: r.o.Profile.Effect.Via == profile.ViaIntent,
	})
	if err != nil {
		return environment("database: %w", err)
	}
	if r.o.Profile.Workers.Processes == 0 { // worker processes open their own pools
		r.db.OpenAll(ctx)
	}
	return nil
}

// describeQueues describes where the run will create its queues.
func (r *servers) describeQueues() string {
	scope := "" // the address's default
	if own := r.broker.Planned(r.o.RunID); len(own) > 0 {
		scope = own[0].Scope
	}
	return r.broker.Attach(scope).Location()
}

// readyIn returns a function that polls the number of ready messages in a queue.
func readyIn(namespace admin.Namespace, queue string) func(context.Context) (int, error) {
	return func(ctx context.Context) (int, error) {
		depth, err := namespace.Depth(ctx, queue)
		return depth.Ready, err
	}
}

// readyDepths polls the number of ready messages in every queue. On RabbitMQ it uses passive
// declares, which are exact, whereas the management API's statistics are seconds old.
func (r *servers) readyDepths(ctx context.Context) (map[string]int, error) {
	ready := make(map[string]int, len(r.plan.Queues))
	for _, name := range r.plan.QueueNames() {
		depth, err := r.namespace.Depth(ctx, name)
		if err != nil {
			return nil, err
		}
		ready[name] = depth.Ready
	}
	return ready, nil
}

// startWatchdog starts the watchdog if the run must leave nothing on persistent servers even when
// it is killed. That applies with KeepNone, and to queues added to the virtual host of a running
// service. Call it before creating anything.
func (r *servers) startWatchdog() error {
	amongOthers := r.plan.InUse && r.plan.Extra != nil
	if r.o.Keep != KeepNone && !amongOthers || !r.o.Servers.Persistent {
		return nil
	}
	access := cleanup.Access{Postgres: r.o.Servers.Postgres, Broker: r.o.Servers.Broker}
	var err error
	if r.watchdog, err = cleanup.Start(access); err != nil {
		return environment("%w", err)
	}
	things := atBroker(r.broker.Planned(r.o.RunID))
	if r.inDatabase != (cleanup.Resource{}) {
		things = append(things, r.inDatabase)
	}
	return r.watchdog.Track(things...)
}

// trackCreated registers with the watchdog the resources that the run created in a shared
// namespace.
func (r *servers) trackCreated() error {
	if r.watchdog == nil {
		return nil
	}
	return r.watchdog.Track(atBroker(r.namespace.Created())...)
}

func atBroker(all []admin.Resource) (things []cleanup.Resource) {
	for _, one := range all {
		things = append(things, cleanup.Resource{AtBroker: one})
	}
	return things
}

// stopWatchdog stops the watchdog without letting it remove anything.
func (r *servers) stopWatchdog() {
	if r.watchdog == nil {
		return
	}
	if err := r.watchdog.Stop(); err != nil {
		r.logf("%v", err)
	}
}
