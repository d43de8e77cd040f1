package monitor

import (
	"slices"
	"time"

	"spillway/internal/measure/ledger"
	"spillway/internal/result"
)

// ages keeps the samples of the oldest-message age in each place. It belongs to the probe's goroutine until Run has returned.
type ages struct {
	work, retry, parking, unsettled samples
	times                           samples // of the samples of work
	tiers                           map[string]*samples

	last time.Duration // of the last sample
	gap  time.Duration // the longest between two: nothing is known of ages inside it
}

func (a *ages) add(v ledger.View) {
	if a.last > 0 {
		a.gap = max(a.gap, v.At-a.last)
	}
	a.last = v.At
	a.times.add(max(0, v.At))
	a.work.add(max(v.Work, v.WorkBound)) // which the history lowers
	a.retry.add(v.Retry)
	a.parking.add(v.Parking)
	a.unsettled.add(v.Unsettled)
	for tier, age := range v.Tiers {
		if a.tiers[tier] == nil {
			a.tiers[tier] = &samples{}
		}
		a.tiers[tier].add(age)
	}
}

func (a *ages) summary() result.OldestAges {
	out := result.OldestAges{
		Work: a.work.summary(), Retry: a.retry.summary(), Parking: a.parking.summary(), Unsettled: a.unsettled.summary(), Tiers: map[string]*result.Age{},
	}
	for tier, of := range a.tiers {
		if of.n > 0 {
			out.Tiers[tier] = of.summary()
		}
	}
	return out
}

// maxSamples is how many samples of an age are kept: those of an hour. Of a longer run there is one for each two, four and so on, so that it takes no more
// memory; the longest of all is known anyway.
const maxSamples = 36_000

// samples are those of one age. The zero value has none.
type samples struct {
	kept          []time.Duration // evenly over the run
	n             int             // of all
	halved        int             // how often every second one was dropped
	longest, last time.Duration
}

// add takes the next sample, unless nobody can tell the age.
func (s *samples) add(age time.Duration) {
	if age == ledger.Unknown {
		return
	}
	s.longest, s.last = max(s.longest, age), age
	if s.n%(1<<s.halved) == 0 {
		if len(s.kept) == maxSamples {
			s.halve() // after which this one's turn is the next
		}
		s.kept = append(s.kept, age)
	}
	s.n++
}

func (s *samples) halve() {
	for i := range maxSamples / 2 {
		s.kept[i] = s.kept[2*i]
	}
	s.kept = s.kept[:maxSamples/2]
	s.halved++
}

// summary takes quantiles by the nearest rank; nil without samples.
func (s *samples) summary() *result.Age {
	if s.n == 0 {
		return nil
	}
	sorted := slices.Sorted(slices.Values(s.kept))
	rank := func(percent int) float64 { return sorted[(len(sorted)*percent+99)/100-1].Seconds() }
	return &result.Age{P50: rank(50), P99: rank(99), Max: s.longest.Seconds(), End: s.last.Seconds()}
}
