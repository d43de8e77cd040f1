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

// provision creates the run's namespace (its own area of the broker, such as a virtual host),
// queues and schema. On error, it removes what it created.
func (srv *servers) provision(ctx context.Context) error {
	if srv.opts.Keep == KeepAll && !srv.opts.Servers.Persistent {
		srv.logf("--keep has no effect on servers that stop with the run; to inspect the queues and tables, run `spillway stack up --detach` first")
	}
	srv.logf("provision: %s and %s", srv.describeQueues(), srv.describeSchema())
	if err := srv.startWatchdog(); err != nil {
		return err
	}
	var schemaErr error
	var creating sync.WaitGroup
	creating.Go(func() { schemaErr = srv.createSchema(ctx) })
	queuesErr := srv.createQueues(ctx)
	creating.Wait()
	cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
	defer cancel()
	switch { // the step that failed has cleaned up after itself
	case queuesErr != nil && schemaErr == nil:
		return errors.Join(queuesErr, srv.db.Drop(cleanupCtx))
	case queuesErr == nil && schemaErr != nil:
		return errors.Join(schemaErr, srv.namespace.Remove(cleanupCtx))
	case queuesErr != nil:
		return queuesErr
	}
	if err := srv.replanFromPolicies(ctx); err != nil {
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout) // a fresh timeout: the broker may have been slow
		defer cancel()
		return errors.Join(err, srv.namespace.Remove(cleanupCtx), srv.db.Drop(cleanupCtx))
	}
	return nil
}

// createQueues creates the run's resources on the broker.
func (srv *servers) createQueues(ctx context.Context) (err error) {
	if srv.namespace, err = srv.broker.Provision(ctx, srv.opts.RunID, srv.plan); err != nil {
		return environmentErrorf("broker: %w", err)
	}
	srv.declaredAt = time.Now()
	if err := srv.trackCreated(); err != nil {
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
		defer cancel()
		return errors.Join(err, srv.namespace.Remove(cleanupCtx))
	}
	return nil
}

// createSchema creates the run's resources in the database.
func (srv *servers) createSchema(ctx context.Context) error {
	inbox := &srv.opts.Profile.Inbox
	err := srv.db.Provision(ctx, postgres.Settings{
		SKUs: srv.opts.Profile.Load.SKUs, InitialStock: inbox.InitialStock, InboxPartition: partitionSpan(&inbox.Retention),
		Intents: srv.opts.Profile.Effect.Via == profile.ViaIntent,
	})
	if err != nil {
		return environmentErrorf("database: %w", err)
	}
	if srv.opts.Profile.Workers.Processes == 0 { // worker processes open their own pools
		srv.db.OpenAll(ctx)
	}
	return nil
}

// describeQueues describes where the run will create its queues.
func (srv *servers) describeQueues() string {
	scope := "" // "" selects the scope in the broker's address
	if planned := srv.broker.Planned(srv.opts.RunID); len(planned) > 0 {
		scope = planned[0].Scope
	}
	return srv.broker.Attach(scope).Location()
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
func (srv *servers) readyDepths(ctx context.Context) (map[string]int, error) {
	ready := make(map[string]int, len(srv.plan.Queues))
	for _, name := range srv.plan.QueueNames() {
		depth, err := srv.namespace.Depth(ctx, name)
		if err != nil {
			return nil, err
		}
		ready[name] = depth.Ready
	}
	return ready, nil
}

// startWatchdog starts the watchdog (see package cleanup) if the run must leave nothing on
// persistent servers even when it is killed. That applies with KeepNone, and to queues added to the
// virtual host of a running service. Call it before creating anything.
func (srv *servers) startWatchdog() error {
	addsToSharedVhost := srv.plan.InUse && srv.plan.Extra != nil
	if srv.opts.Keep != KeepNone && !addsToSharedVhost || !srv.opts.Servers.Persistent {
		return nil
	}
	access := cleanup.Access{Postgres: srv.opts.Servers.Postgres, Broker: srv.opts.Servers.Broker}
	var err error
	if srv.watchdog, err = cleanup.Start(access); err != nil {
		return environmentErrorf("%w", err)
	}
	resources := brokerResources(srv.broker.Planned(srv.opts.RunID))
	if srv.databaseResource != (cleanup.Resource{}) {
		resources = append(resources, srv.databaseResource)
	}
	return srv.watchdog.Track(resources...)
}

// trackCreated registers with the watchdog the resources that the run created in a shared
// namespace.
func (srv *servers) trackCreated() error {
	if srv.watchdog == nil {
		return nil
	}
	return srv.watchdog.Track(brokerResources(srv.namespace.Created())...)
}

func brokerResources(all []admin.Resource) (resources []cleanup.Resource) {
	for _, resource := range all {
		resources = append(resources, cleanup.Resource{AtBroker: resource})
	}
	return resources
}

// stopWatchdog stops the watchdog without letting it remove anything.
func (srv *servers) stopWatchdog() {
	if srv.watchdog == nil {
		return
	}
	if err := srv.watchdog.Stop(); err != nil {
		srv.logf("%v", err)
	}
}
