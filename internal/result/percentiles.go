package result

import (
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math"
	"reflect"
	"slices"
	"strings"
)

// This file has the percentiles that are unknown for lack of samples. They are NaN here, and null in JSON.

// OmitPercentiles finds each latency with fewer than minSamples, and marks its percentiles as unknown.
func OmitPercentiles(r *Result, minSamples int64) {
	for _, l := range latenciesOf(r) {
		if l.Count < minSamples {
			l.omitPercentiles()
		}
	}
}

// LacksPercentiles reports whether OmitPercentiles has made any unknown.
func (r *Result) LacksPercentiles() bool {
	return slices.ContainsFunc(latenciesOf(r), (*Latency).LacksPercentiles)
}

// IsUnknownPercentile reports whether a path, such as latency_seconds.confirm.p99, names a percentile that is marked as unknown.
func (r *Result) IsUnknownPercentile(path string) bool {
	latency, _, isPercentile := strings.CutLast(path, ".p")
	if !isPercentile || typeAt(latency) != reflect.TypeFor[Latency]() {
		return false
	}
	median := valueAt(r, latency+".p50") // all percentiles of a latency are marked together
	return median.IsValid() && math.IsNaN(median.Float())
}

// latenciesOf returns the latencies that a run has measured.
func latenciesOf(r *Result) []*Latency {
	l := &r.Latency
	all := []*Latency{l.Confirm, l.Acceptance, l.Sojourn, l.SojournUncorrected, l.Service, l.ScheduleLag, l.RelayLag, l.DelayError, l.Response}
	for _, c := range r.Classes {
		if c != nil {
			all = append(all, c.Latency.Confirm, c.Latency.Sojourn, c.Latency.Service)
		}
	}
	if r.Subscribers != nil {
		all = append(all, r.Subscribers.Latency)
	}
	return slices.DeleteFunc(all, func(l *Latency) bool { return l == nil })
}

func (l *Latency) omitPercentiles() {
	l.roughMedian = l.P50
	l.P1 = nil
	for _, p := range []*float64{&l.P50, &l.P90, &l.P95, &l.P99, &l.P999} {
		*p = math.NaN()
	}
}

// LacksPercentiles reports whether the percentiles are unknown.
func (l *Latency) LacksPercentiles() bool { return math.IsNaN(l.P50) }

// RoughMedian returns the median however few the samples are, to size a further load by. It is not saved.
func (l *Latency) RoughMedian() float64 { return cmp.Or(l.roughMedian, l.P50) }

// plainLatency has the fields of Latency without its methods, to avoid recursion.
type plainLatency Latency

// MarshalJSON writes null for unknown percentiles.
func (l *Latency) MarshalJSON() ([]byte, error) {
	isUnknown := func(_ *jsontext.Encoder, x float64) bool { return math.IsNaN(x) && l.LacksPercentiles() }
	return json.Marshal((*plainLatency)(l), jsonOptions, json.WithMarshalers(json.JoinMarshalers(nullIf(isUnknown), unknownValues)))
}

// UnmarshalJSON keeps unknown percentiles from being read as 0.
func (l *Latency) UnmarshalJSON(text []byte) error {
	var stored struct {
		P50 jsontext.Value `json:"p50"`
	}
	err := cmp.Or(jsonv1.Unmarshal(text, (*plainLatency)(l)), jsonv1.Unmarshal(text, &stored))
	if string(stored.P50) == "null" {
		l.omitPercentiles()
	}
	return err
}
