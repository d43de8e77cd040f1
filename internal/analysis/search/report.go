package search

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/analysis/series"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// Values of the keys "command" and "for" of a report.
const (
	Command    = "search"
	ForRates   = "rate"
	ForOutages = "outage"
)

// Summary is the text of a result. Package searchdoc writes its sentences.
type Summary struct {
	Name     string        `json:"name"`      // name of the profile
	Dir      string        `json:"directory"` // directory of all runs
	Headline string        `json:"headline"`
	Details  []string      `json:"details"` // lines below the headline: confidence, knee, bottleneck
	Notes    []string      `json:"notes"`   // what the search changed in the profile
	Next     []series.Next `json:"next"`

	BottleneckDetail string `json:"bottleneck_detail,omitempty"` // the line of Details that repeats RateReport.Bottleneck
}

// RateReport is the result of a rate search.
type RateReport struct {
	Conditions
	Scope

	Command   string   `json:"command"`
	For       string   `json:"for"`
	Sustained float64  `json:"sustained_per_second"`  // 0 if no rate was sustained
	Missed    *float64 `json:"missed_per_second"`     // lowest rate that failed; null when every rate was sustained
	OwnLimit  bool     `json:"own_limit"`             // the failed rate exceeded spillway's own limit on its machine
	AtMaxRate bool     `json:"at_max_rate,omitempty"` // --max-rate allows no more than Sustained
	Doubts    Doubts   `json:"doubts,omitzero"`
	NoRate    *NoRate  `json:"no_rate,omitempty"`
	// NotJudged names the messages that Sustained does not cover. It is nil if there are none.
	NotJudged []string `json:"not_judged,omitempty"`
	// Knee is the rate above which every tested one has more than twice the sojourn p99 of the lowest, or else
	// Sustained. It is null with fewer than two sustained rates.
	Knee *float64 `json:"knee_per_second"`
	// Bottleneck is that of the lowest failed rate that names one, and BottleneckRate is that rate.
	// Both are null if no rate failed, or if no run names one.
	Bottleneck     *result.Bottleneck `json:"bottleneck"`
	BottleneckRate *float64           `json:"bottleneck_rate_per_second"`
	Advice         *result.Advice     `json:"advice"` // the simulation of the run at that rate, or null
	Summary        Summary            `json:"summary"`
	Rates          []RatePoint        `json:"rates"`  // ascending
	Probes         []RateProbe        `json:"probes"` // in the order of the runs
	Reused         series.Reused      `json:"reused,omitzero"`
}

// Figures are what one run has measured, or the medians of several. A value without samples is null.
type Figures struct {
	Goodput *float64 `json:"goodput_per_second"`
	P50     *float64 `json:"sojourn_p50_seconds"`
	P95     *float64 `json:"sojourn_p95_seconds"`
	P99     *float64 `json:"sojourn_p99_seconds"`

	OfClasses map[string]*float64 `json:"class_objectives,omitempty"` // the metrics of classes that have an objective, by path
	// Unhandled has the messages that the percentiles leave out. For a rate, it is that of the last run with its outcome.
	Unhandled *result.Unhandled `json:"unhandled,omitempty"`
}

// RatePoint is one offered rate, with the medians of its valid runs.
type RatePoint struct {
	Rate     float64 `json:"rate_per_second"`
	Holds    bool    `json:"holds"`     // most of its runs passed
	OwnLimit bool    `json:"own_limit"` // spillway could not offer this rate
	Because  string  `json:"because"`   // why it failed; "" if it holds
	Figures

	Bottleneck *result.Bottleneck `json:"bottleneck"`
	Dirs       []string           `json:"directories"` // directories of its runs, relative to that of the search
}

// RateProbe is one run.
type RateProbe struct {
	Rate    float64 `json:"rate_per_second"`
	Holds   bool    `json:"holds"`
	Growth  float64 `json:"age_growth"` // growth of the waiting time, in seconds per second
	Because string  `json:"because"`    // why it failed; "" if it holds
	Failure Failure `json:"failure,omitzero"`
	Run     string  `json:"run"`
}

// OutageReport is the result of an outage search.
type OutageReport struct {
	Conditions
	Scope

	Command string       `json:"command"`
	For     string       `json:"for"`
	Fault   string       `json:"fault"`
	Summary Summary      `json:"summary"`
	Loads   []LoadReport `json:"loads"`

	Reused series.Reused `json:"reused,omitzero"`
}

// LoadReport is the result of an outage search at one load.
type LoadReport struct {
	Rate     float64       `json:"rate_per_second"`
	Survived float64       `json:"survived_seconds"` // 0 if no outage was survived
	Missed   *float64      `json:"missed_seconds"`   // shortest outage that failed; null when every outage was survived
	Probes   []OutageProbe `json:"probes"`

	Doubts     Doubts      `json:"doubts,omitzero"`
	Shortening *Shortening `json:"shortening,omitempty"`
}

// OutageProbe is one run of an outage search.
type OutageProbe struct {
	Figures

	Outage                float64            `json:"outage_seconds"`
	Holds                 bool               `json:"holds"`
	RecoverySeconds       *float64           `json:"recovery_seconds"` // from the end of the outage; null if not observed
	RemainingDrainSeconds *float64           `json:"backlog_seconds"`  // estimated drain time after the load; null if drained or growing
	Because               string             `json:"because"`
	Failure               Failure            `json:"failure,omitzero"`
	Run                   string             `json:"run"`
	Dir                   string             `json:"directory"` // directory of the run, relative to that of the search
	Bottleneck            *result.Bottleneck `json:"bottleneck"`
}

