package experiment

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/experiment/cleanup"
	"spillway/internal/experiment/service"
	"spillway/internal/fault"
	"spillway/internal/measure/wiretap"
	"spillway/internal/stack"
)

// servers owns a run's connections to the broker and the database, and the resources that it
// created there.
type servers struct {
	opts *Options

	broker        admin.Broker
	product       string
	brokerVersion string
	plan          *topology.Plan

	brokerLink, databaseLink *fault.Link // proxies that inject network faults; nil unless a fault or network delay needs them

	namespace        admin.Namespace // the run's resources on the broker
	declaredAt       time.Time       // when the queues were declared
	db               database
	databaseResource cleanup.Resource // the run's own schema or database; zero if it has neither

	service     *service.Service  // the user's service; nil with built-in workers
	tap         *wiretap.Proxy    // the wire observer: a proxy that reads the service's AMQP traffic; may be nil
	watchdog    *cleanup.Watchdog // nil if a killed run may leave its resources
	serverExits serverExits
	logEnds     map[string]string // end positions of the server logs at the start of the run
}

func (srv *servers) logf(format string, args ...any) {
	fmt.Fprintf(srv.opts.Log, format+"\n", args...)
}

// close closes the connections. It is safe to call at any step.
func (srv *servers) close() {
	if srv.service != nil {
		srv.service.Close()
	}
	if srv.tap != nil {
		srv.tap.Close()
	}
	if srv.namespace != nil {
		srv.namespace.Close()
	}
	if srv.db != nil {
		srv.db.Close()
	}
	if srv.broker != nil {
		srv.broker.Close()
	}
	srv.stopWatchdog()
	for _, link := range []*fault.Link{srv.brokerLink, srv.databaseLink} {
		if link != nil {
			link.Close()
		}
	}
}

// controlOf returns the control of the named server if spillway started it, and nil otherwise.
func (srv *servers) controlOf(service string) stack.Control {
	if c := srv.opts.Servers.Control; c != nil && c.Versions()[service] != "" {
		return c
	}
	return nil
}

// cleanTimeout bounds the removal of a run's namespace and schema.
const cleanTimeout = 30 * time.Second

// keeps reports whether the run's resources stay on the servers. That requires servers that outlive
// the run.
func (srv *servers) keeps(passed bool) bool {
	return !srv.plan.InUse && srv.opts.Servers.Persistent && (srv.opts.Keep == KeepAll || (srv.opts.Keep == KeepFailed && !passed))
}

// clean removes the run's resources, or logs where they are kept. Temporary servers need no cleanup
// unless KeepNone is set. Drills set it, because several of them share the servers.
func (srv *servers) clean(passed bool) error {
	switch {
	case srv.keeps(passed):
		srv.logf("kept: %s, %s (`spillway doctor --clean` removes leftovers of runs)", srv.namespace.Location(), srv.describeSchema())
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
	dropping.Go(func() { databaseErr = srv.db.Drop(ctx) })
	queuesErr := srv.namespace.Remove(ctx)
	dropping.Wait()
	return errors.Join(queuesErr, databaseErr)
}

// serverExits records which of the servers that spillway started have exited unexpectedly. Such an
// exit invalidates the run.
type serverExits struct {
	mu   sync.Mutex // guards list
	list []stack.Exit
}

// follow watches the servers until ctx is done. It calls onExit when a server that the run depends
// on exits, because further load would measure nothing. Prometheus and external servers do not
// count.
func (e *serverExits) follow(ctx context.Context, srv *servers, onExit func()) {
	if srv.opts.Servers.Control == nil {
		return
	}
	for exit := range srv.opts.Servers.Control.Exits(ctx) {
		srv.logf("%s exited unexpectedly: %v", exit.Service, exit.Err)
		if exit.Service == stack.Prometheus || srv.controlOf(exit.Service) == nil {
			continue
		}
		e.mu.Lock()
		e.list = append(e.list, exit)
		e.mu.Unlock()
		onExit()
	}
}

func (e *serverExits) seen() []stack.Exit {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.list
}

// anyExited reports whether a server has exited unexpectedly.
func (e *serverExits) anyExited() bool { return len(e.seen()) > 0 }
