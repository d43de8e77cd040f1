package monitor

import (
	"slices"
	"time"

	"spillway/internal/observe/ledger"
	"spillway/internal/result"
)

// ages holds the samples of the oldest message's age in each kind of queue. The probe's goroutine
// owns it until Run returns.
type ages struct {
	work, retry, parking, unsettled samples
	times                           samples // the time of each sample in work, downsampled alike
	tiers                           map[string]*samples

	lastSampledAt time.Duration // time of the last sample
	longestGap    time.Duration // longest interval between two samples
}

func (a *ages) add(v ledger.View) {
	if a.lastSampledAt > 0 {
		a.longestGap = max(a.longestGap, v.At-a.lastSampledAt)
	}
	a.lastSampledAt = v.At
	a.times.add(max(0, v.At))
	a.work.add(max(v.Work, v.WorkBound)) // an upper bound, which revised corrects after the audit
	a.retry.add(v.Retry)
	a.parking.add(v.Parking)
	a.unsettled.add(v.Unsettled)
	a.addEnded(v.Ended)
	for tier, age := range v.Tiers {
		if a.tiers[tier] == nil {
			a.tiers[tier] = &samples{}
		}
		a.tiers[tier].add(age)
	}
}

// addEnded records the age at which a message was handled or parked. It can raise the maximum, but does not count
// towards the quantiles, which are taken over evenly spaced samples.
func (a *ages) addEnded(age time.Duration) { a.unsettled.longest = max(a.unsettled.longest, age) }

func (a *ages) summary() result.OldestAges {
	out := result.OldestAges{
		Work: a.work.summary(), Retry: a.retry.summary(), Parking: a.parking.summary(), Unsettled: a.unsettled.summary(), Tiers: map[string]*result.Age{},
	}
	for tier, tierSamples := range a.tiers {
		if tierSamples.n > 0 {
			out.Tiers[tier] = tierSamples.summary()
		}
	}
	return out
}

// maxSamples is the number of samples kept per age, enough for an hour. Longer runs are downsampled
// by powers of two to bound memory. The maximum is tracked separately and stays exact.
const maxSamples = 36_000

// samples is a series of one age. The zero value is empty.
type samples struct {
	kept          []time.Duration // evenly spaced over the run
	n             int             // total, including dropped samples
	halvings      int             // number of times kept was halved
	longest, last time.Duration
}

// add appends a sample, unless the age is unknown.
func (s *samples) add(age time.Duration) {
	if age == ledger.UnknownAge {
		return
	}
	s.longest = max(s.longest, age)
	s.last = age
	if s.n%(1<<s.halvings) == 0 {
		if len(s.kept) == maxSamples {
			s.halve() // the current sample is also one to keep at the doubled spacing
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
	s.halvings++
}

// summary returns nearest-rank quantiles, or nil without samples.
func (s *samples) summary() *result.Age {
	if s.n == 0 {
		return nil
	}
	sorted := slices.Sorted(slices.Values(s.kept))
	rank := func(percent int) float64 { return sorted[(len(sorted)*percent+99)/100-1].Seconds() }
	return &result.Age{P50: rank(50), P99: rank(99), Max: s.longest.Seconds(), End: s.last.Seconds()}
}
