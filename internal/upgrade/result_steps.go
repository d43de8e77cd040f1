package upgrade

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// discountLateRecoveries corrects a result of 17cc3199 or earlier, which counted a recovery after the
// load. It does not say whether only retry delays remained, so every such time becomes unknown. The
// stored thresholds stay.
func discountLateRecoveries(r *result.Result) {
	i := slices.IndexFunc(r.Phases, func(p result.Phase) bool { return p.Name == "load" })
	if i < 0 || result.OrZero(r.Rates.Offered) == 0 {
		return
	}

	loadEnd := r.Phases[i].EndSeconds
	for _, f := range r.Faults {
		s := f.Storm
		if s == nil || s.Outcome != result.StormRecovered || f.EndSeconds+result.OrZero(s.RecoverySeconds) <= loadEnd {
			continue
		}
		for _, late := range []*result.Storm{s, &r.RetryStorm} {
			if late.Outcome != result.StormMetastable {
				late.Outcome = result.StormUndecided
				late.RecoverySeconds = nil
				late.RecoveryAtLeastSeconds = result.Number(max(0, loadEnd-f.EndSeconds, result.OrZero(late.RecoveryAtLeastSeconds)))
			}
		}
	}
}

// deriveChecks completes a result of fac2fe9b or earlier, which recorded neither what it observed nor its checks.
func deriveChecks(r *result.Result) {
	p := profile.Recorded(r.Profile)
	r.Observed = observedBy(r, p)
	result.OmitUnobserved(r)
	for i, t := range r.Thresholds { // one that was met by a count that nobody made
		if parsed, err := profile.ParseThreshold(t.Expression); err == nil && !r.Known(parsed.Path) {
			r.Thresholds[i] = result.ThresholdOutcome{Expression: t.Expression}
		}
	}

	r.Checks = validate.CheckRun(r, p)
	if b := r.Bottleneck; b != nil && b.Name == result.BottleneckUnclear {
		for _, f := range r.Faults {
			b.Faults = append(b.Faults, f.Kind)
		}
		b.Faults = slices.Compact(slices.Sorted(slices.Values(b.Faults)))
	}
}

// observedBy returns what such a run could see, as far as its result and its profile show.
func observedBy(r *result.Result, p *profile.Profile) result.Observed {
	observed := result.SeeAll
	if r.Messages.Settled > 0 {
		observed &^= result.SeeEffects | result.SeeDuplicates
	}
	if !p.Service.Configured() {
		return observed
	}

	observed &^= result.SeeHandlers | result.SeeInternals
	if s := r.Service; s == nil || s.Observed != result.ObservedWire || s.Incomplete != "" {
		observed &^= result.SeeDeliveries | result.SeeAcks | result.SeeUnacked
	}
	if r.HasFinding(result.CodeEventsUnnamed) || !p.Service.Done.CountsEffects() {
		observed &^= result.SeeDuplicates
	}
	if p.Unchecked() {
		observed &^= result.SeeEffects | result.SeeDuplicates
	}
	return observed
}

// deriveLatencyEnd completes a result from before service.latency_end. Releases without the service
// section observed every service from outside.
func deriveLatencyEnd(r *result.Result) {
	s := &profile.Recorded(r.Profile).Service
	if !s.Configured() {
		return
	}
	if r.Service == nil {
		r.Service = &result.UserService{Observed: result.ObservedOutside}
	}

	switch {
	case s.Done.SQL != "":
		r.Service.LatencyEnd = result.EndRow
	case s.Done.Configured():
		r.Service.LatencyEnd = result.EndEvent
	}
}

// deriveBatches completes a bottleneck of 5b187662, which has that sentence only in its evidence. b may be nil.
func deriveBatches(b *result.Bottleneck) {
	if b == nil || b.Batches != "" {
		return
	}
	if i := strings.Index(b.Evidence, " Batches have "); i >= 0 {
		b.Batches = b.Evidence[i+1:]
	}
}

// storedExit matches the findings with result.CodeServiceEnded of 6a0c850c and earlier.
var storedExit = regexp.MustCompile(`^process (\S+) of the service (?:exited unexpectedly: exit status (\d+))?`)

// deriveExits completes a result from before service.exits, which has only a finding for each exit.
func deriveExits(r *result.Result) {
	if r.Service == nil || len(r.Service.Exits) > 0 {
		return
	}

	for _, f := range r.Findings {
		if f.Code != result.CodeServiceEnded {
			continue
		}
		var exit result.ServiceExit
		if match := storedExit.FindStringSubmatch(f.Message()); match != nil {
			exit.Process = match[1]
			if status, err := strconv.Atoi(match[2]); err == nil {
				exit.Status = &status
			}
		}
		r.Service.Exits = append(r.Service.Exits, exit)
	}
}
