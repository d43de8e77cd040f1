package experiment

import (
	"context"
	"errors"
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/experiment/cleanup"
	"spillway/internal/measure/ledger"
	"spillway/internal/postgres"
	"spillway/internal/result/verdict"
)

// builtInWorkers are spillway's own workers, on queues and a schema that the run creates. They emit
// an event for every step.
type builtInWorkers struct{}

func (builtInWorkers) openDatabase(ctx context.Context, srv *servers) (database, error) {
	name := schemaPrefix + srv.opts.RunID
	srv.databaseResource = cleanup.Resource{Schema: name}
	if w := &srv.opts.Profile.Workers; w.PoolSize > 0 && w.Processes == 0 {
		return srv.openTwoPools(ctx, name)
	}
	db, err := postgres.Open(ctx, srv.databaseConfig(name, pooledConnections(srv.opts.Profile), "spillway"))
	if err != nil {
		return nil, environmentErrorf("database: %w", err)
	}
	return db, nil
}

func (builtInWorkers) makePlan(_ context.Context, r *run) (err error) {
	r.plan, err = r.broker.Plan(r.brokerVersion, r.topologySettings())
	switch {
	case errors.Is(err, broker.ErrUnavailable), errors.Is(err, errors.ErrUnsupported):
		return environmentErrorf("%w", err)
	case err != nil:
		return fmt.Errorf("topology: %w", err)
	default:
		return nil
	}
}

// start does nothing, because the workers are one of the run's parts, and connect when the
// publishers do.
func (builtInWorkers) start(context.Context, *run) error { return nil }

func (builtInWorkers) partAdders(r *run) []func() error {
	return []func() error{
		r.addMonitor,
		r.addInventory, // some inventory parts observe the workers
		r.addFaults,
		r.addTraces, // observes the load and the workers
		r.addJournal,
		r.addErrors,
		r.addWorkers,
		r.addLoad,
	}
}

func (builtInWorkers) unseenFor(r *run) time.Duration {
	if namespace, ok := r.namespace.(admin.Approximate); ok {
		return r.plan.MaxRedeliveryDelay() + namespace.HiddenFor()
	}
	return r.plan.MaxRedeliveryDelay()
}

func (builtInWorkers) gaps(*run) ledger.Gaps { return 0 }

func (builtInWorkers) pollsForResults() bool { return false }

func (builtInWorkers) connections(r *run) int {
	n := r.workers.Connections()
	if p := r.opts.Profile; p.RelaysEvents() {
		n += p.Inbox.Events.Relays
	}
	if r.plan.Subscriber != "" {
		n++
	}
	return n
}

func (builtInWorkers) serve(hardStopCtx context.Context, r *run) error {
	defer r.workersExited.Store(true)
	return r.workers.Run(hardStopCtx)
}

func (builtInWorkers) drainer(r *run) *drainer { return r.newDrainer() }

func (builtInWorkers) readDatabase(ctx context.Context, r *run, truth *ledger.Truth) {
	r.markQuiescent(ctx)
	r.readInbox(ctx, truth)
}

func (builtInWorkers) readQueues(ctx context.Context, r *run, truth *ledger.Truth) {
	r.readBroker(ctx, truth)
}

func (builtInWorkers) history(*run) *ledger.History { return nil }

func (builtInWorkers) warn(r *run, f *verdict.Findings) { r.warnIsolation(f) }
