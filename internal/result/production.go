package result

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/profile"
)

// Production is what the figures of a shortened run stand for; see Result.TimeScale. A figure is null
// unless it follows from the retry delays and the faults, since nothing else is shortened.
type Production struct {
	OldestAge *float64 `json:"oldest_age_seconds"`
	Recovery  *float64 `json:"recovery_seconds"`
	Parked    *float64 `json:"parked"`
}

const (
	// minScaledRatio is the lowest ratio of a time to its part that is not shortened, such as the
	// handler's time. That part then adds at most a fifth to the production time.
	minScaledRatio = 5
	// AgeSampleSeconds is the interval at which ages are sampled.
	AgeSampleSeconds = 0.1
)

// Production returns the production values of a run. All are null if it was not shortened, or if a
// timer that was not would have changed them.
func (r *Result) Production() (p Production) {
	scale, shortened := r.TimeScale()
	if !shortened || r.HasFinding(CodeUnscaledTimer) {
		return p
	}
	if age := r.OldestAge.Unsettled; age != nil && ageScales(r, age.Max) {
		p.OldestAge = Number(age.Max / scale)
	}
	p.Recovery = ProductionRecovery(r, &r.RetryStorm)
	if parkedByFault(r) {
		p.Parked = Number(float64(r.Messages.Parked) / scale)
	}
	return p
}

// figureInProduction returns what the figure at a path would be with the full delays and faults. Those make no time
// shorter, and none longer than by the scale, unless a timer that was not shortened comes into play.
func figureInProduction(r *Result, path string, f Figure) Figure {
	scale := statedScale(r)
	mayBeRetried := r.Messages.RetriesScheduled > 0 || !r.Known("messages.retries_scheduled")
	isAffected := len(r.Faults) > 0 || (mayBeRetried && !strings.HasPrefix(totalOf(path), "latency_seconds.confirm."))
	if scale == 1 || !isAffected || !f.isKnown {
		return f
	}

	_, isShortened := r.TimeScale()
	switch {
	case r.HasFinding(CodeUnscaledTimer):
		return AtLeast(f.Low, ByShortening)
	case IsRecoveryPath(path) && ScaledRecovery(r, f.Low) != nil, totalOf(path) == OldestAgePath && isShortened && ageScales(r, f.Low):
		return Between(f.Low/scale, f.High/scale, f.OpenBy)
	case math.IsInf(f.High, 1):
		return f
	default:
		return Between(f.Low, min(f.High/scale, withRetriesLast(r, path)), ByShortening)
	}
}

// withRetriesLast returns an upper bound of the percentile at a path, however long the retried messages wait. It is
// infinite if they may reach that percentile, or delay other messages.
func withRetriesLast(r *Result, path string) float64 {
	owner, key, _ := strings.CutLast(path, ".")
	own := slices.IndexFunc(percentileKeys, func(k percentileKey) bool { return k.name == key })
	count, isLatency, _ := r.Lookup(owner + ".count")
	delaysOthers := len(r.Faults) > 0 || r.Order != nil || profile.Recorded(r.Profile).Topology.Strategy == profile.StrategySleep
	if own < 0 || !isLatency || delaysOthers || !r.Known("messages.retries_scheduled") {
		return math.Inf(1)
	}

	for _, higher := range percentileKeys[own:] {
		if higher.share >= percentileKeys[own].share+float64(r.Messages.RetriesScheduled)/count {
			return OfValidMessages(r, owner+"."+higher.name).High
		}
	}
	return math.Inf(1)
}

// fastestLatency returns the latency of a message that met no fault, delay or backlog.
func fastestLatency(r *Result) float64 {
	if l := r.Latency.Sojourn; l != nil {
		return l.Min
	}
	return 0
}

// wasDisturbed reports whether a fault has raised the ages or the retries.
func wasDisturbed(r *Result) bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Storm != nil && f.Storm.Outcome != "" && f.Storm.Outcome != StormStable })
}

