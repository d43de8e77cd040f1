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
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/unfinished"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/workers/retry"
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
	// ValueText formats a value with its unit, and VerdictText the outcome of a probe.
	ValueText(value float64) string
	VerdictText(p Probe) string
}

// Probe is the outcome of one run. Fields marked "rate" or "outage" are set only by that Goal.
type Probe struct {
	Figures

	Value                 float64 // the tested value
	Holds                 bool
	Because               string   // why it failed; "" if it holds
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

	advice *result.Advice // set by Series.Advise
}

// IsRate reports whether the search is for a rate, and not for an outage.
func (s *Search) IsRate() bool {
	_, ok := s.Goal.(Rate)
	return ok
}

// Next returns the next value to test, or false when the interval is narrow enough, the runs are
// used up, or no rate will do. Otherwise it never ends a search whose lowest failed value rests on one noisy run.
func (s *Search) Next() (value float64, more bool) {
	if s.NoRate() != nil {
		return 0, false
	}
	low, high := s.Answer()
	value, more = s.narrowInterval(low, high)
	// Noise that began with the last run may be brief, so that run is repeated at once. Otherwise the repeat waits until
	// the end, since it is needless if a lower value fails too.
	isTimeToRepeat := !more || s.noiseJustBegan()
	if s.restsOnOneNoisyRun(high) && isTimeToRepeat {
		return high, true
	}
	return value, more
}

// narrowInterval returns the next value to test between low and high, which are the results of Answer. It doubles
// or halves the value until one has held and one has failed, and then bisects at the geometric mean. A guess from
// nearGoodput takes precedence over halving and bisecting.
//
// Noise matters most at the ends of the interval, so an end whose only run was not decisive is tested again, and a
// third time if the two runs disagree.
func (s *Search) narrowInterval(low, high float64) (value float64, more bool) {
	noneHeld := low == 0
	noneFailed := math.IsInf(high, 1)
	switch guess := s.nearGoodput(low, high); {
	case len(s.Probes) >= s.maxProbes():
		return 0, false
	case len(s.Probes) == 0:
		return s.First, true
	case s.Tied(high):
		return high, true
	case s.Max > 0 && low >= s.Max:
		return s.retestAtMax(low, high)
	case noneFailed:
		return s.Clamp(low * stepFactor), true
	case guess > 0:
		return guess, true
	case noneHeld && high > s.Min && !s.isLowerValueFutile(high):
		return s.Clamp(high / stepFactor), true
	case low > 0 && high/low > s.Resolution:
		return s.Clamp(math.Sqrt(low * high)), true
	default:
		return s.endToRetest(low, high)
	}
}

// goodputFactors give the rates to try after an overload, as multiples of its goodput. They are so close
// together that the search is over if one holds and the next fails (see rateResolution). They skip the rates within
// about 2 % above the goodput, where a short run passes or fails by chance.
var goodputFactors = []float64{0.99, 1.028, 1.067}

// nearGoodput returns an untested rate between low and high that is near the goodput of the first
// overloaded run, or 0. Consumers that fall behind work at their limit, so that goodput is a good
// guess. If the guess is wrong, bisection still finds the limit.
func (s *Search) nearGoodput(low, high float64) float64 {
	i := slices.IndexFunc(s.Probes, func(p Probe) bool {
		isClearOverload := p.Value >= high && p.FellBehind && p.Decisive
		return isClearOverload && p.Goodput != nil
	})
	isNarrowEnough := high <= low*s.Resolution
	if i < 0 || isNarrowEnough {
		return 0
	}

	capacity := s.Probes[i].Goodput
	if k := slices.IndexFunc(s.Probes, func(p Probe) bool { return p.classCapacity != nil }); k >= 0 { // the other classes add to the goodput
		capacity = s.Probes[k].classCapacity
	}
	for _, factor := range goodputFactors {
		if rate := s.Clamp(*capacity * factor); low < rate && rate < high {
			return rate
		}
	}
	return 0
}

