package search

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/observe/storm"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Outage is the Goal of finding the longest survived outage. An outage is survived if the retries
// it caused subside under continued load, and no message is parked because of it.
type Outage struct {
	Profile *profile.Profile    // sets the load
	Fault   profile.Fault       // the fault whose duration is varied
	Delays  []time.Duration     // delays of the retry queues of a user's service; built-in tiers are in Profile
	SLOs    []profile.Threshold // the objectives; a limit on the recovery time lengthens the load
}

// Outage durations.
const (
	ShortestOutage = time.Second     // about the time a server needs to restart
	firstOutage    = 5 * time.Second // if the profile has no fault
)

// outageResolution is the ratio below which two outages are indistinguishable. An outage ends when
// the server responds again, which varies by a fraction of a second.
const outageResolution = 1.1

// ForOutage returns a search for the longest outage that a profile survives, in seconds, starting
// at the fault's duration. It tries nothing above longest, which must be at least ShortestOutage.
func ForOutage(goal Outage, longest time.Duration) *Search {
	first := cmp.Or(goal.Fault.For, firstOutage)
	return &Search{
		Goal: goal, First: min(max(first, ShortestOutage), longest).Seconds(),
		Min: ShortestOutage.Seconds(), Max: longest.Seconds(), Resolution: outageResolution,
	}
}

// Timing of a run around its outage.
const (
	leadIn          = 5 * time.Second // before the outage, to establish a baseline
	restartTime     = 2 * time.Second // until a restarted server responds
	loadAfterFactor = 3               // load after the outage, as a multiple of it; a retry storm that lasts this long counts as metastable
	recoveryHold    = 5 * time.Second // how long a recovery must last
	tierJitter      = 0.2             // maximum relative deviation from a tier's delay
)

// ProfileFor returns the profile that tests an outage of the given length. Afterwards the load
// continues for three times the outage, and at least until the last message that failed in it can
// have returned from its retry tier, and until the objectives on the recovery time are decided.
func (o Outage) ProfileFor(seconds float64) *profile.Profile {
	p := *o.Profile
	fault := o.Fault
	fault.From = leadIn
	fault.For = time.Duration(seconds * float64(time.Second))
	p.Faults = []profile.Fault{fault}
	downtime := fault.For + restartTime
	timeToRecover := max(loadAfterFactor*downtime, o.longestWait(fault.For), o.recoveryLimit())
	p.Load.Duration = leadIn + downtime + timeToRecover + recoveryHold
	if !fault.HitsSomeWorkers() { // two such faults must not overlap
		p.Faults = append(p.Faults, o.Profile.StandingFaults(p.Load.Duration)...)
	}
	return &p
}

// recoveryLimit returns the highest recovery time that an objective names, or 0.
func (o Outage) recoveryLimit() (limit time.Duration) {
	for _, slo := range o.SLOs {
		if result.IsRecoveryPath(slo.Path) {
			limit = max(limit, time.Duration(slo.Value*float64(time.Second)))
		}
	}
	return limit
}

// longestWait returns how long a message can stay in its tier after the outage, if it failed
// throughout and moved up the tiers.
func (o Outage) longestWait(outage time.Duration) (wait time.Duration) {
	delays := o.Profile.Topology.Tiers
	scale := o.Profile.Topology.TimeScale
	if o.Profile.Service.Configured() {
		delays = o.Delays
		scale = 1
	}
	earliestAge := 0.0 // nanoseconds after its first failure at which a message can enter the next tier
	for _, nominal := range delays {
		if earliestAge > float64(outage) {
			break
		}
		delay := float64(nominal) * scale
		wait = time.Duration(delay * (1 + tierJitter))
		earliestAge += delay * (1 - tierJitter)
	}
	return wait
}

// Judge decides from a run whether the outage was survived; see Outage. Errors wrap ErrUndecided.
func (o Outage) Judge(r *result.Result, s *result.Series, slos []profile.Threshold, seconds float64) (Probe, error) {
	probe, err := judgeCommon(r, slos, seconds)
	if err != nil {
		return probe, err
	}
	outage := slices.IndexFunc(r.Faults, result.Fault.IsDisruption)
	if outage < 0 || r.RetryStorm.Outcome == "" {
		return probe, fmt.Errorf("run %s %w: no fault took effect", r.Run.ID, ErrUndecided)
	}
	probe.RecoverySeconds = r.RetryStorm.RecoverySeconds
	switch {
	case r.RetryStorm.Outcome == result.StormMetastable:
		probe.markFailed(Failure{Code: Metastable})
	case probe.RecoverySeconds == nil:
		probe.RemainingDrainSeconds = remainingDrain(s, r.Faults[outage].EndSeconds)
		if probe.RemainingDrainSeconds == nil {
			probe.markFailed(Failure{Code: BacklogStays})
		}
	}
	return probe, checkDecided(probe)
}

// FailsEarly returns false, because an outage can be judged only once its retries have returned.
func (Outage) FailsEarly(*result.Series, float64) bool { return false }

// shrinkAlpha is the significance level of the test for a shrinking backlog.
const shrinkAlpha = 0.05

// remainingDrain returns the seconds that the backlog would need to drain after the end of the
// load, or nil if it did not shrink significantly. This credits highly utilised workers, which may
// need longer than the run lasts and still recover. The test is on the second half of the time
// between the end of the outage and the end of the load.
func remainingDrain(s *result.Series, outageEnd float64) *float64 {
	after := netDrained(s, outageEnd)
	lowerBound, _ := stats.MeanBounds(after[len(after)/2:], shrinkAlpha, shrinkAlpha)
	if !(lowerBound > 0) { // also true for NaN
		return nil
	}
	var samples []storm.Sample
	backlog := 0.0
	for second, drained := range netDrained(s, 0) {
		backlog -= drained
		samples = append(samples, storm.Sample{At: time.Duration(second) * time.Second, Queued: int(math.Round(backlog))})
	}
	remaining, ok := storm.RemainingDrain(samples[len(samples)-len(after):])
	if !ok {
		return nil
	}
	return result.Seconds(remaining.Round(time.Millisecond))
}

// netDrained returns, for each second of the load after the given time, the messages completed
// minus those offered.
func netDrained(s *result.Series, after float64) []float64 {
	_, offered := s.DuringLoad("offered", after)
	_, applied := s.DuringLoad("applied", after)
	_, refused := s.DuringLoad("refused", after)
	out := make([]float64, min(len(offered), len(applied), len(refused)))
	for i := range out {
		out[i] = applied[i] + refused[i] - offered[i]
	}
	return out
}

// ValueText formats the length of an outage.
func (Outage) ValueText(seconds float64) string { return result.DurationText(seconds) }
