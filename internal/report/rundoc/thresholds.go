package rundoc

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// addThresholdCount counts the thresholds that were met. Those that were missed are problems.
func addThresholdCount(s *document.Section, r *result.Result) {
	if len(r.Thresholds) == 0 && r.Verdict == result.Pass {
		s.Note(document.Detail, "Thresholds", "none were set, so the verdict says nothing about latency or throughput")
	}

	met := slices.DeleteFunc(slices.Clone(r.Thresholds), func(t result.ThresholdOutcome) bool { return !t.OK })
	if len(met) == 0 || r.Verdict == result.Interrupted { // the rest of the load might have missed them
		return
	}

	text := format.Count(len(met)) + " of " + format.Count(len(r.Thresholds)) + " met" + describe.LeftOutSuffix(r)
	if harms := slices.DeleteFunc(met, func(t result.ThresholdOutcome) bool { return !demandsHarm(t) }); len(harms) > 0 {
		text += "; " + format.Count(len(harms)) + " of them only checked that a fault was felt, such as " + words.Threshold(harms[0].Expression)
	}
	s.Note(document.Important, "Thresholds", text)
}

// demandsHarm reports whether a threshold is a lower bound of a figure of which less is better. It shows that a fault was felt.
func demandsHarm(outcome result.ThresholdOutcome) bool {
	t, err := profile.ParseThreshold(outcome.Expression)
	isLowerBound := err == nil && (t.Op == ">" || t.Op == ">=")
	return isLowerBound && (compare.Metric{Path: t.Path}).Direction() == compare.LessIsBetter
}

// thresholdsTable lists the thresholds, those that were not met first.
func thresholdsTable(r *result.Result) document.Table {
	var unmet, met [][]document.Cell
	for _, t := range r.Thresholds {
		status := document.Cell{Text: t.Status(), Tone: words.ToneOf(t)}
		if t.OK && r.Verdict == result.Interrupted {
			status = document.Cell{Text: status.Text + " so far", Tone: document.Warn}
		}

		row := []document.Cell{{Text: words.Threshold(t.Expression), Code: t.Expression}, status, {Text: cmp.Or(t.Text(), result.NotMeasured)}}
		if t.OK {
			met = append(met, row)
		} else {
			unmet = append(unmet, row)
		}
	}
	return document.Table{Head: []string{"threshold", "outcome", "observed"}, Rows: slices.Concat(unmet, met)}
}
