// Package search finds the edge between what a system sustains and what it does not, over one number: the rate of a load, or the length
// of an outage. It says which value to try next, which profile tries it, and what a run says of it, and answers with an interval.
// Series is the loop. It makes its runs through a function, so that simulations test the same code as real runs.
package search

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// MaxProbes bounds a search: up to six to find both sides of the edge, four to close in on it, and the rest again at its ends.
const MaxProbes = 12

// Steps of a search.
const (
	stride = 2.0 // from one probe to the next while only one side of the edge is known
	digits = 3   // of the values that are tried, so that what is printed is what was run
)

// Goal is what a search asks of a value, and how it speaks of it.
type Goal interface {
	// Try returns the profile that tries a value.
	Try(at float64) *profile.Profile
	// Judge tells from a run of it whether the value holds. Errors wrap ErrUndecided.
	Judge(r *result.Result, s *result.Series, slos []profile.Threshold, at float64) (Probe, error)
	// Hopeless tells from the load of a run alone that the value does not hold, whatever comes of the backlog.
	Hopeless(s *result.Series, at float64) bool
	// Value writes a value with its unit, Verdict what came of a probe, and Sentence the answer.
	// Own says that spillway did not get to the upper end itself. A lower end of 0 is none.
	Value(at float64) string
	Verdict(p Probe) string
	Sentence(low, high float64, own bool) string
}

// Probe is one run.
type Probe struct {
	At      float64 // the value
	Holds   bool
	Because string   // why it does not; "" when it does
	Own     bool     // it is spillway that did not get so far on its machine, and not what it tests
	Clear   bool     // another run would hardly say otherwise
	Run     string   // its id
	Rest    *float64 // of an outage: seconds from the end of the load until the backlog would be gone; nil when it is, or grows
	Growth  float64  // of a rate: seconds by which messages waited longer each second
	Back    *float64 // of an outage: seconds from its end to the recovery; nil when that was not seen
	Strain  string   // code of a finding that spillway was short of CPU in a run that counts all the same; "" for none
	Behind  bool     // of a rate: the backlog grew

	Dir           string   // of the run, relative to that of the series
	Goodput       *float64 // nil without samples, as are the next
	P50, P95, P99 *float64 // of the sojourn, in seconds
	Bottleneck    *result.Bottleneck
}

// Search is what is asked, and the probes so far.
type Search struct {
	Goal

	First    float64 // is tried first
	Min, Max float64 // nothing beyond them is tried; a Max of 0 is no bound
	Slow     float64 // values below it take longer runs
	Close    float64 // ratio of the answer's two ends at which it is close enough, above 1
	Probes   []Probe
}

// Next returns the value to try, and false when the answer is as close as it gets or MaxProbes have been made. An end of the answer of which one run
// was not clear is tried twice, as chance decides most there, and a third time when the two runs disagree.
func (s *Search) Next() (at float64, more bool) {
	low, high := s.Answer()
	switch {
	case len(s.Probes) >= MaxProbes:
		return 0, false
	case len(s.Probes) == 0:
		return s.First, true
	case s.Split(high):
		return high, true
	case s.Max > 0 && low >= s.Max:
		return 0, false
	case math.IsInf(high, 1):
		return s.Within(low * stride), true
	case low == 0 && high > s.Min && !s.futile(high):
		return s.Within(high / stride), true
	case low > 0 && high/low > s.Close:
		return s.Within(math.Sqrt(low * high)), true
	default:
		return s.again(low, high)
	}
}

// futileAfter is the number of values, each half the one before, that must fail without a growing backlog.
const futileAfter = 3

// futile reports whether the next lower value would take a long run and fail all the same: load is not the reason
// for the failures, as with an objective below the handler time.
func (s *Search) futile(high float64) bool {
	return high/stride < s.Slow && len(slices.DeleteFunc(s.values(), s.behind)) >= futileAfter
}

// behind reports whether the backlog grew in a run of the value.
func (s *Search) behind(at float64) bool {
	return slices.ContainsFunc(s.Probes, func(p Probe) bool { return p.At == at && p.Behind })
}

// Within rounds a value, through its text so that it is the number that a person would write, and keeps it between the bounds.
func (s *Search) Within(at float64) float64 {
	at, _ = strconv.ParseFloat(strconv.FormatFloat(at, 'g', digits, 64), 64) // a text of a number is one
	at = max(s.Min, at)
	if s.Max > 0 {
		at = min(at, s.Max)
	}
	return at
}

// again returns an end of the answer that one run alone speaks for.
func (s *Search) again(low, high float64) (at float64, more bool) {
	for _, end := range []float64{low, high} {
		if s.Tries(end) == 1 && !s.isClear(end) {
			return end, true
		}
	}
	return 0, false
}

// isClear reports whether a run of the value was clear.
func (s *Search) isClear(at float64) bool {
	return slices.ContainsFunc(s.Probes, func(p Probe) bool { return p.At == at && p.Clear })
}

