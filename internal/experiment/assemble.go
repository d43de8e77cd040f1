package experiment

import (
	"errors"
	"io/fs"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/experiment/host"
	"spillway/internal/experiment/injector"
	"spillway/internal/experiment/instances"
	"spillway/internal/experiment/inventory"
	"spillway/internal/experiment/load"
	"spillway/internal/experiment/monitor"
	"spillway/internal/experiment/part"
	"spillway/internal/experiment/service"
	"spillway/internal/experiment/traceexport"
	"spillway/internal/experiment/utilization"
	"spillway/internal/experiment/workergroup"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/stages"
	"spillway/internal/measure/trace"
	"spillway/internal/postgres"
)

// assembly holds the parts of a run: the components that each own one concern (see part.Part).
type assembly struct {
	parts   []part.Part // in reporting order; includes the parts that also have a field below
	usage   *host.Usage
	load    *load.Load
	workers *workergroup.Group
	monitor *monitor.Monitor
	faults  *injector.Runner
	calls   *inventory.ExternalCalls // nil without external effects
	leader  *instances.Lead          // coordinates the other instances; nil in a single-instance run
	tracker *stages.Tracker          // nil with Options.Unobserved, as is meter
	meter   *utilization.Meter

	watcher       atomic.Pointer[service.Watcher] // nil with built-in workers; atomic because a metrics scrape may read it during assemble
	workersExited atomic.Bool                     // all workers have exited, so the queues cannot drain
}

// assemble creates the parts of the run and wires them together, without connecting to a server. It
// presets the run's clock to the reading that startClock will give it.
func (r *run) assemble() error {
	start := time.Now().Add(-part.LeadTime)
	r.clock.Restart(start, start)
	r.ledger, r.tracker = r.newMessageLog(), r.newTracker()
	for _, add := range r.system().partAdders(r) {
		if err := add(); err != nil {
			return err
		}
	}
	r.addMeter()
	r.parts = append(r.parts, r.usage) // last: its findings about a busy machine explain less than those of other parts
	slices.SortStableFunc(r.parts, func(a, b part.Part) int { return reportOrder(a) - reportOrder(b) })
	if err := r.faults.Prepare(r.workers); err != nil {
		return environmentErrorf("%w", err)
	}
	r.attachTap()
	return r.openMonitor()
}

func (r *run) openMonitor() error {
	err := r.monitor.Open(r.dir, monitor.Sources{
		Shape: r.load.Shape(), Pool: r.workers.Pool, Depths: r.readyDepths, ObserveView: r.faults.ObserveView, ObserveDepth: r.observeReadyDepth,
	})
	if meter := r.faults.Meter(); err == nil && meter != nil {
		r.monitor.WatchStorm(meter)
	}
	return err
}

// observeReadyDepth passes a poll of the work queue's depth to the workers' autoscaler and to the
// utilization meter.
func (r *run) observeReadyDepth(at time.Duration, ready int) {
	r.workers.ObserveDepth(at, ready)
	if r.meter != nil {
		r.meter.Polled(ready, r.workers.Count())
	}
}

// reportOrder returns 1 for parts that must report after all others, and 0 otherwise. Traces and
// timelines are built after the run and must not count towards its CPU cost per message. The leader
// needs the latencies to judge the clock skew between instances.
func reportOrder(p part.Part) int {
	switch p.(type) {
	case *traceexport.Traces, *journalPart, *instances.Lead:
		return 1
	default:
		return 0
	}
}

func (r *run) addMonitor() (err error) {
	c := monitor.Config{
		Run: r.id, Profile: r.opts.Profile, Plan: r.plan, Base: r.clock, Messages: r.ledger, Gaps: r.gaps, ReviseSeries: r.system().pollsForResults(),
		Endpoint: r.opts.Metrics, TargetsDir: r.opts.Servers.TargetsDir, Persistent: r.opts.Servers.Persistent, Page: r.opts.Page, Progress: r.opts.Progress, Logf: r.logf,
	}
	if r.leader != nil {
		c.Instances = r.leader.Metrics
	}
	if r.tracker != nil {
		c.Stages = func() map[string]float64 { return r.tracker.Totals().Counters(r.hiddenStages()...) }
	}
	r.monitor, err = monitor.New(c)
	var address *net.OpError
	var file *fs.PathError
	if errors.As(err, &address) || errors.As(err, &file) {
		return environmentErrorf("%w", err)
	}
	if err != nil {
		return err
	}
	r.parts = append(r.parts, r.monitor)
	return nil
}

func (r *run) addFaults() error {
	r.faults = injector.New(injector.Config{
		Profile: r.opts.Profile, Plan: r.plan, Base: r.clock, Messages: r.ledger, Links: r.monitor, FaultChanged: r.monitor.FaultChanged, Gaps: r.gaps,
		Control: r.controlOf, Login: r.broker.ServerInfo, Depths: r.readyDepths, Broker: r.namespace, DeclaredAt: r.declaredAt,
		Service: r.service, Tap: r.tap, Database: r.db, BrokerLink: r.brokerLink, DatabaseLink: r.databaseLink,
	})
	r.parts = append(r.parts, r.faults)
	r.addQuotas()
	return nil
}