// RateReport returns the result of a search for a rate. It lacks the sentences.
func (s *Series) RateReport(next []series.Next) *RateReport {
	search := s.Searches[0]
	low, high := search.Answer()
	out := &RateReport{
		Command:    Command,
		For:        ForRates,
		Conditions: s.Conditions(),
		Scope:      s.scope(),
		Reused:     s.Reused,
		Sustained:  low,
		Missed:     result.Number(high),
		OwnLimit:   search.HitOwnLimit(high),
		AtMaxRate:  low > 0 && low == search.Max,
		Doubts:     search.doubts(),
		NoRate:     search.NoRate(),
		NotJudged:  search.NotJudged(),
		Knee:       search.Knee(),
		Summary:    s.summary(next),
		Rates:      search.Points(),
		Probes:     make([]RateProbe, len(search.Probes)),
	}

	if b, at := search.Bottleneck(); b != nil {
		out.Bottleneck = b
		out.BottleneckRate = &at
		out.Advice = search.advice
	}
	for i, p := range search.Probes {
		out.Probes[i] = RateProbe{p.Value, p.Holds, p.Growth, "", p.Failure, p.Run}
	}
	return out
}

// OutageReport returns the result of a search for an outage, with every load. It lacks the sentences.
func (s *Series) OutageReport(next []series.Next) *OutageReport {
	goal, _ := s.Searches[0].Goal.(Outage)
	out := &OutageReport{Command: Command, For: ForOutages, Fault: goal.Fault.Kind, Conditions: s.Conditions(), Scope: s.scope(), Summary: s.summary(next), Reused: s.Reused}
	for _, search := range s.Searches {
		out.Loads = append(out.Loads, search.loadReport())
	}
	return out
}

func (s *Series) summary(next []series.Next) Summary {
	first := s.Searches[0]
	return Summary{Name: first.ProfileFor(first.First).Name, Dir: s.Dir, Next: append([]series.Next{}, next...)}
}

func (s *Search) loadReport() LoadReport {
	low, high := s.Answer()
	load := LoadReport{s.ProfileFor(s.First).Load.Rate, low, result.Number(high), make([]OutageProbe, len(s.Probes)), s.doubts(), s.shortening()}
	for k, p := range s.Probes {
		load.Probes[k] = OutageProbe{p.Figures, p.Value, p.Holds, p.RecoverySeconds, p.RemainingDrainSeconds, "", p.Failure, p.Run, p.Dir, p.Bottleneck}
	}
	return load
}

// Values returns the tested values in ascending order.
func (s *Search) Values() []float64 {
	values := make([]float64, len(s.Probes))
	for i, p := range s.Probes {
		values[i] = p.Value
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// Points returns the tested rates in ascending order.
func (s *Search) Points() []RatePoint {
	points := []RatePoint{}
	for _, value := range s.Values() {
		probes := s.probesAt(value)
		passed, failed := s.Votes(value)
		point := RatePoint{
			Rate: value, Holds: passed > failed,
			Goodput: medianOfProbes(probes, func(p Probe) *float64 { return p.Goodput }),
			P50:     medianOfProbes(probes, func(p Probe) *float64 { return p.P50 }),
			P95:     medianOfProbes(probes, func(p Probe) *float64 { return p.P95 }),
			P99:     medianOfProbes(probes, func(p Probe) *float64 { return p.P99 }),
		}
		point.OfClasses = medianOfClasses(probes)
		if !point.Holds {
			point.OwnLimit = s.HitOwnLimit(value)
		}
		for _, p := range probes {
			point.Dirs = append(point.Dirs, p.Dir)
			if p.Holds == point.Holds {
				point.Unhandled = p.Unhandled
			}
			if p.Holds == point.Holds && !point.Bottleneck.Identified() {
				point.Bottleneck = cmp.Or(p.Bottleneck, point.Bottleneck)
			}
		}
		points = append(points, point)
	}
	return points
}

func (s *Search) probesAt(value float64) []Probe {
	return slices.DeleteFunc(slices.Clone(s.Probes), func(p Probe) bool { return p.Value != value })
}

func medianOfProbes(probes []Probe, value func(Probe) *float64) *float64 {
	var values []float64
	for _, p := range probes {
		if x := value(p); x != nil {
			values = append(values, *x)
		}
	}
	if len(values) == 0 {
		return nil
	}
	return result.Number(stats.Median(values))
}

// kneeFactor is the factor by which the sojourn p99 at the knee may exceed that of the lowest
// tested rate.
const kneeFactor = 2

// Knee returns RateReport.Knee.
func (s *Search) Knee() *float64 {
	low, _ := s.Answer()
	points := slices.DeleteFunc(s.Points(), func(p RatePoint) bool { return p.P99 == nil })
	if len(points) < 2 || points[1].Rate > low {
		return nil
	}
	var knee float64
	for _, p := range points { // a slow run between two fast ones is no knee
		if *p.P99 <= kneeFactor**points[0].P99 {
			knee = min(p.Rate, low)
		}
	}
	return &knee
}

// Bottleneck returns the bottleneck at the limit, and the value at which it was seen. Just above
// the limit a backlog may be too small to show its cause, so Bottleneck takes the lowest failed
// value whose runs identified one. It returns nil if no value failed, or if spillway's own limit
// came first.
func (s *Search) Bottleneck() (b *result.Bottleneck, value float64) {
	_, high := s.Answer()
	if math.IsInf(high, 1) || s.HitOwnLimit(high) {
		return nil, 0
	}
	for _, p := range s.Points() {
		switch {
		case p.Holds || p.Bottleneck == nil:
		case p.Bottleneck.Identified():
			return p.Bottleneck, p.Rate
		case b == nil:
			b = p.Bottleneck
			value = p.Rate
		}
	}
	return b, value
}
