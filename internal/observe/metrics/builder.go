package metrics

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

const namespace = "spillway"

// other replaces label values that are outside their closed set.
const other = "other"

// latencyBuckets are the upper bounds of every latency histogram, in seconds. A confirm over
// loopback is rarely faster than 0.5 ms. A latency above 60 s means an outage, whose exact
// quantiles matter little.
var latencyBuckets = []float64{
	0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60,
}

// builder creates and registers instruments. It accumulates errors in err, so that the caller
// checks only once.
type builder struct {
	reg prometheus.Registerer
	err error
}

func (b *builder) register(c prometheus.Collector) {
	b.err = errors.Join(b.err, b.reg.Register(c))
}

func (b *builder) counter(name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help})
	b.register(c)
	return c
}

func (b *builder) gauge(name, help string) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help})
	b.register(g)
	return g
}

// gaugeVec creates a gauge that has no series until one is set, even if it has no labels.
func (b *builder) gaugeVec(name, help string, labels ...string) *prometheus.GaugeVec {
	vec := prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help}, labels)
	b.register(vec)
	return vec
}

// counters creates a counter for each value of a label, and one for "other".
func (b *builder) counters(name, help, label string, values []string) family[prometheus.Counter] {
	vec := prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}, []string{label})
	b.register(vec)
	return familyOf(vec.WithLabelValues, values)
}

// gauges creates a gauge for each value of a label, and one for "other".
func (b *builder) gauges(name, help, label string, values []string) family[prometheus.Gauge] {
	return familyOf(b.gaugeVec(name, help, label).WithLabelValues, values)
}

// family holds the series of one instrument by label value. It is immutable, so it is read without
// a lock.
type family[T any] struct {
	byValue map[string]T
	other   T
}

func familyOf[T any](series func(...string) T, values []string) family[T] {
	f := family[T]{byValue: make(map[string]T), other: series(other)}
	for _, v := range values {
		f.byValue[v] = series(v)
	}
	return f
}

// get returns the series of a value, or that of "other" for an unknown value.
func (f family[T]) get(value string) T {
	if series, ok := f.byValue[value]; ok {
		return series
	}
	return f.other
}

// setOneHot sets the gauge of value to 1, and the rest of the family to 0.
func setOneHot(f family[prometheus.Gauge], value string) {
	for v, g := range f.byValue {
		g.Set(boolValue(v == value))
	}
	_, known := f.byValue[value]
	f.other.Set(boolValue(!known))
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// stringsOf returns the String of each element, for use as label values.
func stringsOf[T interface{ String() string }](values []T) []string {
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = v.String()
	}
	return out
}
