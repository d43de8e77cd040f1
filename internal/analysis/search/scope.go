package search

import (
	"errors"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Conditions are what the runs of a search were given, and judged by. An answer of an earlier release has none.
type Conditions struct {
	Arrivals   string   `json:"arrivals,omitempty"` // see profile.Load.ArrivalProcess
	Objectives []string `json:"objectives,omitempty"`
	Ignored    []string `json:"ignored_thresholds,omitempty"` // see Series.Ignored
}

// Scope says what the runs of a search have shown besides its limit.
type Scope struct {
	Stopped   *Stop        `json:"stopped,omitempty"`
	Machine   compare.Busy `json:"machine,omitzero"`
	TooBusy   bool         `json:"too_busy,omitempty"`  // see Series.TooBusy
	Unchecked []string     `json:"unchecked,omitempty"` // the checks that a run could not make
	RunNotes  []string     `json:"run_notes"`           // which runs were lengthened, or ended early
}

// Stop is the value at which a search ended before it was complete.
type Stop struct {
	Value float64 `json:"value"`
	Cause string  `json:"cause"` // StopBroken, StopUndecided, or "" for an interruption or an error
}

// Causes of a Stop.
const (
	StopBroken    = "broken"
	StopUndecided = "undecided"
)

// Doubts say why the system's limit may be above the lowest failed value.
type Doubts struct {
	CPUShortage string `json:"cpu_shortage,omitempty"` // the code of the finding
	OnlyNoisy   bool   `json:"only_noisy,omitempty"`   // every run that failed was noisy
	// TooShortSeconds is the longest run, if that is too short for any lower rate.
	TooShortSeconds float64 `json:"too_short_seconds,omitempty"`
}

// Shortening describes the run of the longest survived outage, if topology.time_scale sped it up.
type Shortening struct {
	Scale         float64 `json:"scale"`
	UnscaledTimer string  `json:"unscaled_timer,omitempty"` // with one, the outage may not be survived at full length
}

// Conditions returns those of all runs.
func (s *Series) Conditions() Conditions {
	first := s.Searches[0]
	return Conditions{
		Arrivals:   first.ProfileFor(first.First).Load.ArrivalProcess(),
		Objectives: textsOf(s.SLOs),
		Ignored:    textsOf(s.Ignored),
	}
}

func textsOf(thresholds []profile.Threshold) (texts []string) {
	for _, t := range thresholds {
		texts = append(texts, t.Text)
	}
	return texts
}

func (s *Series) scope() Scope {
	scope := Scope{Stopped: s.Stopped, Machine: compare.BusyOf(s.Results...), TooBusy: s.TooBusy(), Unchecked: compare.Unchecked(s.Results...)}

	scope.RunNotes = []string{}
	first := s.Searches[0]
	if goal, ok := first.Goal.(Rate); ok && len(first.Probes) > 0 {
		scope.RunNotes = append(scope.RunNotes, slices.Concat(goal.lengthNotes(first.Values()), compare.ShortenedNotes(s.Results))...)
	}
	return scope
}

func stopAt(value float64, err error) *Stop {
	switch {
	case errors.Is(err, ErrBroken):
		return &Stop{value, StopBroken}
	case errors.Is(err, ErrUndecided):
		return &Stop{value, StopUndecided}
	default:
		return &Stop{Value: value}
	}
}

func (s *Search) doubts() (d Doubts) {
	_, high := s.Answer()
	failures := s.failuresAt(high)
	if slices.ContainsFunc(failures, func(p Probe) bool { return !p.noiseMayExplain() }) {
		return d
	}

	// A failure at spillway's own limit raises no doubt: it does not count as the system's limit.
	if i := slices.IndexFunc(failures, func(p Probe) bool { return p.CPUShortage != "" && !p.OwnLimit }); i >= 0 {
		d.CPUShortage = failures[i].CPUShortage
	}
	d.OnlyNoisy = s.failedOnlyInNoise(high) && !s.HitOwnLimit(high)
	if goal, ok := s.Goal.(Rate); ok && s.LongerRuns() > 0 {
		d.TooShortSeconds = goal.longestDuration().Seconds()
	}
	return d
}

// shortening returns nil unless a run has passed at the highest value that held, with shortened delays.
func (s *Search) shortening() *Shortening {
	low, _ := s.Answer()
	for _, p := range s.probesAt(low) {
		if !p.Holds || p.result == nil {
			continue
		}
		if scale, isShortened := p.result.TimeScale(); isShortened {
			return &Shortening{scale, firstUnscaledTimer(p.result)}
		}
	}
	return nil
}

func firstUnscaledTimer(r *result.Result) string {
	if timers := describe.Findings(r, result.CodeUnscaledTimer); len(timers) > 0 {
		return timers[0]
	}
	return ""
}
