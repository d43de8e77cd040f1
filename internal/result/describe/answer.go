// Package describe puts a run into words: its first line, its problems, its advice, and the clauses that findings and
// errors quote. It reads a result.Result, and only TakeAdvice changes one. Words that only a run's document needs are in
// report/rundoc.
package describe

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/result"
)

// Unchecked says why checks were not made. Those with the same evidence share a text. An unknown threshold is among
// the Problems instead.
func Unchecked(r *result.Result) (texts []string) {
	unknown := slices.DeleteFunc(r.Checks.With(result.CheckUnknown), func(c result.Check) bool {
		return slices.ContainsFunc(r.Thresholds, func(t result.ThresholdOutcome) bool { return t.Expression == c.Name })
	})

	names := map[string][]string{}
	for _, c := range unknown {
		names[c.Evidence] = append(names[c.Evidence], result.CheckWords(c.Name))
	}
	for _, c := range unknown {
		if names[c.Evidence][0] == result.CheckWords(c.Name) {
			texts = append(texts, strings.Join(names[c.Evidence], ", ")+": "+c.Evidence)
		}
	}
	return texts
}

// Recovery says how to measure a recovery that outlasted the load, unless the first problem says so.
func Recovery(r *result.Result) string {
	if leadsWith(r, topicRecovery) {
		return ""
	}
	return recoveryFix(r)
}

// FirstError returns the message of the first error finding, or "" if there is none. For a broken
// guarantee, whose finding lists message ids, it returns the first of Problems. The errors that a user's
// service has logged follow.
func FirstError(r *result.Result) string {
	logged := result.Joined("; ", ErrorsToShow(r)...)
	if problems := Problems(r); r.BrokeGuarantee() && len(problems) > 0 {
		return result.Joined("; ", result.Joined(": ", problems[0].What, problems[0].Why), problems[0].Fix, logged)
	}
	for _, f := range r.Findings {
		if f.Severity == result.Error {
			return result.Joined("; ", f.Message(), logged)
		}
	}
	return ""
}

// ErrorsToShow quotes the most frequent errors of a user's service and of PostgreSQL. It omits those that explain nothing.
func ErrorsToShow(r *result.Result) []string {
	if r.LogsManyErrors() || (r.Verdict != result.Pass && !r.InvalidOnlyByHost()) {
		return Findings(r, result.CodeLoggedError)
	}
	return nil
}

// Findings returns the message of each finding with a code.
func Findings(r *result.Result, code string) (messages []string) {
	for _, f := range r.Findings {
		if f.Code == code {
			messages = append(messages, f.Message())
		}
	}
	return messages
}

// estimateMargin lengthens an estimated recovery, whose drain rate may rest on few samples.
const estimateMargin = 1.5

// DurationToRecover returns the load.duration that would measure every recovery of the run, such as
// "103s", or "" if all were measured.
func DurationToRecover(r *result.Result) string {
	i := slices.IndexFunc(r.Phases, func(p result.Phase) bool { return p.Name == "load" })
	needed := 0.0
	for _, f := range r.Faults {
		if i < 0 || !f.Storm.LoadEndedFirst() || result.OrZero(r.Messages.GivenUp) > 0 { // those stay, however long the load
			continue
		}
		after := estimateMargin * result.OrZero(f.Storm.RecoveryEstimateSeconds)
		if after == 0 {
			drained := r.Phases[len(r.Phases)-1].EndSeconds - f.EndSeconds
			after = max(result.MetastableLoads*(f.EndSeconds-f.StartSeconds), 2*drained)
		}
		needed = max(needed, f.EndSeconds-r.Phases[i].StartSeconds+after+result.RecoveryHold.Seconds())
	}
	if needed == 0 {
		return ""
	}
	return fmt.Sprintf("%.0fs", math.Ceil(needed))
}

// recoveryFix says how to measure the recoveries of the run, or is "" if all were measured.
func recoveryFix(r *result.Result) string {
	if duration := DurationToRecover(r); duration != "" {
		return "set load.duration=" + duration + " to measure the recovery"
	}
	return ""
}

// ValueAt formats the number at a path in its unit, or returns NotMeasured.
func ValueAt(r *result.Result, path string) string {
	if x, ok, _ := r.Lookup(path); ok {
		return result.ValueText(path, x)
	}
	return result.NotMeasured
}

// LeftOutSuffix says how many messages the limits on latency and age have left out, after a comma. It is "" for none.
func LeftOutSuffix(r *result.Result) string {
	var most int64
	for _, t := range r.Thresholds {
		most = max(most, t.LeftOut)
	}
	if most == 0 {
		return ""
	}
	return ", without " + result.Plural(int(most), "message") + " that the profile allows"
}
