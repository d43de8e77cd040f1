package result

import "spillway/internal/profile"

// Evidence has the counters that show what faults have done. A stored result may have names that this
// build does not know.
type Evidence map[profile.Counter]float64

// Evidence returns the sum of each counter over the faults of the run.
func (r *Result) Evidence() Evidence {
	total := Evidence{}
	for _, f := range r.Faults {
		for name, value := range f.Evidence {
			total[name] += value
		}
	}
	return total
}

// Count returns the sum of some counters.
func (e Evidence) Count(names ...profile.Counter) (sum int64) {
	for _, name := range names {
		sum += int64(e[name])
	}
	return sum
}

// Stimuli says what a run has put to the test. Without its stimulus, a passed check says nothing.
type Stimuli struct {
	Duplicate bool // work that was done came a second time; a kill alone need not cause that
	Crash     bool // a fault killed the service at work
}

// duplicateCounters count the faults that hide from a client that its work is done, so that it is repeated.
var duplicateCounters = []profile.Counter{
	profile.CounterAcksDropped, profile.CounterConfirmsDropped, profile.CounterCommitsHeld, profile.CounterResponsesLost,
}

// Stimuli returns what the run has put to the test.
func (r *Result) Stimuli() Stimuli {
	repeats := r.Messages.Republished + r.Messages.DuplicateDeliveries + r.Evidence().Count(duplicateCounters...)
	return Stimuli{Duplicate: repeats > 0, Crash: r.InHandAtKills() > 0}
}

// InHandAtKills returns how many messages or requests the service had begun and not finished when
// faults killed it. A commit whose response is held leaves its message unfinished.
func (r *Result) InHandAtKills() (n int64) {
	for _, f := range r.Faults {
		n += f.Evidence.Count(profile.CounterMessagesInHand)
		if f.Kind == profile.FaultCrashAfterCommit {
			n += f.Evidence.Count(profile.CounterCommitsHeld)
		}
	}
	return n
}
