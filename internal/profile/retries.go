package profile

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// AttemptsInEffect returns how often a message can be tried. If a strategy rejects the original message, the delivery
// limit may end its retries before retry.attempts does.
func (p *Profile) AttemptsInEffect() int {
	t := &p.Topology
	countsDeliveries := !t.RetriesByCopy() && t.ReturnBy != ReturnByNack
	if p.Service.Configured() || !countsDeliveries || t.DeliveryLimit <= 0 {
		return p.Retry.Attempts
	}
	return min(p.Retry.Attempts, t.DeliveryLimit+1)
}

// RetryDelay returns the delay after a number of failed attempts, from 1, without jitter and topology.time_scale.
func (t *Topology) RetryDelay(failures int) time.Duration {
	switch {
	case len(t.Tiers) == 0, t.Strategy == StrategyRequeue:
		return 0
	case t.Strategy == StrategyDelayedRetry && t.ReturnBy == ReturnByNack:
		return t.Tiers[0]
	case t.Strategy == StrategyDelayedRetry:
		return min(time.Duration(failures)*t.Tiers[0], t.Tiers[len(t.Tiers)-1])
	default:
		return t.Tiers[min(failures, len(t.Tiers))-1]
	}
}

// SurvivedOutage returns the longest outage of a run that leaves an attempt to a message that failed at its start: the sum of
// its delays, without jitter, and for the built-in workers at most retry.max_age.
func (p *Profile) SurvivedOutage() time.Duration {
	var sum time.Duration
	for failures := 1; failures < p.AttemptsInEffect(); failures++ {
		sum += p.Topology.RetryDelay(failures)
	}
	sum = time.Duration(float64(sum) * p.Topology.TimeScale)
	if p.Service.Configured() {
		return sum
	}
	return min(sum, p.Retry.MaxAge)
}

// The placeholders that pass topology.tiers and retry.attempts to a user's service.
const (
	PlaceholderDelays   = "retry_delays_ms"
	PlaceholderAttempts = "retry_attempts"
)

// RetryPlaceholders returns the values of PlaceholderDelays and PlaceholderAttempts. The delays are those of production, whatever
// topology.time_scale is.
func (p *Profile) RetryPlaceholders() map[string]string {
	delays := make([]string, len(p.Topology.Tiers))
	for i, tier := range p.Topology.Tiers {
		delays[i] = strconv.FormatInt(tier.Milliseconds(), 10)
	}
	return map[string]string{PlaceholderDelays: strings.Join(delays, ","), PlaceholderAttempts: strconv.Itoa(p.Retry.Attempts)}
}

// serviceRetryKeys returns the keys of retry that a profile with a user's service may change.
func (v *validator) serviceRetryKeys() []string {
	if v.Service.Uses(PlaceholderAttempts) || v.Retry.UnknownAttempts == v.Retry.Attempts { // its default is at most attempts
		return []string{"attempts", "unknown_attempts"}
	}
	return []string{"attempts"}
}

// checkRetryPlaceholders rejects delays and attempts that would not reach a user's service.
func (v *validator) checkRetryPlaceholders() {
	const needs = "reaches your service only through a placeholder; put {{%s}} into service.env or service.files"
	var def Profile
	setDefaults(&def.Topology, "topology")
	setDefaults(&def.Retry, "retry")
	if v.valid("topology.tiers") && !slices.Equal(v.Topology.Tiers, def.Topology.Tiers) && !v.Service.Uses(PlaceholderDelays) {
		v.report("topology.tiers", needs, PlaceholderDelays)
	}
	if v.valid("retry.attempts") && v.Retry.Attempts != def.Retry.Attempts && !v.Service.Uses(PlaceholderAttempts) {
		v.report("retry.attempts", needs, PlaceholderAttempts)
	}
}
