package run

import (
	"context"
	"errors"
	"sync"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/cleanup"
	"spillway/workers/inbox"
)

// provision creates the run's namespace (its own area of the broker, such as a virtual host),
// queues and schema. On error, it removes what it created.
func (srv *servers) provision(ctx context.Context) error {
	if srv.opts.Keep == KeepAll && !srv.opts.Servers.Persistent {
		srv.Logf("--keep has no effect on servers that stop with the run; to inspect the queues and tables, run `spillway stack up --detach` first")
	}
	srv.Stepf("provision: %s and %s", srv.describeQueues(), srv.describeSchema())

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
		return errors.Join(queuesErr, srv.DB.Drop(cleanupCtx))
	case queuesErr == nil && schemaErr != nil:
		return errors.Join(schemaErr, srv.Namespace.Remove(cleanupCtx))
	default:
		return queuesErr
	}
}

// createQueues creates the run's resources on the broker.
func (srv *servers) createQueues(ctx context.Context) (err error) {
	if srv.Namespace, err = srv.Broker.Provision(ctx, srv.RunID, srv.Plan); err != nil {
		return sut.Errorf("broker: %w", err)
	}
	srv.DeclaredAt = time.Now()
	if err := srv.trackCreated(); err != nil {
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
		defer cancel()
		return errors.Join(err, srv.Namespace.Remove(cleanupCtx))
	}
	return nil
}

// createSchema creates the run's resources in the database.
func (srv *servers) createSchema(ctx context.Context) error {
	inbox := &srv.Profile.Inbox
	err := srv.DB.Provision(ctx, postgres.Settings{
		SKUs: srv.Profile.Load.SKUs, InitialStock: inbox.InitialStock, InboxPartition: partitionSpan(&inbox.Retention),
		Intents: srv.Profile.Effect.Via == profile.ViaIntent,
	})
	if err != nil {
		return sut.Errorf("database: %w", err)
	}

	if srv.Profile.Workers.Processes == 0 { // worker processes open their own pools
		srv.DB.OpenAll(ctx)
	}
	return nil
}

// describeQueues describes where the run will create its queues.
func (srv *servers) describeQueues() string {
	scope := "" // "" selects the scope in the broker's address
	if planned := srv.Broker.Planned(srv.RunID); len(planned) > 0 {
		scope = planned[0].Scope
	}
	return srv.Broker.Attach(scope).Location()
}

// startWatchdog starts the watchdog (see package cleanup) if the servers outlive the run. Call it
// before creating anything.
func (srv *servers) startWatchdog() error {
	if !srv.opts.Servers.Persistent {
		return nil
	}

	access := cleanup.Access{Postgres: srv.PostgresURI, Broker: srv.opts.Servers.Broker}
	var err error
	if srv.watchdog, err = cleanup.Start(access); err != nil {
		return sut.Errorf("%w", err)
	}

	resources := brokerResources(srv.Broker.Planned(srv.RunID))
	if srv.databaseResource != (cleanup.Resource{}) {
		resources = append(resources, srv.databaseResource)
	}
	return errors.Join(srv.watchdog.SetNotice(srv.abortNotice()), srv.watchdog.Track(resources...))
}

// trackCreated registers with the watchdog the resources that the run created in a shared
// namespace.
func (srv *servers) trackCreated() error {
	if srv.watchdog == nil {
		return nil
	}
	return srv.watchdog.Track(brokerResources(srv.Namespace.Created())...)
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
		srv.Logf("%v", err)
	}
	srv.watchdog = nil
}

// partitionSpan returns the time span of an inbox partition, or 0 if the inbox is not partitioned.
func partitionSpan(r *profile.Retention) time.Duration {
	if r.Policy == inbox.RetainPartitions {
		return r.Every
	}
	return 0
}
