package remotewrite

import (
	"slices"
	"strconv"
	"strings"

	dto "github.com/prometheus/client_model/go"
)

// Sample is the value of a series at one time.
type Sample struct {
	series *series
	at     int64 // Unix milliseconds
	value  float64
	native *dto.Histogram // if set, the sample is this native histogram, and not value

	receipts *receipts // set in the last live sample of a time
}

type label struct{ name, value string }

// series is a metric name with a set of labels. It is immutable, and shared by its samples.
type series struct {
	name          string
	labels        []label // without the name; sorted
	encodedLabels []byte  // name and labels, as fields of a TimeSeries message
}

// index holds series by name and labels.
type index map[string]*series

// get returns the series that has the name and the labels of both pairs and extra. It creates the
// series on first use.
func (ix index) get(name string, pairs []*dto.LabelPair, extra ...label) *series {
	key := append(make([]byte, 0, 256), name...)
	for _, p := range pairs {
		key = append(append(append(append(key, 0xff), p.GetName()...), 0xff), p.GetValue()...) // a safe separator: 0xff never occurs in UTF-8
	}
	for _, l := range extra {
		key = append(append(append(append(key, 0xff), l.name...), 0xff), l.value...)
	}
	s := ix[string(key)]
	if s == nil {
		s = newSeries(name, pairs, extra)
		ix[string(key)] = s
	}
	return s
}

func newSeries(name string, pairs []*dto.LabelPair, extra []label) *series {
	labels := slices.Clone(extra)
	for _, p := range pairs {
		labels = append(labels, label{p.GetName(), p.GetValue()})
	}
	labels = slices.DeleteFunc(labels, func(l label) bool { return l.value == "" }) // the specification forbids empty label values
	slices.SortFunc(labels, byName)
	withName := append([]label{{"__name__", name}}, labels...)
	slices.SortFunc(withName, byName)
	return &series{name: name, labels: labels, encodedLabels: encodeLabels(withName)}
}

func byName(a, b label) int { return strings.Compare(a.name, b.name) }

// flatten returns the samples that a scrape would store. Histograms are in the classic form, since
// a receiver without native histograms fails a request that has one.
func (ix index) flatten(families []*dto.MetricFamily, at int64) (samples []Sample) {
	for _, f := range families {
		for _, m := range f.GetMetric() {
			add := func(suffix string, value float64, more ...label) {
				samples = append(samples, Sample{series: ix.get(f.GetName()+suffix, m.GetLabel(), more...), at: at, value: value})
			}
			switch {
			case m.Counter != nil:
				add("", m.GetCounter().GetValue())
			case m.Gauge != nil:
				add("", m.GetGauge().GetValue())
			case m.Untyped != nil:
				add("", m.GetUntyped().GetValue())
			case m.Histogram != nil:
				flattenHistogram(f.GetName(), m.GetHistogram(), add)
			}
		}
	}
	return samples
}

// nativeHistograms returns the samples that a scrape with native histograms would store besides those
// of flatten.
func (ix index) nativeHistograms(families []*dto.MetricFamily, at int64) (samples []Sample) {
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if h := m.GetHistogram(); h != nil && h.Schema != nil {
				samples = append(samples, Sample{series: ix.get(f.GetName(), m.GetLabel()), at: at, native: h})
			}
		}
	}
	return samples
}

func flattenHistogram(metric string, h *dto.Histogram, add func(suffix string, value float64, more ...label)) {
	for _, b := range bucketsOf(metric, h) {
		add("_bucket", float64(b.count), label{"le", formatBound(b.bound)})
	}
	add("_bucket", float64(h.GetSampleCount()), label{"le", "+Inf"})
	add("_sum", h.GetSampleSum())
	add("_count", float64(h.GetSampleCount()))
}

// formatBound formats a bucket's bound as Prometheus 3 stores a scraped one: 1 is "1.0".
func formatBound(bound float64) string {
	text := strconv.FormatFloat(bound, 'g', -1, 64)
	if !strings.ContainsAny(text, ".e") {
		text += ".0"
	}
	return text
}
