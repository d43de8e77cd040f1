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

// servers owns all connections of a run to broker and database, and what it has made there.
type servers struct {
	o *Options

	broker   admin.Broker
	product  string
	brokerAt string // version
	plan     *topology.Plan

	brokerLink, databaseLink *fault.Link // nil when no fault asks for one

	site       admin.Site // what the run has on the broker
	declaredAt time.Time  // when the queues were
	db         database
	inDatabase cleanup.Resource // what the run has there; the zero value without a database

	service     *service.Service  // the user's own, which works on them; nil in a run of our workers
	tap         *wiretap.Proxy    // between the service and the broker; nil unless it is observed on the wire
	watchdog    *cleanup.Watchdog // nil in a run whose leftovers may stay
	serverExits serverExits
	logEnds     map[string]string // of the servers' logs, when the run began
}

func (r *servers) say(format string, args ...any) {
	fmt.Fprintf(r.o.Log, format+"\n", args...)
}

// close lets go of the connections. It is safe at any point of the protocol.
func (r *servers) close() {
	if r.service != nil {
		r.service.Close()
	}
	if r.tap != nil {
		r.tap.Close()
	}
	if r.site != nil {
		r.site.Close()
	}
	if r.db != nil {
		r.db.Close()
	}
	if r.broker != nil {
		r.broker.Close()
	}
	r.dismiss()
	for _, link := range []*fault.Link{r.brokerLink, r.databaseLink} {
		if link != nil {
			link.Close()
		}
	}
}

// controlOf returns the stack if the service belongs to it; nil when that was given by address.
func (r *servers) controlOf(service string) stack.Control {
	if c := r.o.Servers.Control; c != nil && c.Versions()[service] != "" {
		return c
	}
	return nil
}

// cleanTimeout bounds the removal of a run's vhost and schema.
const cleanTimeout = 30 * time.Second

// keeps reports whether what the run made stays on the servers. On those that end with the run there is nothing to keep.
func (r *servers) keeps(passed bool) bool {
	return !r.plan.InUse && r.o.Servers.Persistent && (r.o.Keep == KeepAll || (r.o.Keep == KeepFailed && !passed))
}

// clean removes what the run made on the servers, unless it stays; the caller is told where then. Servers of several drills are the
// next one's too, also where they end with the last.
func (r *servers) clean(passed bool) error {
	switch {
	case r.keeps(passed):
		r.say("kept: %s, %s (spillway doctor --clean removes what runs have left)", r.site.Where(), r.schemaWords())
		return nil
	case r.o.Servers.Persistent || r.o.Keep == KeepNone:
		return r.remove()
	default:
		return nil
	}
}

// schemaWords says what the run has in the database.
func (r *servers) schemaWords() string {
	switch made := r.inDatabase; {
	case made.Schema != "":
		return fmt.Sprintf("schema %q", made.Schema)
	case made.Database != "":
		return fmt.Sprintf("database %q", made.Database)
	default:
		return "no database of its own"
	}
}

// remove deletes the run's topology and schema.
func (r *servers) remove() error {
	ctx, cancel := context.WithTimeout(context.Background(), cleanTimeout)
	defer cancel()
	var database error
	var dropping sync.WaitGroup
	dropping.Go(func() { database = r.db.Drop(ctx) })
	queues := r.site.Remove(ctx)
	dropping.Wait()
	return errors.Join(queues, database)
}

// serverExits keeps the servers of ours that ended by themselves during the run. What such a run measured is their end.
type serverExits struct {
	mu   sync.Mutex // guards list
	list []stack.Exit
}

// follow listens until ctx ends, and calls died when a server that messages go through is gone: offering more would
// measure nothing. A server that was given by address is not ours, and Prometheus has no message in it.
func (d *serverExits) follow(ctx context.Context, r *servers, died func()) {
	if r.o.Servers.Control == nil {
		return
	}
	for death := range r.o.Servers.Control.Exits(ctx) {
		r.say("%s ended by itself: %v", death.Service, death.Err)
		if death.Service == stack.Prometheus || r.controlOf(death.Service) == nil {
			continue
		}
		d.mu.Lock()
		d.list = append(d.list, death)
		d.mu.Unlock()
		died()
	}
}

func (d *serverExits) seen() []stack.Exit {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.list
}

// any reports whether a server has ended by itself.
func (d *serverExits) any() bool { return len(d.seen()) > 0 }
