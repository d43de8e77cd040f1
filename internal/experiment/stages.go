package experiment

import (
	"context"

	"spillway/internal/experiment/utilization"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/stages"
	"spillway/internal/measure/wiretap"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/workers/inbox"
)

// newTracker returns the observer that splits the time of messages into stages, or nil with
// Options.Unobserved.
func (r *run) newTracker() *stages.Tracker {
	if r.opts.Unobserved {
		return nil
	}
	p := r.opts.Profile
	if p.Service.Configured() || p.ServiceAlreadyRunning() {
		return stages.New(stages.Config{UserService: !p.Service.Unchecked()})
	}
	return stages.New(stages.Config{RetriesSleep: p.Topology.Strategy == profile.StrategySleep})
}

// hiddenStages returns the stages that the run is currently known to be unable to observe.
func (r *run) hiddenStages() (hidden []stages.Stage) {
	gaps := r.gaps()
	if gaps.Has(ledger.NoDeliveries) {
		hidden = append(hidden, stages.Ready, stages.RetryDelay)
	}
	if gaps.Has(ledger.NoHandlers) {
		hidden = append(hidden, stages.Prefetch, stages.Admission, stages.Pool, stages.Handler, stages.Database)
	}
	return hidden
}

// flowReporter is a namespace whose broker has flow control, such as RabbitMQ.
type flowReporter interface {
	InFlow(ctx context.Context, prefixes ...string) (flow, known bool, err error)
}

// meterWithPrefetch is the meter of a service whose AMQP traffic the run's proxy observes. Its
// Observer learns the service's prefetch limits from that traffic.
type meterWithPrefetch struct {
	*utilization.Meter
	wiretap.Observer
}

// addMeter adds the part that reports stages and utilization. Call it after the workers and the
// load are added.
func (r *run) addMeter() {
	if r.tracker == nil {
		return
	}
	c := utilization.Config{
		Tracker: r.tracker, Hidden: r.hiddenStages, ConfirmWindow: totalConfirmWindow(r.opts.Profile), Blocked: r.monitor.BlockedFor, Relay: r.load.RelayBusy(),
		Redact: r.secrets.Redact,
	}
	if namespace, ok := r.namespace.(flowReporter); ok {
		c.Flow = func(ctx context.Context) (bool, bool, error) {
			return namespace.InFlow(ctx, "spillway-producer", "spillway-relay")
		}
	}
	if r.service == nil {
		r.configureWorkerMeter(&c)
	} else {
		c.Database = r.serviceSampler()
	}
	if r.tap == nil {
		r.meter = utilization.New(c)
		r.parts = append(r.parts, r.meter)
		return
	}
	limits := utilization.NewWirePrefetch(r.plan.Work, r.tap.Unacked)
	c.Prefetch = func(workers int) (float64, bool) {
		share, ok := limits.Share(workers)
		return share, ok && r.wireIncomplete() == ""
	}
	r.meter = utilization.New(c)
	r.parts = append(r.parts, meterWithPrefetch{r.meter, limits})
}

// configureWorkerMeter fills in c with the capacities of the built-in workers, and the functions that
// sample their use.
func (r *run) configureWorkerMeter(c *utilization.Config) {
	p := r.opts.Profile
	c.Workers, c.Concurrency = p.Workers.Count, p.Workers.Concurrency
	c.Prefetch = utilization.WorkerPrefetch(p, r.ledger.Counts, func() int { return r.ledger.View(r.clock.Now()).Held }, r.monitor.Reconnects)
	if r.db.Schema() == "" {
		return
	}
	c.Database = postgres.NewHandlerSampler(r.databaseConfig(r.db.Schema(), 1, "spillway-sampler"))
	perProcess := handlerConnections(p)
	switch p.Inbox.Strategy {
	case inbox.StrategyNone:
		perProcess = 0
	case inbox.StrategyBatch:
		perProcess = min(perProcess, p.Inbox.Batch.Lanes)
		c.Acquired = func() int { return r.workers.Pool().Acquired }
	}
	c.PoolSize = perProcess * max(1, p.Workers.Processes)
}

// serviceSampler returns the sampler of the database of a service that the run started, or nil. A
// service that was already running gets none, because its sessions cannot be distinguished from
// those of other clients.
func (r *run) serviceSampler() *postgres.Sampler {
	db, ownsDatabase := r.db.(*serviceDatabase)
	if !ownsDatabase || !usesDatabase(r.opts.Profile) {
		return nil
	}
	c := r.databaseConfig("", 1, "spillway-sampler")
	c.URI, _ = postgres.InDatabase(c.URI, db.name) // already succeeded in Provision
	return postgres.NewServiceSampler(c)
}

// totalConfirmWindow returns the maximum number of unconfirmed publishes across all publishers.
func totalConfirmWindow(p *profile.Profile) int {
	switch p.Publish.Mode {
	case "direct":
		return p.Load.Publishers * p.Load.ConfirmWindow
	case "outbox":
		return p.Publish.Outbox.Relays * p.Load.ConfirmWindow
	default:
		return p.Load.ConfirmWindow
	}
}