// futileAfter is the number of values, each half the one before, that must fail without a growing
// backlog before lower values count as futile.
const futileAfter = 3

// isLowerValueFutile reports whether the next lower value would need a long run and still fail,
// because load is not the cause of the failures. It covers the failures whose cause
// NoRate cannot prove, such as parked messages. It is called only while every value has failed.
func (s *Search) isLowerValueFutile(high float64) bool {
	needsLongRun := high/stepFactor < s.SlowBelow
	failedWithoutBacklog := slices.DeleteFunc(s.Values(), s.fellBehind)
	return needsLongRun && len(failedWithoutBacklog) >= futileAfter
}

// fellBehind reports whether the backlog grew in a run of the value.
func (s *Search) fellBehind(value float64) bool {
	return slices.ContainsFunc(s.Probes, func(p Probe) bool { return p.Value == value && p.FellBehind })
}

// Clamp rounds a value to three significant digits and limits it to the bounds.
func (s *Search) Clamp(value float64) float64 {
	value, _ = strconv.ParseFloat(strconv.FormatFloat(value, 'g', significantDigits, 64), 64) // a formatted float always parses
	value = max(s.Min, value)
	if s.Max > 0 {
		value = min(value, s.Max)
	}
	return value
}

// endToRetest returns an end of the interval whose only run was not decisive, or false if there is
// none.
func (s *Search) endToRetest(low, high float64) (value float64, more bool) {
	for _, end := range []float64{low, high} {
		if probes := s.probesAt(end); len(probes) == 1 && !probes[0].Decisive {
			return end, true
		}
	}
	return 0, false
}

