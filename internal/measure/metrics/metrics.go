// Package metrics shows a run to Prometheus while it goes on.
//
// Sums are read from the ledger and latencies from their recorders when somebody asks; the probe feeds the gauges, and links and breaker
// tell of themselves. Metrics keeps no truth: a verdict is made from the ledger, a published latency from the full histograms, and these
// instruments are for watching. Labels come from closed sets, never from ids of messages or error text; every series of a closed set exists
// from the start, at zero, so that a rate is right from the first event on; those of the result exist once it is known. A label value from outside its set is counted
// under "other" rather than lost. Run, profile, broker and the run's own labels are the same on every series, so they add none; very long ones are on run_info alone.
//
// METRICS.md lists every instrument. This package's test makes the list from the registry.
package metrics

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/event"
	"spillway/internal/measure/latency"
	"spillway/internal/measure/ledger"
)

// Options says what a run's metrics are labelled with.
type Options struct {
	RunID    string            // constant label of every series
	Profile  string            // constant label of every series
	Broker   string            // constant label of every series: which kind it is, as profiles name it
	Version  string            // of this build
	Revision string            // of this build
	Tiers    []string          // nominal names of the retry tiers, a closed set
	Faults   []string          // kinds of faults, a closed set
	Labels   map[string]string // free text by name; constant labels of every series as far as they are short, see tags

	Latencies *latency.Set              // the run's recorders, shown as histograms
	Counts    func() ledger.Counts      // the ledger's sums, with the same tiers
	Instances func() []Instance         // others that share the run; nil for a run of one
	Stages    func() map[string]float64 // seconds by stage; nil for a run without observers
}

// Metrics is the instruments of one run. It implements event.LinkObserver and event.BreakerObserver, is safe for concurrent use and
// never blocks for longer than an addition. Call New.
type Metrics struct {
	links
	breakerMetrics
	state
	*final
}

var (
	_ event.LinkObserver    = (*Metrics)(nil)
	_ event.BreakerObserver = (*Metrics)(nil)
)

// New registers the instruments of a run. It fails when the registry has them already, or when a run id or profile name
// is not valid UTF-8; then some may be registered, and the registry is of no further use.
func New(reg prometheus.Registerer, o Options) (*Metrics, error) {
	b := newBuilder(reg, o, runtime.Version())
	b.sums(o.Counts, o.Tiers)
	b.latencies(o.Latencies)
	b.stages(o.Stages)
	b.instances(o.Instances)
	m := &Metrics{links: newLinks(b), breakerMetrics: newBreakerMetrics(b), state: newState(b, o), final: b.final()}
	if b.err != nil {
		return nil, fmt.Errorf("register metrics: %w", b.err)
	}
	return m, nil
}

// newBuilder registers the series that identify a run, and returns a builder that gives its labels to all others.
func newBuilder(reg prometheus.Registerer, o Options, goVersion string) *builder {
	all := tags(o)
	b := &builder{reg: prometheus.WrapRegistererWith(short(all), reg)}
	b.runInfo(prometheus.WrapRegistererWith(all, reg))
	b.buildInfo(o, goVersion)
	return b
}

// runInfo has every label of the run in full, once.
func (b *builder) runInfo(reg prometheus.Registerer) {
	info := prometheus.NewGauge(prometheus.GaugeOpts{Namespace: namespace, Name: "run_info", Help: "Always 1. It has every label of the run, however long."})
	info.Set(1)
	b.err = errors.Join(b.err, reg.Register(info))
}

func (b *builder) buildInfo(o Options, goVersion string) {
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Namespace: namespace,
		Name:      "build_info",
		Help:      "Always 1. The labels say which build ran.",
		ConstLabels: prometheus.Labels{
			"version": o.Version, "revision": o.Revision, "goversion": goVersion,
		},
	})
	info.Set(1)
	b.register(info)
}
