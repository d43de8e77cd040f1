package search

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
)

// This file finds the objectives that no rate can meet, and their causes.

// miss is an upper limit that a run has exceeded.
type miss struct {
	objective   profile.Threshold
	observed    float64
	beyondNoise bool   // a busy machine cannot explain it
	cause       string // where the run's messages spent their time, and what to change
}

// minNoiseSeconds is the time that a busy machine may add to a latency although no stall was measured.
const minNoiseSeconds = 1

// worstMiss returns the upper limit that a run exceeds by the largest factor, or nil.
func worstMiss(r *result.Result, p *profile.Profile, slos []profile.Threshold) (worst *miss) {
	for i, o := range result.Evaluate(slos, r) {
		slo := slos[i]
		exceedsLimit := !o.OK && o.Observed != nil && slo.IsUpperLimit()
		if !exceedsLimit {
			continue
		}
		if worst != nil && *o.Observed*worst.objective.Value <= worst.observed*slo.Value {
			continue
		}

		// Noise may double a time, and add its stalls.
		explicable := 2*slo.Value + max(minNoiseSeconds, 2*result.OrZero(r.Process.ProbeGapMaxSeconds))
		isTime := strings.Contains(slo.Path, "_seconds")
		worst = &miss{objective: slo, observed: *o.Observed, beyondNoise: isTime && *o.Observed > explicable, cause: measuredCause(r, p, slo)}
	}
	return worst
}

// measuredCause names the stage in which messages spent most of their time, and the key that governs it.
func measuredCause(r *result.Result, p *profile.Profile, slo profile.Threshold) string {
	const relax = "relax the objective"
	class, path := result.SplitClass(slo.Path)
	_, isEndToEnd := endToEndShares[path]
	serviceKey := "workers.service"
	stages := r.Stages
	if c := r.Classes[class]; c != nil {
		stages = c.Stages
		serviceKey = handlerOf(p, class).serviceKey
	}
	withServiceKey := strings.NewReplacer("workers.service", serviceKey).Replace
	hasStages := stages != nil && result.OrZero(stages.Total) > 0
	spansStages := isEndToEnd || path == "latency_seconds.sojourn.mean"
	if !hasStages || !spansStages {
		return "Change " + withServiceKey(cmp.Or(keyOfMetric(path), "the system")) + ", or " + relax
	}
	longest := slices.MaxFunc(stages.List(), func(a, b result.Stage) int { return cmp.Compare(result.OrZero(a.Seconds), result.OrZero(b.Seconds)) })
	return fmt.Sprintf("Messages spent %s of their time %s; change %s, or %s",
		result.PercentText(result.OrZero(longest.Seconds) / *stages.Total), longest.Place, withServiceKey(keyOfStage(longest.Key, p)), relax)
}

func keyOfMetric(path string) string {
	switch {
	case strings.HasPrefix(path, "latency_seconds.service."):
		return "workers.service"
	case strings.HasPrefix(path, "latency_seconds.confirm."), strings.HasPrefix(path, "latency_seconds.acceptance."):
		return brokerKeys
	default:
		return ""
	}
}

const brokerKeys = "network.broker_delay or the broker"

// keyOfStage returns what a user can change to shorten a stage of result.Stages in which no backlog waits.
func keyOfStage(stage string, p *profile.Profile) string {
	switch {
	case stage == "broker":
		return brokerKeys
	case stage == "before_publish" && p.Publish.Mode == "outbox":
		return "publish.outbox.poll"
	case stage == "retry_delay" && (!p.Service.Configured() || p.Service.Uses(profile.PlaceholderDelays)):
		return "topology.tiers"
	case p.Service.Configured():
		return "your service"
	case stage == "pool" && p.Inbox.Strategy == profile.InboxBatch:
		return "inbox.batch.linger"
	}
	return cmp.Or(map[string]string{
		"before_publish": "load.confirm_window", "admission": "workers.rate_limit", "pool": "workers.pool_size",
		"handler": "workers.service", "database": "network.database_delay or inbox.strategy",
	}[stage], "workers.count")
}

// endToEndShares has the share of the messages that a metric of their whole time covers. A maximum is at least the p99.
var endToEndShares = map[string]float64{
	"latency_seconds.sojourn.p50": 0.5, "latency_seconds.sojourn.p90": 0.9, "latency_seconds.sojourn.p95": 0.95,
	"latency_seconds.sojourn.p99": 0.99, "latency_seconds.sojourn.p999": 0.999,
	"latency_seconds.sojourn.max": 0.99, "oldest_age_seconds.unsettled.max": 0.99,
}

// whyRuledOut says why the handler times, failures and retry delays of the built-in workers miss an objective on any machine
// and at any rate. It returns "" if they may meet all.
func whyRuledOut(p *profile.Profile, slos []profile.Threshold) string {
	for _, slo := range slos {
		class, path := result.SplitClass(slo.Path)
		share, isEndToEnd := endToEndShares[path]
		if !isEndToEnd || !slo.IsUpperLimit() || p.Service.Configured() {
			continue
		}
		if isOfMixture := class == "" && len(p.Load.Classes) > 0; isOfMixture {
			continue
		}
		if cause := fixedTimeAbove(p, handlerOf(p, class), slo.Value, 1-share); cause != "" {
			return "no rate will do for " + slo.Text + ": " + cause + ", or relax the objective."
		}
	}
	return ""
}

// handler is what the built-in workers do with the messages of one class, or with all.
type handler struct {
	profile.Workers
	serviceKey, failKey string // the sections that say so
}

