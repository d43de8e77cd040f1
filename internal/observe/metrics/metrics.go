// Package metrics exports a live run to Prometheus.
//
// Totals are read from the ledger (the run's record of every message), and latencies from their
// recorders, at scrape time. The run's monitor sets the gauges, and connections and the circuit
// breaker report their own events. Metrics are for monitoring only: verdicts come from the ledger,
// and the latencies in a result from the full histograms.
//
// Label values come from closed sets, never from message ids or error text; an unknown value is
// counted under "other". Every series of a closed set exists from the start, at zero, so that rates
// are correct from the first event. The result's series appear once it is known. Run id, profile,
// broker and the user's labels are the same on every series, so they add no cardinality; very long
// labels are only on run_info.
//
// METRICS.md lists every metric. A test of this package generates the list from the registry.
//
// A new gauge that is computed from the result, instead of read from one of its keys, goes into derived.go. A new
// caveat of the verdict goes there and into grafana/generator/verdict.go.
package metrics

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/event"
	"spillway/internal/observe/classes"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result/describe"
)

// Options configures a run's metrics.
type Options struct {
	RunID    string            // constant label of every series
	Profile  string            // constant label of every series
	Broker   string            // constant label of every series, as named in profiles
	Version  string            // version of this build
	Revision string            // revision of this build
	Tiers    []string          // the retry tiers, named after their configured delays ("30s"); a closed set
	Faults   []string          // kinds of faults, a closed set
	Labels   map[string]string // the user's labels; on every series unless too long, see seriesLabels
	Settings describe.Settings
	Changes  []profile.Change // the settings that are not at their defaults

	Latencies *latency.Set              // exported as histograms
	HasQueues bool                      // the profile has topology.queues
	Classes   *classes.Set              // nil without message classes
	Counts    func() ledger.Counts      // the ledger's totals; its counts by tier are in the order of Tiers
	Instances func() []Instance         // the run's other instances; nil if there are none
	Stages    func() map[string]float64 // total seconds that messages spent in each stage; nil if stages are not measured
}

// Metrics holds the instruments of one run. It implements event.LinkObserver and
// event.BreakerObserver. It is safe for concurrent use, and holds a lock only while it updates one
// value. Create it with New.
type Metrics struct {
	connMetrics
	breakerMetrics
	classMetrics
	queueMetrics
	state
	*resultCollector
	responses family[prometheus.Counter] // zero unless the load is HTTP requests
}

var (
	_ event.LinkObserver    = (*Metrics)(nil)
	_ event.BreakerObserver = (*Metrics)(nil)
)

// New registers the instruments of a run. It fails if they are already registered, or if the run id
// or profile name is not valid UTF-8. After an error, some may be registered, and the registry must
// be discarded.
func New(reg prometheus.Registerer, o Options) (*Metrics, error) {
	b := newBuilder(reg, o, runtime.Version())
	b.registerLedgerCounters(o.Counts, o.Tiers)
	b.registerLatencies(o.Latencies)
	b.registerStages(o.Stages)
	b.registerInstances(o.Instances)
	m := &Metrics{connMetrics: newConnMetrics(b), breakerMetrics: newBreakerMetrics(b), state: newState(b, o), resultCollector: b.registerResult()}
	m.classMetrics = newClassMetrics(b, o.Classes)
	if o.HasQueues {
		m.queueMetrics = newQueueMetrics(b)
	}
	if o.Latencies.Response != nil {
		m.responses = b.counters("responses_total", "HTTP requests by what their response says: 2xx, 4xx, unknown, or that they were not sent. Only with request.",
			"class", []string{"accepted", "rejected", "unknown", "unsent"})
	}
	if b.err != nil {
		return nil, fmt.Errorf("register metrics: %w", b.err)
	}
	return m, nil
}

// Responded counts the outcome of an HTTP request.
func (m *Metrics) Responded(class string) { m.responses.get(class).Inc() }

// newBuilder registers the series that identify a run, and returns a builder that adds the run's
// labels to all other series.
func newBuilder(reg prometheus.Registerer, o Options, goVersion string) *builder {
	allLabels := runLabels(o)
	b := &builder{reg: prometheus.WrapRegistererWith(seriesLabels(allLabels), reg)}
	b.runInfo(prometheus.WrapRegistererWith(allLabels, reg))
	b.buildInfo(o, goVersion)
	b.settings(o.Settings.Values)
	b.changedSettings(o.Changes)
	return b
}

// runInfo registers the one series that has all of the run's labels, however long.
func (b *builder) runInfo(reg prometheus.Registerer) {
	info := prometheus.NewGauge(prometheus.GaugeOpts{Namespace: namespace, Name: "run_info", Help: "Always 1. Carries every label of the run, however long."})
	info.Set(1)
	b.err = errors.Join(b.err, reg.Register(info))
}

func (b *builder) buildInfo(o Options, goVersion string) {
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Namespace: namespace,
		Name:      "build_info",
		Help:      "Always 1. The labels identify the spillway build.",
		ConstLabels: prometheus.Labels{
			"version": o.Version, "revision": o.Revision, "goversion": goVersion,
		},
	})
	info.Set(1)
	b.register(info)
}

// settings registers a series for each setting that has an effect in the run.
func (b *builder) settings(values map[string]float64) {
	gauges := b.gaugeVec("setting", "Value of a key of the profile; true is 1. Absent if the key has no effect in the run.", "key")
	for key, value := range values {
		gauges.WithLabelValues(key).Set(value)
	}
}

// changedSettings registers a series for each setting that is not at its default.
func (b *builder) changedSettings(changes []profile.Change) {
	info := b.gaugeVec("changed_setting_info",
		"Always 1. A key of the profile that is not at its default. Keys with free text, such as commands and URLs, have no series.",
		"key", "value", "default")
	for _, c := range changes {
		info.WithLabelValues(c.Path, c.Value, c.Default).Set(1)
	}
}
