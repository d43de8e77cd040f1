package run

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
	"spillway/internal/fault/injector"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/classes"
	"spillway/internal/observe/host"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/monitor"
	"spillway/internal/observe/recorder"
	"spillway/internal/observe/stages"
	"spillway/internal/observe/trace"
	"spillway/internal/observe/traceexport"
	"spillway/internal/observe/utilization"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/run/instances"
	"spillway/internal/sut"
	"spillway/internal/traffic"
)

// assembly holds the parts of a run: the components that each own one concern (see lifecycle.Part).
type assembly struct {
	parts     []lifecycle.Part // in reporting order; includes the parts that also have a field below
	usage     *host.Usage
	load      *traffic.Load
	consumers sut.Consumers
	monitor   *monitor.Monitor
	faults    *injector.Runner
	leader    *instances.Lead // coordinates the other instances; nil in a single-instance run
	tracker   *stages.Tracker // nil with Options.Unobserved, as are meter and recorder
	meter     *utilization.Meter
	memory    *utilization.BrokerMemory // nil unless the profile needs the broker's memory
	recorder  *recorder.Recorder
	classes   *classes.Set // nil without load.classes

	workersExited atomic.Bool                      // all workers have exited, so the queues cannot drain
	refused       atomic.Bool                      // see sut.Consumers.Refusal
	shortened     atomic.Pointer[result.Shortened] // see Options.Shorten
}

// assemble creates the parts of the run and wires them together, without connecting to a server. It
// presets the run's clock to the reading that startClock will give it.
func (r *run) assemble() error {
	start := time.Now().Add(-lifecycle.LeadTime)
	r.clock.Restart(start, start)
	r.ledger = r.newMessageLog()
	r.tracker = r.newTracker()

	for _, add := range []func() error{r.addClasses, r.addMonitor, r.addFaults, r.addTraces, r.addJournal, r.addSystem, r.addLoad} { // observers before what they observe
		if err := add(); err != nil {
			return err
		}
	}

	r.addMeter()
	r.addBrokerLimits()
	r.parts = append(r.parts, r.usage) // last: its findings about a busy machine explain less than those of other parts
	slices.SortStableFunc(r.parts, func(a, b lifecycle.Part) int { return reportOrder(a) - reportOrder(b) })

	if err := r.faults.Prepare(r.consumers.Workers); err != nil {
		return sut.Errorf("%w", err)
	}

	if r.consumers.Attach != nil {
		r.consumers.Attach(r.parts)
	}
	return r.openMonitor()
}

func (r *run) openMonitor() error {
	err := r.monitor.Open(r.dir, monitor.Sources{
		Shape: r.load.Shape(), Pool: r.consumers.Workers.Pool, Depths: r.ReadyDepths, ObserveView: r.faults.ObserveView, ObserveDepth: r.observeReadyDepth,
		OutboxDepth: r.load.OutboxDepth,
	})
	if meter := r.faults.Meter(); err == nil && meter != nil {
		r.monitor.WatchStorm(meter)
	}
	return err
}

// observeReadyDepth passes a poll of the work queue's depth to the workers' autoscaler and to the
// utilization meter.
func (r *run) observeReadyDepth(at time.Duration, ready int) {
	r.consumers.Workers.ObserveDepth(at, ready)
	if r.meter != nil {
		r.meter.Polled(ready, r.consumers.Workers.Count())
	}
}

// reportOrder returns 1 for parts that must report after all others, and 0 otherwise. Traces and
// timelines are built after the run and must not count towards its CPU cost per message. The leader
// needs the latencies to judge the clock skew between instances, and the classes need the totals.
func reportOrder(p lifecycle.Part) int {
	switch p.(type) {
	case *traceexport.Traces, *journalPart, *instances.Lead, *classes.Set:
		return 1
	default:
		return 0
	}
}

func (r *run) addMonitor() (err error) {
	c := monitor.Config{
		Run: r.id, Dir: r.opts.Dir, Profile: r.Profile, Plan: r.Plan, Base: r.clock, Messages: r.ledger, Classes: r.classes, Observed: r.observed, ReviseSeries: r.startedSystem.Polled,
		Endpoint: r.opts.Metrics, Prometheus: r.opts.Servers.Prometheus, Persistent: r.opts.Servers.Persistent, Progress: r.opts.Progress,
		Logf: r.Log.Printer(lifecycle.Notice), LogFault: r.Log.Printer(lifecycle.FaultChange), // the endpoint keeps Logf, and r.Logf would keep the whole run
	}

	if r.opts.Page != nil { // a nil pointer would make a non-nil interface
		c.Page = r.opts.Page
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
		return sut.Errorf("%w", err)
	}
	if err != nil {
		return err
	}

	r.parts = append(r.parts, r.monitor)
	return nil
}

