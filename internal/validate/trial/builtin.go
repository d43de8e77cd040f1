package trial

import (
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// TooWeak reports whether the run of a built-in drill has failed only because its load or its fault was
// too weak to test the workers. drill is the drill's profile without the user's settings.
//
// The lower bounds among the drill's own thresholds say how much must happen for a pass to mean something,
// such as 100 retries. The other thresholds, those of the user, and the expectations judge the workers.
func TooWeak(res *result.Result, drill *profile.Profile) bool {
	otherError := slices.ContainsFunc(res.Findings, func(f result.Finding) bool {
		return f.Severity == result.Error && f.Code != result.CodeThreshold
	})
	if res.Verdict != result.Fail || otherError {
		return false
	}
	own := drill.ParsedThresholds()
	for _, outcome := range res.Thresholds {
		if outcome.OK {
			continue
		}
		i := slices.IndexFunc(own, func(t profile.Threshold) bool { return t.Text == outcome.Expression })
		if i < 0 || !measuresLoadOrFault(own[i], res, drill) {
			return false
		}
	}
	return slices.ContainsFunc(res.Thresholds, func(t result.ThresholdOutcome) bool { return !t.OK })
}

// measuresLoadOrFault reports whether a missed threshold shows a weak load or fault, and no defect of the workers.
func measuresLoadOrFault(t profile.Threshold, res *result.Result, drill *profile.Profile) bool {
	switch t.Path {
	case "messages.applied": // under the drill's full load, too few mean that the workers parked or ignored valid messages
		return float64(res.Messages.Offered) < drill.Load.Rate*(drill.Load.Warmup+drill.Load.Duration).Seconds()
	case "retry_storm.recovery_seconds":
		return res.RetryStorm.Outcome != result.StormMetastable
	default:
		return strings.HasPrefix(t.Op, ">")
	}
}
