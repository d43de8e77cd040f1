package report

import (
	"fmt"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// summarySentences describes the end-to-end latency and the cost of retries, below the charts of
// the four measures.
func summarySentences(r *result.Result) []string {
	var out []string
	if l := r.Latency.Sojourn; l != nil && !l.LacksPercentiles() {
		out = append(out, strings.TrimSpace(sojournSentence(r)+" "+strings.Join(r.LatencyEndClauses(), "; ")))
	}
	if s := retryCostSentence(r); s != "" {
		out = append(out, s)
	}
	return out
}

// sojournSentence reports the latency of processed messages, and how many messages that excludes.
func sojournSentence(r *result.Result) string {
	m := &r.Messages
	s := r.Latency.Sojourn
	within := fmt.Sprintf("within %s of being due, 99 %% within %s.", result.DurationText(s.P50), result.DurationText(s.P99))
	never := m.Offered - m.Applied - m.Refused - m.Ignored - m.Settled - m.NotAudited
	var missing []string
	if never > 0 {
		missing = append(missing, fmt.Sprintf("%s of %s messages (%s) were never processed.",
			format.Count(never), format.Count(m.Offered), format.Share(float64(never)/float64(m.Offered))))
	}
	if m.NotAudited > 0 {
		missing = append(missing, fmt.Sprintf("For %s of %s messages it is unknown whether they were processed.",
			format.Count(m.NotAudited), format.Count(m.Offered)))
	}
	if len(missing) == 0 {
		return "Half of the messages were processed " + within
	}
	return strings.Join(missing, " ") + " Of those that were processed, half were " + within
}

func faultSentence(r *result.Result, f result.Fault) string {
	what := fmt.Sprintf("%s lasted %s", f.Name(), r.FaultLengthText(&f))
	if f.Storm == nil {
		return what + "."
	}
	switch f.Storm.Outcome {
	case result.StormStable:
		return what + "; message ages stayed within bounds."
	case result.StormRecovered:
		if f.Storm.RecoverySeconds != nil {
			return what + "; the system recovered " + r.RecoveryText(f.Storm) + " after it ended."
		}
		return what + "; the system recovered."
	case result.StormMetastable:
		return what + "; the system did not recover after it ended (a metastable failure)."
	default:
		if f.Storm.LoadEndedFirst() {
			return what + "; " + r.UnknownRecoveryText(f.Storm) + "."
		}
		return what + "; it is unknown whether the system would have recovered."
	}
}

// retryCostSentence describes the extra deliveries that retries caused, or returns "" if there were no
// retries or they were not measured.
func retryCostSentence(r *result.Result) string {
	s := &r.RetryStorm
	if s.Amplification == nil || s.DebtMax == nil || *s.DebtMax == 0 {
		return ""
	}
	text := fmt.Sprintf("Retries caused %s deliveries per message", result.NumberText(*s.Amplification))
	if s.PeakReturnsPerSecond == nil || s.BaselinePerSecond == nil || *s.BaselinePerSecond <= 0 {
		return text + "."
	}
	peak := *s.ShownPeak()
	return text + fmt.Sprintf("; they peaked at %s/s, %s times the arrival rate before the fault.",
		result.NumberText(peak), result.NumberText(peak / *s.BaselinePerSecond))
}

// asSentence capitalises a clause and ends it with a full stop.
func asSentence(text string) string { return strings.TrimSuffix(result.Capitalised(text), ".") + "." }