func (r *run) addFaults() error {
	r.faults = injector.New(injector.Config{
		Profile: r.Profile, Plan: r.Plan, Base: r.clock, Messages: r.ledger, Links: r.monitor, FaultChanged: r.monitor.FaultChanged, Observed: r.observed,
		UntilHit: r.opts.Drill, Control: r.controlOf, Login: r.Broker.ServerInfo, Depths: r.ReadyDepths, Broker: r.Namespace, DeclaredAt: r.DeclaredAt,
		Commits: r.startedSystem.Commits, CommitsUnavailable: r.startedSystem.CommitsUnavailable, Dependency: r.startedSystem.Dependency,
		Processes: r.startedSystem.Service, Producer: r.startedSystem.Producer, Tap: r.startedSystem.Tap, Fronts: r.startedSystem.Fronts,
		Database: r.DB, BrokerLink: r.BrokerLink, DatabaseLink: r.DatabaseLink,
	})

	r.parts = append(r.parts, r.faults)
	if r.classes != nil && r.faults.Meter() != nil {
		r.classes.WatchStorms(r.faults.NewMeter)
	}
	r.addQuotas()
	return nil
}

// addSystem adds the parts of the system under test.
func (r *run) addSystem() (err error) {
	w := sut.Wiring{
		Clock: r.clock, Seed: r.id.Seed, Messages: r.ledger, Monitor: r.monitor, Traced: r.opts.Traces != nil, Usage: r.usage, Facts: &r.Facts,
		Add: func(parts ...lifecycle.Part) { r.parts = append(r.parts, parts...) }, Observer: r.workObserver,
		Load: func() *traffic.Load { return r.load }, ServerDied: r.serverExits.anyExited, Committed: r.recorder.Committed, Timeline: r.recorder,
	}
	if r.opts.Instances.Work > 0 {
		w.Remote = r.remoteWorkers
	}
	r.consumers, err = r.system.Assemble(w)
	return err
}

// addLoad adds the load generator and its publishers.
func (r *run) addLoad() (err error) {
	c := traffic.Config{
		Profile: r.Profile, Run: r.RunID, Seed: r.id.Seed, Files: r.Files, Base: r.clock, Driver: r.Namespace.Driver(0), Plan: r.Plan,
		Postgres:  func(conns int) postgres.Config { return r.DatabaseConfig(r.DB.Schema(), conns, "spillway-orders") },
		Observers: r.loadObserver, Unobserved: r.Unobserved, Links: r.monitor.Links(), Latencies: r.monitor.Latencies, Metrics: r.monitor.Metrics,
		TraceEvery: r.opts.Traces.sampleInterval(), Requests: r.startedSystem.Requests, Contents: r.WritePairing.MessageOrder(),
		AwaitFinished: r.startedSystem.AwaitFinished, BacklogRate: r.opts.BacklogRate,
	}

	if r.opts.Saturate {
		part := &topUp{run: r}
		r.parts = append(r.parts, part)
		c.AwaitRoom = part.awaitRoom
	}

	if r.opts.Instances.Load > 0 {
		c.Remote = r.remotePublishers()
	}

	r.load, err = traffic.New(c)
	if errors.Is(err, traffic.ErrDatabase) {
		return sut.Errorf("%w", err)
	}
	if err != nil {
		return err
	}

	r.parts = append(r.parts, r.load)
	return nil
}

// newMessageLog returns the ledger, or plain counters with Options.Unobserved.
func (r *run) newMessageLog() sut.MessageLog {
	if r.Unobserved {
		return &countsOnly{}
	}
	return ledger.New(r.Plan.TierNames(), r.Profile.Topology.ParkingRetention, r.startedSystem.UnseenFor).WithLateCounts(admin.CountAge(r.Namespace))
}

// loadObserver returns all observers of load events, including more, which package traffic supplies.
func (r *run) loadObserver(more ...event.LoadObserver) event.LoadObserver {
	if r.Unobserved {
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
	if r.Unobserved {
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

// addTraces adds the trace exporter if tracing is enabled.
func (r *run) addTraces() error {
	t := r.opts.Traces
	if t == nil {
		return nil
	}

	server := ""
	if hosts, _ := r.Broker.Hosts(); len(hosts) == 1 {
		server = hosts[0]
	}

	r.parts = append(r.parts, traceexport.New(trace.Config{
		Endpoint: t.To, SampleEvery: t.Every, Run: r.RunID, Profile: r.Profile.Name, Version: r.Version, Clock: r.clock, System: r.opts.Servers.Broker.MessagingSystem(), Server: server,
		Plan: r.Plan, RetriesByCopy: r.Profile.Topology.RetriesByCopy(), ParksByReject: r.Profile.Topology.ParkVia == "reject",
		Message: func(seq int64, due time.Duration) broker.Message { return r.load.Message(seq, due) }, // the load is created after its observers
	}))

	r.Stepf("traces: exporting 1 in %d messages, plus the slowest, parked and lost ones, to %v", t.Every, t.To)
	return nil
}
