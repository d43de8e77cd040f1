package search

import (
	"fmt"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/unfinished"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Rate is the Goal of finding the maximum sustained rate. A rate is sustained if the unfinished work does not grow (see
// package unfinished), every objective is met, and nothing is shed or parked.
type Rate struct {
	Profile *profile.Profile
	Fixed   Fixed
	SLOs    []profile.Threshold // the objectives; a limit on latency or age lengthens the drain

	firstRunHandlerTime time.Duration // measured in the first run; 0 unless it made the search lengthen its runs
	messagesForClasses  float64       // the messages that a run needs for its rare classes; 0 until one was too rare
}

// ForRate returns a search for the maximum rate in messages per second, starting at the profile's
// rate. It tries no rate at which even the longest run would have too few messages.
func ForRate(p *profile.Profile, fixed Fixed, slos ...profile.Threshold) *Search {
	goal := Rate{Profile: p, Fixed: fixed, SLOs: slos}
	minRate := new(Search).Clamp(minMessages / goal.longestDuration().Seconds()) // without bounds, this only rounds
	return &Search{
		Goal:       goal,
		First:      max(p.Load.Rate, minRate),
		Min:        minRate,
		SlowBelow:  minMessages / defaultLoadDuration.Seconds(),
		Resolution: rateResolution,
	}
}

// LimitRate makes a search for a rate test none above maxRate, which must be at least s.Min.
func (s *Search) LimitRate(maxRate float64) {
	s.Max = maxRate
	s.First = min(s.First, maxRate)
}

// rateResolution is the typical ratio between the rates that two runs with the same settings reach,
// so a narrower interval would be noise.
const rateResolution = 1.05

// ProfileFor returns the profile that tests a rate. It clears expect.parked, because the number of bad
// messages depends on the rate, and expect.queued, because messages may still be in a long retry
// tier at the end. The load phase alone shows whether handlers keep up, so there is no redrive,
// and the drain is only as long as the objectives need.
func (rt Rate) ProfileFor(rate float64) *profile.Profile {
	p := *rt.Profile
	p.Load.Rate = rate
	p.Load.Warmup = max(p.Load.Warmup, retryWarmup(&p), rt.warmupDuration())
	p.Load.Duration = rt.loadDuration(rate)
	p.Faults = append(rt.Profile.Disruptions(), rt.Profile.StandingFaults(p.Load.Duration)...)
	p.Expect.Parked = nil
	p.Expect.Queued = nil
	p.Drain.Timeout = min(p.Drain.Timeout, max(maxDrain, warmupHandlerTimes*rt.handlerTime(), DrainToDecide(rt.SLOs)))
	p.Redrive.Rate = 0
	return &p
}

// Limits on warm-up and drain. The warm-up lasts until the retries caused by the load reach a
// steady state.
const (
	minTierShare = 0.02            // the warm-up waits only for tiers that at least this fraction of the messages reach
	maxWarmup    = 2 * time.Minute // a search lengthens the warm-up to at most this
	maxDrain     = 10 * time.Second
)

// retryWarmup returns the time until nearly all retries of a load are returning: the sum of the
// delays of the tiers that at least minTierShare of the messages reach.
func retryWarmup(p *profile.Profile) (wait time.Duration) {
	reach := 1.0 // the share of the messages that reach a tier
	for _, tier := range p.Topology.Tiers {
		reach *= p.WorstFail().Transient
		if reach < minTierShare {
			break
		}
		wait += time.Duration(float64(tier) * p.Topology.TimeScale * (1 + tierJitter))
	}
	return min(wait, maxWarmup)
}

// maxGrowth is the tolerated growth in waiting time per second of load. It accepts a throughput 1 %
// below the arrival rate.
const maxGrowth = 0.01

// decisiveGrowth is a growth that noise cannot cause: throughput is below 90 % of the arrival rate.
const decisiveGrowth = 0.1

// minTrendSeconds is the number of seconds of load that a trend needs.
const minTrendSeconds = 8

// Judge decides from a run whether the rate is sustained; see Rate. Errors wrap ErrUndecided.
func (rt Rate) Judge(r *result.Result, s *result.Series, slos []profile.Threshold, rate float64) (Probe, error) {
	if r.InvalidOnlyByOwnLimit() {
		return Probe{
			Value:    rate,
			Run:      r.Run.ID,
			OwnLimit: true,
			Failure:  Failure{Code: OwnLimit, Detail: describe.FirstError(r)},
		}, nil
	}
	probe, err := judgeCommon(r, slos, rate)
	if err != nil {
		return probe, err
	}

	growth := unfinished.GrowthOf(rt.Profile, s, rate, 0)
	if growth.Seconds < minTrendSeconds && r.Run.Shortened == nil {
		return probe, fmt.Errorf("run %s %w: it has %d s of samples, and a trend needs %d s; use a longer --set load.duration",
			r.Run.ID, ErrUndecided, growth.Seconds, minTrendSeconds)
	}
	probe.judgeGrowth(r, rt.Profile, growth)
	if err := probe.judgeCoverage(r, rt.Profile, s); err != nil {
		return probe, err
	}

	if message, found := r.FindingMessage(result.CodeExpectation); found {
		probe.markFailed(Failure{Code: MissedExpectation, Detail: message})
	}
	probe.rareClasses = unfinished.RareClasses(rt.Profile, s, rate)
	probe.miss = worstMiss(r, rt.Profile, slos)

	clearlyFails := r.Run.Shortened != nil || growth.Steepest().Low > decisiveGrowth
	clearlyHolds := probe.Holds && len(slos) == 0 && growth.IsClearlyBelow(maxGrowth)
	probe.Decisive = clearlyFails || clearlyHolds
	return probe, checkDecided(probe)
}

// judgeGrowth fails a probe whose run fell behind, and says whether spillway itself was the limit.
func (p *Probe) judgeGrowth(r *result.Result, of *profile.Profile, growth unfinished.Growth) {
	trend, grows := growth.Beyond(maxGrowth)
	p.Growth = trend.Mid
	p.FellBehind = true
	p.fewFellBehind = grows && growth.IsOfFew(trend)
	if grows && trend.Class != "" {
		p.classCapacity = r.RateOfClassLimit(of, trend.Class)
	}

	publishingIsSlow := trend.Place == unfinished.Unconfirmed
	switch {
	case r.Run.Shortened != nil:
		p.markFailed(Failure{Code: WaitGrows, Detail: r.Run.Shortened.Reason})
	case grows:
		p.markFailed(Failure{Code: WaitGrows, Detail: trend.String()})
	case r.ProducerFellBehind(): // after a stall, no wait grows, but the rate was not sent
		publishingIsSlow = true
		p.markFailed(Failure{Code: ProducerBehind})
	default:
		p.FellBehind = false
	}
	if p.FellBehind && publishingIsSlow && p.CPUShortage != "" {
		p.OwnLimit = true
		p.FellBehind = false
		p.Failure = Failure{Code: OwnCPU, Detail: p.CPUShortage}
	}
}

// FailsEarly reports whether a wait grew during the load by more than noise can explain.
func (rt Rate) FailsEarly(s *result.Series, rate float64) bool {
	growth := unfinished.GrowthOf(rt.Profile, s, rate, 0)
	return growth.Seconds >= minTrendSeconds && growth.Steepest().Low > decisiveGrowth
}

// ValueText formats a rate with its unit.
func (Rate) ValueText(rate float64) string { return format.Rate(rate) }
