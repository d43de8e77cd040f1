package search

import (
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Outage asks whether an outage of some length is survived: load goes on, the retries that it caused die down, and no message
// is parked for it.
type Outage struct {
	Profile *profile.Profile // with the rate of the load
	Fault   profile.Fault    // whose length is varied
	Delays  []time.Duration  // of the retry queues of a service of the user's own; those of spillway's workers are in the profile
}

// Lengths of outages.
const (
	ShortestOutage = time.Second     // a server needs about as long to be back
	firstOutage    = 5 * time.Second // for a profile without one
)

// closeOutages is the ratio of two outages that tell little apart: each is over when the server answers again, which takes part of a second
// more or less.
const closeOutages = 1.1

// ForOutage begins a search for the longest outage that a profile survives, in seconds, at the length that the fault has. Nothing longer
// than longest is tried, which is ShortestOutage at least.
func ForOutage(q Outage, longest time.Duration) *Search {
	first := q.Fault.For
	if first == 0 {
		first = firstOutage
	}
	return &Search{
		Goal: q, First: min(max(first, ShortestOutage), longest).Seconds(),
		Min: ShortestOutage.Seconds(), Max: longest.Seconds(), Close: closeOutages,
	}
}

// Stretches of a run beside its outage.
const (
	calm     = 5 * time.Second // before it, so that there is something to come back to
	healing  = 2 * time.Second // until a server that was started answers
	decided  = 3               // times the outage: as long as load goes on, at least, before a storm is called metastable
	holding  = 5 * time.Second // for which a recovery has to last
	jittered = 0.2             // by which a delay is longer or shorter than its tier's
)

// Try implements Goal. The load goes on until the outcome is decided: for three times the outage, and until the last message that
// failed in it may have come back from its tier.
func (q Outage) Try(seconds float64) *profile.Profile {
	p, f := *q.Profile, q.Fault
	f.From, f.For = calm, time.Duration(seconds*float64(time.Second))
	p.Faults = []profile.Fault{f}
	p.Load.Duration = calm + f.For + healing + max(decided*(f.For+healing), q.longestWait(f.For)) + holding
	return &p
}

// longestWait returns how long a message may lie in its tier after the outage: one that has failed all through it and climbed the tiers.
func (q Outage) longestWait(outage time.Duration) (wait time.Duration) {
	delays, scale, reached := q.Profile.Topology.Tiers, q.Profile.Topology.TimeScale, 0.0
	if q.Profile.Service.Given() {
		delays, scale = q.Delays, 1
	}
	for _, nominal := range delays {
		if reached > float64(outage) {
			break
		}
		delay := float64(nominal) * scale
		wait = time.Duration(delay * (1 + jittered))
		reached += delay * (1 - jittered)
	}
	return wait
}

// Judge implements Goal.
func (q Outage) Judge(r *result.Result, s *result.Series, slos []profile.Threshold, at float64) (Probe, error) {
	p, err := meets(r, slos, at)
	if err != nil {
		return p, err
	}
	if len(r.Faults) == 0 || r.RetryStorm.Outcome == "" {
		return p, fmt.Errorf("run %s %w: nothing broke in it", r.Run.ID, ErrUndecided)
	}
	p.Back = r.RetryStorm.RecoverySeconds
	over := r.Faults[0].EndSeconds
	switch {
	case r.RetryStorm.Outcome == result.StormMetastable:
		p.fail("metastable: retries kept goodput low after the outage")
	case !backUnderLoad(r, over):
		if p.Rest = rest(s, over); p.Rest == nil {
			p.fail("the backlog did not shrink while the load continued")
		}
	}
	return p, nil
}

// Hopeless implements Goal. What an outage left is judged by when the last of it comes back.
func (Outage) Hopeless(*result.Series, float64) bool { return false }

// backUnderLoad tells a recovery from one that came only when nothing more was offered. Over is the end of the outage.
func backUnderLoad(r *result.Result, over float64) bool {
	back := r.RetryStorm.RecoverySeconds
	return back != nil && slices.ContainsFunc(r.Phases, func(p result.Phase) bool { return p.Name == phaseLoad && over+*back <= p.EndSeconds })
}

// chanceSmaller is how likely chance alone may be to make a backlog smaller, for it not to count.
const chanceSmaller = 0.05

// rest returns how long the backlog takes from the end of the load on, at the pace of the second half of the load after the outage; nil when it did not
// become smaller by more than chance. Workers that are busy most of the time without an outage need longer for it than this load lasts, and are
// out of danger all the same.
func rest(s *result.Series, over float64) *float64 {
	after := gained(s, over)
	less, _ := stats.MeanBounds(after[len(after)/2:], chanceSmaller, chanceSmaller)
	if !(less > 0) {
		return nil
	}
	backlog := 0.0
	for _, x := range gained(s, 0) {
		backlog -= x
	}
	return result.Number(max(0, backlog) / stats.Mean(after[len(after)/2:]))
}

// gained returns for each second of the load after an instant how many messages more were done than came in.
func gained(s *result.Series, after float64) []float64 {
	_, came := loaded(s, "offered", after)
	_, applied := loaded(s, "applied", after)
	_, refused := loaded(s, "refused", after)
	out := make([]float64, min(len(came), len(applied), len(refused)))
	for i := range out {
		out[i] = applied[i] + refused[i] - came[i]
	}
	return out
}

// Value implements Goal.
func (Outage) Value(at float64) string { return result.SpanText(at) }

// Verdict implements Goal.
func (Outage) Verdict(p Probe) string {
	switch {
	case !p.Holds:
		return p.Because
	case p.Rest != nil:
		return "survived, the backlog needs " + result.SpanText(*p.Rest) + " more to drain"
	case p.Back == nil:
		return "survived"
	default:
		return "survived, recovered after " + result.SpanText(*p.Back)
	}
}

// Sentence implements Goal.
func (q Outage) Sentence(low, high float64, _ bool) string {
	what := fmt.Sprintf("%s at %s", q.Fault.Kind, Rate{}.Value(q.Profile.Load.Rate))
	switch {
	case low == 0:
		return fmt.Sprintf("No tested outage was survived (%s; the shortest was %s)", what, q.Value(high))
	case math.IsInf(high, 1):
		return fmt.Sprintf("Longest survived outage: at least %s (%s; no tested outage failed)", q.Value(low), what)
	default:
		return fmt.Sprintf("Longest survived outage: %s (%s; %s failed)", q.Value(low), what, q.Value(high))
	}
}
