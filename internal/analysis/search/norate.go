package search

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file finds the objectives that no rate can meet, and their causes.

// miss is an upper limit that a run has exceeded.
type miss struct {
	objective   profile.Threshold
	observed    float64 // only a lower bound if unfinished messages reach it
	text        string  // observed, in words
	beyondNoise bool    // a busy machine cannot explain it
	cause       string  // where the run's messages spent their time, and what to change
}

// minNoiseSeconds is the time that a busy machine may add to a latency although no stall was measured.
const minNoiseSeconds = 1

// worstMiss returns the upper limit that a run exceeds by the largest factor, or nil.
func worstMiss(r *result.Result, p *profile.Profile, slos []profile.Threshold) (worst *miss) {
	for i, o := range result.Evaluate(slos, r) {
		slo := slos[i]
		observed := cmp.Or(o.Observed, o.AtLeast)
		exceedsLimit := o.IsMissed() && observed != nil && slo.IsUpperLimit()
		if !exceedsLimit {
			continue
		}
		if worst != nil && *observed*worst.objective.Value <= worst.observed*slo.Value {
			continue
		}

		// Noise may double a time, and add its stalls.
		explicable := 2*slo.Value + max(minNoiseSeconds, 2*result.OrZero(r.Process.ProbeGapMaxSeconds))
		worst = &miss{objective: slo, observed: *observed, text: o.Text(), cause: measuredCause(r, p, slo)}
		worst.beyondNoise = profile.IsTime(slo.Path) && *observed > explicable
		if o.AtLeast != nil && r.Messages.QueuedAtEnd > 0 {
			worst.cause = unfinishedCause(r, p)
		}
	}
	return worst
}

const relax = "relax the objective"

// unfinishedCause replaces measuredCause if the slow messages are unfinished, and so in no stage. Without a backlog, they
// wait for a retry.
func unfinishedCause(r *result.Result, p *profile.Profile) string {
	return fmt.Sprintf("%s still queued after the drain; change %s, or %s", result.Were(r.Messages.QueuedAtEnd, "message"), keyOfStage("retry_delay", p), relax)
}

// endToEndPath matches the metrics of a message's whole time.
var endToEndPath = regexp.MustCompile(`(latency_seconds\.sojourn|oldest_age_seconds\.unsettled)\.`)

// measuredCause names the stage in which messages spent most of their time, and the key that governs it.
func measuredCause(r *result.Result, p *profile.Profile, slo profile.Threshold) string {
	class, path := result.SplitClass(slo.Path)
	stages := r.StagesOfAll()
	if c := r.Classes[class]; c != nil {
		stages = c.StagesOfAll()
	}
	withServiceKey := strings.NewReplacer("workers.service", serviceKeyOf(p, class)).Replace
	hasStages := stages != nil && result.OrZero(stages.Total) > 0
	if !hasStages || !endToEndPath.MatchString(path) {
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
		"before_publish": "load.confirm_window", "admission": "workers.rate_limit", "pool": "workers.connections",
		"handler": "workers.service", "database": "network.database_delay or inbox.strategy",
	}[stage], "workers.count")
}

// serviceKeyOf returns the section that has the handler time of a class.
func serviceKeyOf(p *profile.Profile, class string) string {
	if i := slices.Index(p.Load.ClassNames(), class); i >= 0 && p.Load.Classes[i].Service != nil {
		return "load.classes." + class + ".service"
	}
	return "workers.service"
}

// minRateSpan is how far a search lowers the rate before it finds that a miss persists: to a quarter, less rounding.
const minRateSpan = 3.9

// NoRate is an objective that is missed even without a backlog.
type NoRate struct {
	Objective string  `json:"objective"`
	Rate      float64 `json:"rate_per_second"` // the lowest that was tested
	Observed  string  `json:"observed"`        // at that rate, with its unit
	OnlyLower bool    `json:"only_lower"`      // the miss shrinks with the load, as the wait for a batch does, so a higher rate may do
	Cause     string  `json:"cause"`           // where the messages spent their time, and what to change
}

// NoRate returns the objective that no rate can meet, or nil if one may.
func (s *Search) NoRate() *NoRate {
	rates := s.Values()
	if low, _ := s.Answer(); low > 0 || len(rates) < 2 || rates[len(rates)-1] < minRateSpan*rates[0] {
		return nil
	}
	lowest := s.missWithoutLoad(rates[0])
	next := s.missWithoutLoad(rates[1])
	if lowest == nil || next == nil || lowest.objective != next.objective {
		return nil
	}

	// Waits in a queue fall with the rate, so a miss that shrinks fast enough may end at a lower one.
	atRateZero := lowest.observed - (next.observed-lowest.observed)*rates[0]/(rates[1]-rates[0])
	if atRateZero <= lowest.objective.Value {
		return nil
	}
	return &NoRate{Objective: lowest.objective.Text, Rate: rates[0], Observed: lowest.text, OnlyLower: 2*next.observed < lowest.observed, Cause: lowest.cause}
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
	return p.FellBehind || p.miss == nil || !p.miss.beyondNoise
}