// Answer returns the highest value that held, 0 for none, and the lowest that did not, infinite for none. A value holds when more of its
// runs held than did not, and fails with every value above it.
func (s *Search) Answer() (low, high float64) {
	high = math.Inf(1)
	for _, p := range s.Probes {
		if held, failed := s.votes(p.At); held <= failed {
			high = min(high, p.At)
		}
	}
	for _, p := range s.Probes {
		if p.At < high {
			low = max(low, p.At)
		}
	}
	return low, high
}

// Own reports whether no run at a value failed for another reason than spillway's own limit.
func (s *Search) Own(at float64) (own bool) {
	for _, p := range s.Probes {
		if p.At == at && !p.Holds {
			if !p.Own {
				return false
			}
			own = true
		}
	}
	return own
}

// because returns why a value does not hold, by the last of its runs.
func (s *Search) because(at float64) (why string) {
	for _, p := range s.Probes {
		if p.At == at && !p.Holds {
			why = p.Because
		}
	}
	return why
}

// Tries returns how many runs a value had.
func (s *Search) Tries(at float64) int {
	held, failed := s.votes(at)
	return held + failed
}

// Split reports whether as many runs of a value held as did not.
func (s *Search) Split(at float64) bool {
	held, failed := s.votes(at)
	return held > 0 && held == failed
}

func (s *Search) votes(at float64) (held, failed int) {
	for _, p := range s.Probes {
		switch {
		case p.At != at:
		case p.Holds:
			held++
		default:
			failed++
		}
	}
	return held, failed
}

// Follow lets a search begin where one before it ended: the limits of neighbouring loads lie close together.
func (s *Search) Follow(before *Search) {
	low, _ := before.Answer()
	s.First = max(low, s.Min)
}

// Ahead returns the values that are still to be tried if the edge lies in the middle of where it can be: an estimate, to tell how long a
// search takes.
func (s *Search) Ahead() []float64 {
	var ahead []float64
	guess := *s
	guess.Probes = slices.Clone(s.Probes)
	edge := s.middle()
	for at, more := guess.Next(); more; at, more = guess.Next() {
		guess.Probes = append(guess.Probes, Probe{At: at, Holds: at <= edge, Behind: at > edge})
		ahead = append(ahead, at)
	}
	return ahead
}

// middle returns where the edge would be if the next step of the search found its other side, and the first run did not hold.
func (s *Search) middle() float64 {
	low, high := s.Answer()
	switch half := math.Sqrt(stride); {
	case len(s.Probes) == 0:
		return s.First / half
	case math.IsInf(high, 1):
		return low * half
	case low == 0:
		return high / half
	default:
		return math.Sqrt(low * high)
	}
}

// ErrUndecided is returned for a run that says nothing about what was asked.
var ErrUndecided = errors.New("says nothing about what was asked")

// meets begins every judgement: the measurement can be trusted, every objective holds, and every message was sent and not given up. Its errors wrap
// ErrUndecided.
func meets(r *result.Result, slos []profile.Threshold, at float64) (Probe, error) {
	p := Probe{At: at, Holds: true, Run: r.Run.ID}
	if r.Verdict == result.Invalid {
		return p, fmt.Errorf("run %s %w: %s", r.Run.ID, ErrUndecided, cmp.Or(r.FirstError(), "its measurement is invalid"))
	}
	p.Goodput, p.Bottleneck = cmp.Or(r.Rates.Settled, r.Rates.Applied), r.Bottleneck
	if i := slices.IndexFunc(r.Findings, result.Finding.OwnLimit); i >= 0 { // expect.busy_machine makes it a warning
		p.Strain = r.Findings[i].Code
	}
	if l := r.Latency.Sojourn; l != nil {
		p.P50, p.P95, p.P99 = result.Number(l.P50), result.Number(l.P95), result.Number(l.P99)
	}
	for _, o := range result.Evaluate(slos, r) {
		switch {
		case o.Observed == nil && o.Word == "":
			return p, fmt.Errorf("run %s %w: %s has no samples", r.Run.ID, ErrUndecided, o.Expression)
		case !o.OK:
			p.fail("%s does not hold", o.Expression)
		}
	}
	if r.Messages.Shed > 0 {
		p.fail("%d messages were never sent", r.Messages.Shed)
	}
	if parked := givenUp(r); parked > 0 {
		p.fail("%d messages were parked", parked)
	}
	return p, nil
}

// givenUp returns the messages that were parked for another reason than what is in them. A redrive after the load brings them back, which
// does not make the load one that was sustained; what is wrong with the others brings those to parking again.
func givenUp(r *result.Result) int64 {
	n := r.Messages.Parked
	if r.Redrive != nil {
		n = max(n, r.Redrive.Parked)
	}
	for _, reason := range retry.PermanentReasons() {
		n -= r.Messages.ParkedByReason[string(reason)]
	}
	return max(0, n)
}

// fail notes why a value does not hold; the first reason counts.
func (p *Probe) fail(format string, args ...any) {
	if p.Holds {
		p.Holds, p.Because = false, fmt.Sprintf(format, args...)
	}
}