// ageScales reports whether the oldest age comes from a fault or from retry delays, and not from the
// handler or from a backlog that the load alone has caused. Without a drain, it is only a lower bound.
func ageScales(r *Result, age float64) bool {
	if age == 0 || r.HasFinding(CodeNotDrained) || age < minScaledRatio*fastestLatency(r) {
		return false
	}
	explained := 0.0
	if wait := r.OldestAge.Retry; wait != nil && wait.Max > 0 {
		explained = float64(r.Messages.MaxRetries()) * (wait.Max + AgeSampleSeconds)
	}
	if wasDisturbed(r) {
		for _, f := range r.Faults {
			explained += f.EndSeconds - f.StartSeconds
		}
		explained += OrZero(cmp.Or(r.RetryStorm.RecoverySeconds, r.RetryStorm.RecoveryEstimateSeconds, r.RetryStorm.RecoveryAtLeastSeconds))
	}
	return age-explained <= age/minScaledRatio
}

// ProductionRecovery returns the production time of a measured recovery, or nil.
func ProductionRecovery(r *Result, s *Storm) *float64 {
	if s.Outcome != StormRecovered || s.RecoverySeconds == nil {
		return nil
	}
	return ScaledRecovery(r, *s.RecoverySeconds)
}

// ScaledRecovery returns nil for a recovery so short that the handler, the sampling or the circuit
// breaker has decided it.
func ScaledRecovery(r *Result, seconds float64) *float64 {
	scale, shortened := r.TimeScale()
	if !shortened || r.HasFinding(CodeUnscaledTimer) {
		return nil
	}
	unscaled := max(fastestLatency(r), AgeSampleSeconds)
	if r.Signals.BreakerOpens > 0 {
		breaker, _ := profile.Recorded(r.Profile).FirstBreaker()
		unscaled = max(unscaled, breaker.OpenFor.Seconds())
	}
	if seconds < minScaledRatio*unscaled {
		return nil
	}
	return Number(seconds / scale)
}

// parkedByFault reports whether the parked messages are all due to faults, so that their number grows
// with the faults' length.
func parkedByFault(r *Result) bool {
	m := &r.Messages
	if m.Parked == 0 || OrZero(m.ParkedValid) != m.Parked || !wasDisturbed(r) {
		return false
	}
	p := profile.Recorded(r.Profile)
	fail := p.WorstFail()
	return fail.Permanent+fail.Dies == 0 && !r.HasFinding(CodeNotDrained) && p.Redrive.Rate == 0
}

// MaxRetries returns the most retries that one message had.
func (m *Messages) MaxRetries() (most int) {
	for key, messages := range m.RetriesPerMessage {
		if n, err := strconv.Atoi(key); err == nil && messages > 0 {
			most = max(most, n)
		}
	}
	return most
}

// InProduction returns " (10 min 0 s in production)" for a production time, or "" for nil.
func InProduction(seconds *float64) string {
	if seconds == nil {
		return ""
	}
	return " (" + DurationText(*seconds) + " in production)"
}

// TimeScale returns the factor by which the run shortened its retry delays, and whether it did. A time of such a run
// stands for that time divided by the factor: its production time. For a user's service, that holds only if its retries
// waited in the broker (see ShortenedDelays.Incomplete); otherwise the factor is 1.
func (r *Result) TimeScale() (scale float64, shortened bool) {
	if scale = statedScale(r); scale == 1 {
		return 1, false
	}
	if s := r.Service; s != nil && (s.Shortened == nil || s.Shortened.Incomplete != "") {
		return 1, false
	}
	return scale, true
}

// statedScale returns topology.time_scale, or 1 if that shortens nothing.
func statedScale(r *Result) float64 {
	var p struct {
		Topology struct {
			TimeScale float64 `json:"time_scale"`
		} `json:"topology"`
	}
	_ = json.Unmarshal(r.Profile, &p) // without a profile, nothing is known to be shortened
	if scale := p.Topology.TimeScale; scale > 0 {
		return min(scale, 1)
	}
	return 1
}
