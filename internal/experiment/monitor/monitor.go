// Package monitor is the part of a run that watches it. Ten times a second it samples the ages of messages, once a second the depths of the
// queues; what it sees becomes series.csv, the metrics, the panel, the live page, and the latencies, ages and signals of the result.
package monitor

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/latency"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/metrics"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/ui/live"
	"spillway/loadgen/arrival"
)

// Monitor watches one run. Call New, then Open, then Run.
type Monitor struct {
	part.None
	*signals // hears of links and of the breaker

	Latencies *latency.Set
	Metrics   *metrics.Metrics

	cfg       Config
	endExport func(*result.Result)
	result    *result.Result // nil until ShowVerdict
	probe     *probe
	series    *seriesWriter
}

// Config is what a Monitor needs.
type Config struct {
	Run        result.Run // its identity
	Profile    *profile.Profile
	Plan       *topology.Plan
	Base       *event.Clock
	Messages   Messages
	Gaps       func() ledger.Gaps // what cannot be measured, as far as is known by now; nil for nothing
	Revised    bool               // the series is written again after the audit
	Endpoint   *Endpoint          // exports the metrics; nil for none
	TargetsDir string             // where Prometheus looks for what to scrape; "" is nowhere
	Persistent bool               // the servers outlive the run

	Instances func() []metrics.Instance // others that share the run; nil for a run of one
	Stages    func() map[string]float64 // seconds by stage; nil for a run without observers

	Page     *live.Page     // nil for none
	Progress func(Progress) // nil for none
	Say      func(format string, args ...any)
}

// Messages is what the ledger knows of them.
type Messages interface {
	Counts() ledger.Counts
	View(now time.Duration) ledger.View
	Emptied(at time.Duration)
}

// Sources are other parts of the run that the monitor looks at.
type Sources struct {
	Shape   arrival.Shape                                     // of the load; nil without a schedule
	Pool    func() postgres.PoolStats                         // of the handlers' connections
	Depths  func(ctx context.Context) (map[string]int, error) // ready messages by queue
	Viewed  func(ledger.View)                                 // hears each sample of the ages
	Waiting func(at time.Duration, ready int)                 // hears how many messages lie ready for the workers
}

// New begins to export the metrics of the run.
func New(c Config) (*Monitor, error) {
	m := &Monitor{cfg: c, signals: newSignals(), Latencies: latency.NewSet()}
	registry := prometheus.NewRegistry()
	var kinds []string
	for _, k := range profile.FaultKinds() {
		kinds = append(kinds, k.Name)
	}
	var err error
	m.Metrics, err = metrics.New(registry, metrics.Options{
		RunID: c.Run.ID, Profile: c.Run.Name, Broker: c.Profile.Broker, Version: c.Run.Version, Revision: c.Run.Revision,
		Tiers: c.Plan.TierNames(), Faults: kinds, Labels: c.Run.Labels, Latencies: m.Latencies, Counts: c.Messages.Counts,
		Instances: c.Instances, Stages: c.Stages,
	})
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	if m.endExport, err = c.Endpoint.begin(&m.cfg, metrics.Measured(registry, m.gaps)); err != nil {
		return nil, err
	}
	return m, nil
}

// Links returns who hears of connections.
func (m *Monitor) Links() event.Links { return event.Links{m.signals, m.Metrics} }

// Breakers returns who hears of the circuit breaker.
func (m *Monitor) Breakers() event.Breakers { return event.Breakers{m.signals, m.Metrics} }

// Open makes the files of the series and of the latencies in a folder, and shows the live page what run it is.
func (m *Monitor) Open(dir string, s Sources) (err error) {
	if m.series, err = openSeries(m, dir, s); err != nil {
		return err
	}
	m.begin()
	m.probe = newProbe(probeConfig{Base: m.cfg.Base, View: m.cfg.Messages.View, Depths: s.Depths, Listen: m.series})
	return nil
}

// Run watches until ctx ends.
func (m *Monitor) Run(ctx context.Context) { m.probe.Run(ctx) }

// Enter says that the run is in a phase from now on.
func (m *Monitor) Enter(phase string) {
	m.Metrics.SetPhase(phase)
	m.cfg.Page.Enter(phase)
	m.series.enter(phase)
}

// Fault notes that a fault has begun or is healed.
func (m *Monitor) Fault(kind string, active bool, at time.Duration) {
	m.Metrics.SetFault(kind, m.series.fault(kind, active))
	m.cfg.Page.Fault(kind, active, at.Seconds())
	if active {
		m.cfg.Say("fault: %s begins at %.1fs", kind, at.Seconds())
		return
	}
	m.cfg.Say("fault: %s healed at %.1fs", kind, at.Seconds())
}

// Flush writes what is known until now, for a run that may be killed soon.
func (m *Monitor) Flush() { m.series.flush(m.cfg.Base.Now()) }

// CloseFiles ends the series and the latencies. Run must have returned.
func (m *Monitor) CloseFiles() { m.series.close(m.cfg.Base.Now()) }

// FilesErr returns what kept the series or the latencies from being whole.
func (m *Monitor) FilesErr() error { return m.series.err }

// ShowVerdict puts verdict, account and measures into the metrics.
func (m *Monitor) ShowVerdict(res *result.Result) {
	m.result = res
	m.Metrics.SetResult(res)
}

// Close implements part.Part.
func (m *Monitor) Close() { m.endExport(m.result) }
