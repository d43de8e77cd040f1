// Package search finds the limit of what a system sustains in one variable: the offered rate, or
// the length of an outage. It chooses the next value, builds the profile that tests it, judges the
// run, and returns an interval. Its end low is the highest value that held, or 0 if none did. Its end high is the
// lowest that failed, or infinity. A probe is one judged run. It hit spillway's own limit if spillway, and not the
// system under test, could not keep up.
//
// Series drives the search. It performs runs through a callback, so that simulations exercise the
// same code as real runs.
package search

import (
	"math"
	"slices"

	"spillway/internal/analysis/unfinished"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// MaxProbes limits the runs of a search: up to six to bracket the limit, four to bisect, and the
// rest to repeat the runs at the two ends of the interval.
const MaxProbes = 12

// Steps of a search.
const (
	stepFactor        = 2.0 // factor between probes until the limit is bracketed
	significantDigits = 3   // significant digits of tested values, so that they print exactly
)

// Goal defines what a search tests.
type Goal interface {
	// ProfileFor returns the profile that tests a value.
	ProfileFor(value float64) *profile.Profile
	// Judge decides from a run whether the value holds. Errors wrap ErrUndecided.
	Judge(r *result.Result, s *result.Series, slos []profile.Threshold, value float64) (Probe, error)
	// FailsEarly reports whether the load phase alone shows that the value fails, so that the drain
	// can be skipped.
	FailsEarly(s *result.Series, value float64) bool
	// ValueText formats a value with its unit.
	ValueText(value float64) string
}

// Probe is the outcome of one run. Fields marked "rate" or "outage" are set only by that Goal.
type Probe struct {
	Figures

	Value                 float64 // the tested value
	Holds                 bool
	Failure               Failure  // zero if it holds
	OwnLimit              bool     // spillway reached its own limit, not that of the system under test
	Decisive              bool     // the outcome is so clear that another run is unlikely to disagree
	Run                   string   // run id
	RemainingDrainSeconds *float64 // outage: estimated seconds that the backlog needs to drain after the load; nil if it has drained or does not shrink
	Growth                float64  // rate: growth of the waiting time, in seconds per second
	RecoverySeconds       *float64 // outage: seconds from the end of the outage to recovery; nil if not observed
	CPUShortage           string   // code of a CPU shortage finding in an otherwise valid run, or ""
	FellBehind            bool     // rate: the backlog grew
	Noisy                 bool     // other work on the machine affected its timings; see compare.Busy

	Dir        string // directory of the run, relative to Series.Dir
	Bottleneck *result.Bottleneck

	result  *result.Result // as it was judged
	miss    *miss          // rate: the worst missed objective, or nil
	unknown string         // which objective the run left open, why, and what would decide it; or ""

	fewFellBehind bool                   // rate: a wait grew, but not that of most messages
	classCapacity *float64               // rate: the highest rate for the class that alone fell behind, or nil
	rareClasses   []unfinished.RareClass // rate: those of which the run had too few messages
	ignoredShare  float64                // rate: the share of the messages that a service took without a visible result
	sawOnlyAcks   bool                   // rate: the run took a service's acks for the end of its work
}

// Search is a goal with its bounds and the probes (judged runs) so far.
type Search struct {
	Goal

	First      float64 // the first value to test
	Min, Max   float64 // bounds of the tested values; a Max of 0 means none
	SlowBelow  float64 // values below this need longer runs than the default; see isLowerValueFutile
	Resolution float64 // ratio of the interval's two ends at which the search stops; above 1
	Probes     []Probe

	predict  Predictor      // nil without a model
	expected *Expectation   // what it has said after the first run, or nil
	leap     float64        // replaces stepFactor upwards, unless it is 0
	advice   *result.Advice // set by Series.Advise
}

// IsRate reports whether the search is for a rate, and not for an outage.
func (s *Search) IsRate() bool {
	_, ok := s.Goal.(Rate)
	return ok
}

// Answer returns the highest value that held, or 0, and the lowest that failed, or infinity. A
// value holds if most of its runs passed and no lower value failed.
func (s *Search) Answer() (low, high float64) {
	high = math.Inf(1)
	for _, p := range s.Probes {
		if passed, failed := s.Votes(p.Value); passed <= failed {
			high = min(high, p.Value)
		}
	}
	for _, p := range s.Probes {
		if p.Value < high {
			low = max(low, p.Value)
		}
	}
	return low, high
}

// HitOwnLimit reports whether a value has failed runs, all of them because of spillway's own limit.
func (s *Search) HitOwnLimit(value float64) bool {
	failures := s.failuresAt(value)
	return len(failures) > 0 && !slices.ContainsFunc(failures, func(p Probe) bool { return !p.OwnLimit })
}

func (s *Search) failuresAt(value float64) []Probe {
	return slices.DeleteFunc(s.probesAt(value), func(p Probe) bool { return p.Holds })
}

// RunsAt returns the number of runs at a value.
func (s *Search) RunsAt(value float64) int {
	passed, failed := s.Votes(value)
	return passed + failed
}

// Tied reports whether equally many runs of a value passed and failed.
func (s *Search) Tied(value float64) bool {
	passed, failed := s.Votes(value)
	return passed > 0 && passed == failed
}

// Votes counts the runs of a value that passed, and those that failed.
func (s *Search) Votes(value float64) (passed, failed int) {
	for _, p := range s.Probes {
		switch {
		case p.Value != value:
		case p.Holds:
			passed++
		default:
			failed++
		}
	}
	return passed, failed
}