// retestAtMax is endToRetest for a search whose maximum has held. The longest outage takes too long to repeat.
func (s *Search) retestAtMax(low, high float64) (value float64, more bool) {
	if !s.IsRate() {
		return 0, false
	}
	return s.endToRetest(low, high)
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

// FailureReason returns the reason of the last failed run at a value. It says so if other runs
// passed, since the medians of all runs may then look sound.
func (s *Search) FailureReason(value float64) (why string) {
	if failures := s.failuresAt(value); len(failures) > 0 {
		why = failures[len(failures)-1].Because
	}
	if passed, failed := s.Votes(value); passed > 0 && failed > 0 {
		return fmt.Sprintf("in %d of %d runs, %s", failed, passed+failed, why)
	}
	return why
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

// StartFrom starts the search at the result of a previous one, since similar loads have similar
// limits.
func (s *Search) StartFrom(previous *Search) {
	low, _ := previous.Answer()
	s.First = max(low, s.Min)
}

// Remaining estimates the values still to be tested, assuming that the limit is in the middle of the
// remaining range. It is used for progress estimates.
func (s *Search) Remaining() []float64 {
	var ahead []float64
	guess := *s
	guess.Probes = slices.Clone(s.Probes)
	limit := s.guessLimit()
	for value, more := guess.Next(); more; value, more = guess.Next() {
		guess.Probes = append(guess.Probes, Probe{Value: value, Holds: value <= limit, FellBehind: value > limit})
		ahead = append(ahead, value)
	}
	return ahead
}

// guessLimit guesses where the limit is. It assumes that the limit is within one step of the values
// tested so far or, before any run, just below First.
func (s *Search) guessLimit() float64 {
	low, high := s.Answer()
	switch halfStep := math.Sqrt(stepFactor); {
	case len(s.Probes) == 0:
		return s.First / halfStep
	case math.IsInf(high, 1):
		return low * halfStep
	case low == 0:
		return high / halfStep
	default:
		return math.Sqrt(low * high)
	}
}

// ErrUndecided is returned for a run that neither confirms nor refutes its value.
var ErrUndecided = errors.New("is inconclusive")

// judgeCommon performs the checks common to all goals: the run is valid, no objective is missed, and no
// message was shed or, unless an objective allows it, parked after retries. Errors wrap ErrUndecided.
func judgeCommon(r *result.Result, slos []profile.Threshold, value float64) (Probe, error) {
	probe := Probe{Value: value, Holds: true, Run: r.Run.ID}
	if r.Verdict == result.Invalid || r.Interrupted() {
		return probe, fmt.Errorf("run %s %w: %s", r.Run.ID, ErrUndecided, cmp.Or(describe.FirstError(r), "its measurement is invalid"))
	}
	probe.Goodput = r.Handled()
	probe.Bottleneck = r.Bottleneck
	// With expect.busy_machine, a CPU shortage is only a warning, and the run stays valid.
	if i := slices.IndexFunc(r.Findings, result.Finding.IsOwnLimit); i >= 0 {
		probe.CPUShortage = r.Findings[i].Code
	}
	if l := r.Latency.Sojourn; l != nil {
		probe.P50 = result.Number(l.P50)
		probe.P95 = result.Number(l.P95)
		probe.P99 = result.Number(l.P99)
	}
	probe.Unhandled = r.Unhandled
	probe.OfClasses = classObjectives(r, slos)
	for i, o := range result.Evaluate(slos, r) {
		switch {
		case o.Undecided:
			probe.unknown = result.Joined("; ", o.UndecidedText(), describe.UndecidedFix(r, o))
		case !o.OK:
			probe.markFailed("%s does not hold (observed %s)%s", profile.WithShortNames(o.Expression), o.Text(), whyMissed(r, slos[i].Path, o))
		}
	}
	if r.Messages.Shed > 0 {
		probe.markFailed("%d messages were never sent", r.Messages.Shed)
	}
	if r.DroppedByBroker() > 0 {
		probe.markFailed("%s", describe.Drops(r))
	}
	if parked := parkedByLoad(r); parked > 0 && !allowsParked(slos, parked) {
		probe.markFailed("%d messages were parked%s", parked, whyParked(r))
	}
	return probe, nil
}

// checkDecided returns an error that wraps ErrUndecided if an objective is unknown, and nothing else fails the probe.
func checkDecided(p Probe) error {
	if p.Holds && p.unknown != "" {
		return fmt.Errorf("run %s %w: %s", p.Run, ErrUndecided, p.unknown)
	}
	return nil
}

// whyMissed returns the end of a sentence on a missed objective, if messages that were not handled are the cause.
func whyMissed(r *result.Result, path string, o result.ThresholdOutcome) string {
	switch u := r.UnhandledAt(path); {
	case strings.HasPrefix(path, "messages.parked"):
		return whyParked(r)
	case u == nil || u.Failed()+u.Unfinished == 0 || o.Observed != nil:
		return ""
	case u.Parked > 0:
		return ", as " + u.Text() + whyParked(r)
	default:
		return ", as " + u.Text()
	}
}

// whyParked returns the cause and the fix after a colon, or "".
func whyParked(r *result.Result) string {
	if text := describe.ParkedProblem(r).Text(); text != "" {
		return ": " + text
	}
	return ""
}

// parkedByLoad returns the number of messages parked for a reason other than their content.
// Messages that a later redrive recovered still count, since the load was not sustained. If 100 were parked
// before the redrive, and 3 poison messages were parked again after it, the load has parked 97.
func parkedByLoad(r *result.Result) int64 {
	n := r.Messages.Parked
	if r.Redrive != nil {
		n = max(n, r.Redrive.Parked)
	}
	for _, reason := range retry.PermanentReasons() {
		n -= r.Messages.ParkedByReason[string(reason)]
	}
	return max(0, n)
}

// markFailed marks the probe as failed. Only the first reason is kept.
func (p *Probe) markFailed(format string, args ...any) {
	if p.Holds {
		p.Holds = false
		p.Because = fmt.Sprintf(format, args...)
	}
}