func handlerOf(p *profile.Profile, class string) handler {
	h := handler{p.Workers, "workers.service", "workers.fail"}
	i := slices.Index(p.Load.ClassNames(), class)
	if i < 0 {
		return h
	}
	c := p.Load.Classes[i]
	h.Workers = p.Workers.ForClass(c)
	if c.Service != nil {
		h.serviceKey = fmt.Sprintf("load.classes.%d.service", i)
	}
	if c.Fail != nil {
		h.failKey = fmt.Sprintf("load.classes.%d.fail", i)
	}
	return h
}

// fixedTimeAbove says why more than a share of the handled messages take longer than limit seconds, or returns "".
//
// With the failure share f and A attempts, (f^k - f^A) / (1 - f^A) of the handled messages have failed k times or more.
// Each has waited for k delays, and then taken the time of a call.
func fixedTimeAbove(p *profile.Profile, h handler, limit, allowedShare float64) string {
	calls := sortedCallTimes(h.Service)
	fails := h.Fail.Transient
	parked := math.Pow(fails, float64(p.AttemptsInEffect()))
	var waited time.Duration
	for failures := range p.AttemptsInEffect() {
		reached := (math.Pow(fails, float64(failures)) - parked) / (1 - parked)
		if !(reached > allowedShare*(1+roundingError)) {
			break
		}
		call := min(timeExceededBy(calls, allowedShare/reached), p.Workers.HandlerTimeout)
		switch {
		case (waited + call).Seconds() <= limit:
			waited += shortestDelay(&p.Topology, failures+1)
		case failures == 0:
			return fmt.Sprintf("the handler's own work takes %s. Shorten %s", result.DurationText(call.Seconds()), h.serviceKey)
		default:
			return fmt.Sprintf("%s of the calls fail, and their retries wait at least %s. Shorten topology.tiers, lower %s.transient",
				format.Share(fails), result.DurationText(waited.Seconds()), h.failKey)
		}
	}
	return ""
}

// roundingError keeps 1 % of failures from ruling out a p99.
const roundingError = 1e-9

// shortestDelay returns the least that a message waits in a run after a number of failed attempts.
func shortestDelay(t *profile.Topology, failures int) time.Duration {
	jitter := 0.0
	if t.Jitter {
		jitter = tierJitter
	}
	return time.Duration(float64(t.RetryDelay(failures)) * t.TimeScale * (1 - jitter))
}

// sortedCallTimes draws the handlers' work as a run does.
func sortedCallTimes(service profile.ServiceTime) []time.Duration {
	const draws = 20_000
	work, _ := settings.ServiceTime(service, 1) // the zero value, after an error, rules nothing out
	times := make([]time.Duration, draws)
	for i := range times {
		times[i] = work.Draw(int64(i), 1)
	}
	slices.Sort(times)
	return times
}

// timeExceededBy returns a time that more than a share of the calls reach, with three standard errors to spare.
func timeExceededBy(sorted []time.Duration, share float64) time.Duration {
	n := float64(len(sorted))
	above := n*share + 3*math.Sqrt(n*share*(1-share))
	return sorted[max(0, len(sorted)-1-int(math.Ceil(above)))]
}

// minRateSpan is how far a search lowers the rate before it finds that a miss persists: to a quarter, less rounding.
const minRateSpan = 3.9

// WhyNoRate returns sentences on why no rate can meet an objective, with the key to change. It is "" if one may.
func (s *Search) WhyNoRate() string {
	if i := slices.IndexFunc(s.Probes, func(p Probe) bool { return p.ruledOut != "" }); i >= 0 {
		return s.Probes[i].ruledOut
	}
	rates := s.Values()
	if low, _ := s.Answer(); low > 0 || len(rates) < 2 || rates[len(rates)-1] < minRateSpan*rates[0] {
		return ""
	}
	lowest := s.missWithoutLoad(rates[0])
	next := s.missWithoutLoad(rates[1])
	if lowest == nil || next == nil || lowest.objective != next.objective {
		return ""
	}
	// Waits in a queue fall with the rate, so a miss that shrinks fast enough may end at a lower one.
	atRateZero := lowest.observed - (next.observed-lowest.observed)*rates[0]/(rates[1]-rates[0])
	if atRateZero <= lowest.objective.Value {
		return ""
	}
	which := "no rate"
	if fallsWithLoad := 2*next.observed < lowest.observed; fallsWithLoad { // as the wait for a batch does
		which = "no lower rate"
	}
	return fmt.Sprintf("%s will do for %s: it is still %s at %s, without a backlog. %s.", which, lowest.objective.Text,
		result.ValueText(lowest.objective.Path, lowest.observed), s.ValueText(rates[0]), lowest.cause)
}

// missWithoutLoad returns the last miss at a rate if all its runs have one that neither a backlog nor noise explains.
func (s *Search) missWithoutLoad(rate float64) (last *miss) {
	for _, p := range s.probesAt(rate) {
		mayBeNoise := (p.Noisy || p.CPUShortage != "") && p.noiseMayExplain()
		isOverloaded := p.FellBehind || p.OwnLimit
		if p.miss == nil || isOverloaded || mayBeNoise {
			return nil
		}
		last = p.miss
	}
	return last
}

// noiseMayExplain reports whether a busy machine could cause a failure like this one.
func (p Probe) noiseMayExplain() bool {
	isBeyondNoise := !p.FellBehind && p.miss != nil && p.miss.beyondNoise
	return p.ruledOut == "" && !isBeyondNoise
}