// addErrors adds the part that counts handler errors.
func (r *run) addErrors() error {
	if !r.opts.Unobserved {
		r.parts = append(r.parts, monitor.NewErrors(r.secrets.Redact))
	}
	return nil
}

// addLoad adds the load generator and its publishers.
func (r *run) addLoad() (err error) {
	c := load.Config{
		Profile: r.opts.Profile, Run: r.opts.RunID, Seed: r.id.Seed, Files: r.opts.Files, Base: r.clock, Driver: r.namespace.Driver(0), Plan: r.plan,
		Postgres:  func(conns int) postgres.Config { return r.databaseConfig(r.db.Schema(), conns, "spillway-orders") },
		Observers: r.loadObserver, Unobserved: r.opts.Unobserved, Links: r.monitor.Links(), Latencies: r.monitor.Latencies, Metrics: r.monitor.Metrics,
		TraceEvery: r.opts.Traces.sampleInterval(),
	}
	if r.opts.Instances.Load > 0 {
		c.Remote = r.remotePublishers()
	}
	r.load, err = load.New(c)
	if errors.Is(err, load.ErrDatabase) {
		return environmentErrorf("%w", err)
	}
	if err != nil {
		return err
	}
	r.parts = append(r.parts, r.load)
	return nil
}

// newMessageLog returns the ledger, or plain counters with Options.Unobserved.
func (r *run) newMessageLog() messageLog {
	if r.opts.Unobserved {
		return &countsOnly{}
	}
	return ledger.New(r.plan.TierNames(), r.opts.Profile.Topology.ParkingRetention, r.system().unseenFor(r)).WithLateCounts(admin.CountAge(r.namespace))
}

// loadObserver returns all observers of load events, including more, which package load supplies.
func (r *run) loadObserver(more ...event.LoadObserver) event.LoadObserver {
	if r.opts.Unobserved {
		return r.ledger
	}
	all := append(event.Load{r.ledger, r.monitor.Latencies, r.tracker}, r.faults.LoadObservers()...)
	all = append(all, more...)
	for _, p := range r.parts {
		if observer, ok := p.(event.LoadObserver); ok {
			all = append(all, observer)
		}
	}
	if r.opts.Publishes != nil {
		all = append(all, r.opts.Publishes)
	}
	return all
}

// workObserver returns all observers of worker events.
func (r *run) workObserver() event.WorkObserver {
	if r.opts.Unobserved {
		return r.ledger
	}
	all := append(event.Work{r.ledger, r.monitor.Latencies, r.tracker}, r.faults.WorkObservers()...)
	for _, p := range r.parts {
		if observer, ok := p.(event.WorkObserver); ok {
			all = append(all, observer)
		}
	}
	return all
}

// addWorkers adds the built-in workers.
func (r *run) addWorkers() (err error) {
	config := r.workerConfig()
	c := workergroup.GroupConfig{
		WorkerConfig: config, Broker: r.brokerAddress(), Scope: r.namespace.Scope(),
		Deps: workergroup.Deps{
			Base: r.clock, Driver: r.namespace.Driver(config.Workers.Heartbeat), Pool: r.db.Pool(), Observer: r.workObserver(),
			Links: r.monitor.Links(), Breakers: r.monitor.Breakers(),
		},
	}
	if r.db.Schema() != "" {
		c.Postgres, c.PoolStats = r.databaseConfig(r.db.Schema(), handlerConnections(r.opts.Profile), "spillway-worker"), r.db.PoolStats
	}
	if r.opts.Instances.Work > 0 {
		c.NewRemote = r.remoteWorkers(&c)
	}
	if r.workers, err = workergroup.NewGroup(c); err != nil {
		return err
	}
	r.usage.ChildrenCPU = r.workers.ChildrenCPU()
	r.parts = append(r.parts, r.workers)
	return nil
}

func (r *run) workerConfig() workergroup.WorkerConfig {
	c := workergroup.ConfigOf(r.opts.Profile, r.plan)
	c.RunID, c.Version, c.Seed, c.Effect = r.opts.RunID, r.opts.Version, r.id.Seed, r.calls.HandlerEffect(r.opts.Profile.Effect)
	c.Traced = r.opts.Traces != nil
	return c
}

// addTraces adds the trace exporter if tracing is enabled.
func (r *run) addTraces() error {
	t := r.opts.Traces
	if t == nil {
		return nil
	}
	server := ""
	if hosts, _ := r.broker.Hosts(); len(hosts) == 1 {
		server = hosts[0]
	}
	r.parts = append(r.parts, traceexport.New(trace.Config{
		Endpoint: t.To, SampleEvery: t.Every, Run: r.opts.RunID, Profile: r.opts.Profile.Name, Version: r.opts.Version, Clock: r.clock, System: r.opts.Servers.Broker.MessagingSystem(), Server: server,
		Plan: r.plan, RetriesByCopy: r.opts.Profile.Topology.RetriesByCopy(), ParksByReject: r.opts.Profile.Topology.ParkVia == "reject",
		Message: func(seq int64, due time.Duration) broker.Message { return r.load.Message(seq, due) }, // the load is created after its observers
	}))
	r.logf("traces: exporting 1 in %d messages, plus the slowest, parked and lost ones, to %v", t.Every, t.To)
	return nil
}
