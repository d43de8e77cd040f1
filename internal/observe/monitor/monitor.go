// Package monitor is the part that watches a run. It samples message ages ten times a second and
// queue depths once a second. The samples feed series.csv, the metrics, the terminal panel and the
// live page. It also fills in the result's latencies, ages and signals (reconnects, blocked time
// and the like).
//
// Not every run can take every measurement. observed.go lists what a run must see for each column of the series;
// packages result and metrics have such lists for their keys and metrics.
package monitor

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/classes"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/livefeed"
	"spillway/internal/observe/metrics"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/loadgen/arrival"
)

// Monitor watches one run. Call New, then Open, then Run.
type Monitor struct {
	lifecycle.None
	*signals // observes connections and the circuit breaker

	Latencies *latency.Set
	Metrics   *metrics.Metrics

	cfg       Config
	endExport func(*result.Result)
	result    *result.Result // nil until ShowVerdict
	probe     *probe
	series    *seriesWriter
	statuses  statusCounts
	servers   atomic.Pointer[result.ServerUsage] // the latest reading, until a row takes it
}

// Config configures a Monitor.
type Config struct {
	Run          result.Run // the run's identity
	Dir          string     // the results directory
	Profile      *profile.Profile
	Plan         *topology.Plan
	Base         *event.Clock
	Messages     Messages
	Classes      *classes.Set           // nil without message classes
	Observed     func() result.Observed // returns what the run can see so far; nil for everything
	ReviseSeries bool                   // rewrite series.csv after the audit, for a service whose completions are learnt late
	Endpoint     *Endpoint              // exports the metrics; nil for none
	Prometheus   string                 // URL of the stack's Prometheus, or ""
	Persistent   bool                   // the servers outlive the run

	Instances func() []metrics.Instance // nil in a single-instance run
	Stages    func() map[string]float64 // total seconds that messages spent in each stage of processing; nil if not tracked

	Page     livefeed.Page  // nil without a live page
	Progress func(Progress) // called once a second; may be nil
	Logf     func(format string, args ...any)
	LogFault func(format string, args ...any)
}

// Messages is the part of the ledger that the Monitor uses.
type Messages interface {
	Counts() ledger.Counts
	View(now time.Duration) ledger.View
	TakeEnded() time.Duration
	Emptied(at time.Duration)
	Polled(at time.Duration, inWork, inTiers int)
}

// Sources connects the Monitor to other parts of the run.
type Sources struct {
	Shape        arrival.Shape                                     // nil for a load without a schedule
	Pool         func() postgres.PoolStats                         // the handlers' connection pool
	Depths       func(ctx context.Context) (map[string]int, error) // ready messages by queue
	OutboxDepth  func() *float64                                   // the most rows since its previous call; nil without an outbox
	ObserveView  func(ledger.View)                                 // called with each sample of the ages
	ObserveDepth func(at time.Duration, ready int)                 // called with each poll of the work queue's depth
}

// New returns a Monitor and starts exporting the run's metrics.
func New(c Config) (*Monitor, error) {
	offered := func() int64 { return c.Messages.Counts().Offered }
	backlog := func() int64 {
		counts := c.Messages.Counts()
		return max(0, counts.Confirmed-counts.Repeated-counts.Completed())
	}
	m := &Monitor{cfg: c, signals: newSignals(offered, backlog), Latencies: latency.NewSet()}
	if c.Profile.SendsRequests() {
		m.Latencies.WithResponses()
	}
	registry := prometheus.NewRegistry()
	var kinds []string
	for _, k := range profile.FaultKinds() {
		kinds = append(kinds, k.Name)
	}
	var err error
	m.Metrics, err = metrics.New(registry, metrics.Options{
		RunID: c.Run.ID, Profile: c.Run.Name, Broker: c.Profile.Broker, Version: c.Run.Version, Revision: c.Run.Revision,
		Tiers: c.Plan.TierNames(), Faults: kinds, Labels: c.Run.Labels, Latencies: m.Latencies, Counts: c.Messages.Counts,
		Instances: c.Instances, Stages: c.Stages, Settings: describe.SettingsOf(c.Profile), Changes: c.Profile.Changes(),
		Classes: c.Classes, HasQueues: len(c.Profile.Topology.Queues) > 0,
	})
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	newReader := func() prometheus.Gatherer { return m.Metrics.WithPeaks(m.Metrics.OmitUnmeasured(registry, m.observed)) }
	if m.endExport, err = c.Endpoint.export(&m.cfg, newReader); err != nil {
		return nil, err
	}
	return m, nil
}

// Links returns the observers of connection events.
func (m *Monitor) Links() event.Links { return event.Links{m.signals, m.Metrics} }

// Breakers returns the observers of circuit breaker events.
func (m *Monitor) Breakers() event.Breakers { return event.Breakers{m.signals, m.Metrics} }

// Open creates the series file and the latency logs in dir, and announces the run to the live page.
func (m *Monitor) Open(dir string, s Sources) (err error) {
	if m.series, err = openSeries(m, dir, s); err != nil {
		return err
	}
	m.startPage()
	m.probe = newProbe(probeConfig{Base: m.cfg.Base, View: m.view, Depths: s.Depths, Listener: m.series})
	return nil
}

// view returns the probe's next sample.
func (m *Monitor) view(now time.Duration) ledger.View {
	v := m.cfg.Messages.View(now)
	m.takeEnded(&v)
	return v
}

// Run samples until ctx is done.
func (m *Monitor) Run(ctx context.Context) { m.probe.Run(ctx) }

// EnterPhase records that the run has entered a phase.
func (m *Monitor) EnterPhase(phase string) {
	m.Metrics.SetPhase(phase)
	if m.cfg.Page != nil {
		m.cfg.Page.SetPhase(phase)
	}
	m.series.setPhase(phase)
}

// FaultChanged records that a fault has started or was healed.
func (m *Monitor) FaultChanged(kind, class string, active bool, at time.Duration) {
	anyActive := m.series.setFaultActive(kind, active)
	m.Metrics.SetFault(kind, anyActive)
	if m.cfg.Page != nil {
		m.cfg.Page.Fault(kind, class, active, at.Seconds())
	}
	if active {
		m.cfg.LogFault("fault: %s started at %.1fs", result.FaultName(kind, class), at.Seconds())
		return
	}
	m.cfg.LogFault("fault: %s healed at %.1fs", result.FaultName(kind, class), at.Seconds())
}

// ObserveServers records what the servers have used in the last second.
func (m *Monitor) ObserveServers(u result.ServerUsage) {
	m.servers.Store(&u)
	m.Metrics.SetServers(u)
}

// Flush writes buffered latencies to disk, for a run that may be killed soon.
func (m *Monitor) Flush() { m.series.flushLatencies(m.cfg.Base.Now()) }

// CloseFiles closes the series and the latency logs. Run must have returned.
func (m *Monitor) CloseFiles() {
	if last := &m.series.lastView; last.At > 0 { // add the messages that ended after the last sample
		m.takeEnded(last)
		m.probe.ages.addEnded(last.Ended)
		m.series.updateGauges(*last)
	}
	m.series.close(m.cfg.Base.Now())
}

// FilesErr returns the first error in writing the series or the latency logs.
func (m *Monitor) FilesErr() error { return m.series.err }

// ShowVerdict exports the verdict, the message counts and the four measures as metrics.
func (m *Monitor) ShowVerdict(res *result.Result) {
	m.result = res
	m.Metrics.SetResult(res)
}

// Close implements lifecycle.Part.
func (m *Monitor) Close() { m.endExport(m.result) }
