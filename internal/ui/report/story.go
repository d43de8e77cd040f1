package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"spillway/internal/result"
)

// maxTold is how many faults a story names; the table has them all.
const maxTold = 3

// story says in some sentences what happened and what it cost, for readers who will look at nothing else.
func story(run *Run) []string {
	r := run.Result
	out := append(reasons(r), dueSentences(run.Journal)...)
	for i, f := range r.Faults {
		if i == maxTold {
			out = append(out, fmt.Sprintf("%d more faults followed.", len(r.Faults)-maxTold))
			break
		}
		out = append(out, faultSentence(f))
	}
	if s := costSentence(r); s != "" {
		out = append(out, s)
	}
	if r.Latency.Sojourn != nil {
		out = append(out, sojournSentence(r))
	}
	return out
}

// sojournSentence gives the latency, which only processed messages have, and says how many it leaves out.
func sojournSentence(r *result.Result) string {
	m, s := &r.Messages, r.Latency.Sojourn
	within := fmt.Sprintf("within %s of being due, 99 %% within %s.", span(s.P50), span(s.P99))
	never := m.Offered - m.Applied - m.Refused - m.Ignored - m.Settled - m.NotAudited
	var missing []string
	if never > 0 {
		missing = append(missing, fmt.Sprintf("%s of %s messages (%s) were never processed.", count(never), count(m.Offered), percent(never, m.Offered)))
	}
	if m.NotAudited > 0 {
		missing = append(missing, fmt.Sprintf("For %s of %s messages it is unknown whether they were processed.", count(m.NotAudited), count(m.Offered)))
	}
	if len(missing) == 0 {
		return "Half of the messages were processed " + within
	}
	return strings.Join(missing, " ") + " Of those that were processed, half were " + within
}

func span(seconds float64) string { return result.ValueText("_seconds", seconds) }

// noSamples stands where a threshold has nothing observed.
const noSamples = "there were no samples"

// reasons says why the verdict is what it is, and what a pass must not hide.
func reasons(r *result.Result) []string {
	var out []string
	for _, f := range r.Findings {
		told := f.Severity == result.Error && f.Code != result.CodeThreshold // which are told below, with what was observed
		if told || f.Code == result.CodeFellBehind {
			out = append(out, sentence(f.Message))
		}
	}
	for _, t := range r.Thresholds {
		if !t.OK {
			out = append(out, fmt.Sprintf("The threshold %s was missed: %s.", t.Expression, cmp.Or(t.Text(), noSamples)))
		}
	}
	if advice := r.Advice(); advice != "" {
		out = append(out, "What to do: "+advice+".")
	}
	switch {
	case r.Verdict == result.Pass && r.Messages.Settled > 0:
		out = slices.Insert(out, 0, "Every threshold was met. Nobody checked what the service did with the messages.")
	case r.Verdict == result.Pass:
		out = slices.Insert(out, 0, "Nothing was lost that was not expected to be, and every threshold was met.")
	}
	return out
}

func faultSentence(f result.Fault) string {
	what := fmt.Sprintf("The fault %s lasted %s", f.Kind, span(f.EndSeconds-f.StartSeconds))
	if f.Storm == nil {
		return what + "."
	}
	switch f.Storm.Outcome {
	case result.StormStable:
		return what + "; ages and retries stayed within their bounds."
	case result.StormRecovered:
		if f.Storm.RecoverySeconds != nil {
			return what + "; the system was back to normal " + span(*f.Storm.RecoverySeconds) + " after its end."
		}
		return what + "; the system came back to normal."
	case result.StormMetastable:
		return what + "; the system did not come back after it, although the cause was gone."
	default:
		return what + "; whether the system would have come back is not known."
	}
}

// costSentence says what the retries cost.
func costSentence(r *result.Result) string {
	s := &r.RetryStorm
	if s.Amplification == nil || s.DebtMax == nil || *s.DebtMax == 0 {
		return ""
	}
	text := fmt.Sprintf("Retries cost %s deliveries a message", number(*s.Amplification))
	if s.PeakReturnsPerSecond == nil || s.BaselinePerSecond == nil || *s.BaselinePerSecond <= 0 {
		return text + "."
	}
	peak := *s.PeakReturnsPerSecond
	return text + fmt.Sprintf("; they came back at up to %s/s, %s times the arrivals before.", number(peak), number(peak / *s.BaselinePerSecond))
}

func number(x float64) string { return result.ValueText("", x) }

// sentence makes a finding one: they are written without a capital and a full stop.
func sentence(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:] + "."
}
