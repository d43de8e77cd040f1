package run

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"spillway/internal/fault"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/cleanup"
)

// servers owns a run's connections to the broker and the database, and the resources that it
// created there.
type servers struct {
	sut.Env
	opts *Options

	databaseResource cleanup.Resource  // the run's own schema or database; zero if it has neither
	watchdog         *cleanup.Watchdog // nil while the run has nothing on persistent servers
	serverExits      serverExits
	logEnds          map[string]string // end positions of the server logs at the start of the run
}

// serversOf returns the servers of a run, not yet connected.
func serversOf(o *Options) servers { return servers{Env: envOf(o), opts: o} }

// envOf returns the settings of a sut.Env.
func envOf(o *Options) sut.Env {
	address := o.Servers.Broker
	address.Dedicated = address.Dedicated && o.Profile.Service.Configured() // only a service needs fixed names
	return sut.Env{
		Profile: o.Profile, RunID: o.RunID, Version: o.Version, Files: o.Files, AllowHosts: o.AllowHosts, Unobserved: o.Unobserved, Log: o.Log,
		BrokerAddress: address, PostgresURI: o.Servers.Postgres, Temporary: !o.Servers.Persistent, WritePairing: o.Pairing, Reference: o.Reference, EventPairing: o.FollowUps,
		EffectPairing: o.Effects, JobLimit: o.JobLimit, Outputs: o.Outputs, Counts: o.Counts, IsGatePair: o.IsGatePair, Ignoring: o.Ignoring, Checkout: o.Checkout,
		KeepValues: o.KeepValues, AwaitInstances: o.AwaitInstances,
	}
}

// close closes the connections. It is safe to call at any step.
func (srv *servers) close() {
	if srv.Namespace != nil {
		srv.Namespace.Close()
	}
	if srv.DB != nil {
		srv.DB.Close()
	}
	if srv.Broker != nil {
		srv.Broker.Close()
	}

	srv.stopWatchdog()
	for _, link := range []*fault.Link{srv.BrokerLink, srv.DatabaseLink} {
		if link != nil {
			link.Close()
		}
	}
}

// controlOf returns the control of the named server if spillway started it, and nil otherwise.
func (srv *servers) controlOf(service string) stack.Control {
	return srv.opts.Servers.controlOf(service)
}

// cleanTimeout bounds the removal of a run's namespace and schema.
const cleanTimeout = 30 * time.Second

// keeps reports whether the run's resources stay on the servers. That requires servers that outlive
// the run. Queues that other clients use (Plan.InUse) are not the run's, so there is nothing to keep, nor to remove.
func (srv *servers) keeps(passed bool) bool {
	isWanted := srv.opts.Keep == KeepAll || (srv.opts.Keep == KeepFailed && !passed)
	return !srv.Plan.InUse && srv.opts.Servers.Persistent && isWanted
}

// clean removes the run's resources, or logs where they are kept. Temporary servers need no cleanup
// unless KeepNone is set. Drills set it, because several of them share the servers.
func (srv *servers) clean(passed bool) error {
	switch {
	case srv.keeps(passed):
		srv.Logf("kept: %s, %s (`spillway doctor --clean` removes leftovers of runs)", srv.Namespace.Location(), srv.describeSchema())
		return nil
	case srv.opts.Servers.Persistent || srv.opts.Keep == KeepNone:
		return srv.remove()
	default:
		return nil
	}
}

// describeSchema describes the run's schema or database.
func (srv *servers) describeSchema() string {
	switch created := srv.databaseResource; {
	case created.Schema != "":
		return fmt.Sprintf("schema %q", created.Schema)
	case created.Database != "":
		return fmt.Sprintf("database %q", created.Database)
	default:
		return "no database of its own"
	}
}

// remove deletes the run's topology and schema.
func (srv *servers) remove() error {
	ctx, cancel := context.WithTimeout(context.Background(), cleanTimeout)
	defer cancel()
	var databaseErr error
	var dropping sync.WaitGroup
	dropping.Go(func() { databaseErr = srv.DB.Drop(ctx) })
	queuesErr := srv.Namespace.Remove(ctx)
	dropping.Wait()

	if queuesErr == nil && databaseErr == nil {
		srv.stopWatchdog()
	}
	return errors.Join(queuesErr, databaseErr)
}

// openDatabase connects to the run's database, if the profile needs one.
func (srv *servers) openDatabase(ctx context.Context, sys sut.System) (err error) {
	srv.DB, srv.OwnDatabase = sut.NoDatabase(), srv.controlOf(stack.PostgreSQL) != nil
	if srv.Profile.NeedsDatabase() {
		srv.DB, srv.databaseResource, err = sys.OpenDatabase(ctx)
	}
	return err
}
