package upgrade

import (
	"regexp"
	"slices"
	"strings"

	"spillway/internal/result"
)

// addGateParts recovers the parts of a gate's answer up to 5b187662, which has only a finished headline and notes.
func addGateParts(gate node) {
	if textAt(nodeAt(gate, "parts"), "verdict") != "" {
		return
	}

	headline := textAt(gate, "headline")
	parts := splitGateHeadline(headline)

	var stated []string
	for _, check := range listAt[node](gate, "checks") {
		if strings.Contains(headline, textAt(check, "reason")) {
			stated = append(stated, textAt(check, "name"))
		}
	}

	parts["stated_checks"] = stated
	parts["notes"] = notesOnJudgedMetrics(gate)
	gate["parts"] = parts
}

// messageListClause matches the clauses in which the finding of a violation lists its messages. They are no reasons.
var messageListClause = regexp.MustCompile("^(x-seq |first ids |run `spillway explain)")

// splitGateHeadline splits a headline of the form "VERDICT  outcome; reason; reason". The verdict may be missing.
func splitGateHeadline(headline string) (parts node) {
	verdict, rest, hasVerdict := strings.Cut(headline, "  ")
	if !hasVerdict {
		verdict = "NO VERDICT"
		rest = headline
	}

	clauses := strings.Split(rest, "; ")
	return node{"verdict": verdict, "outcome": clauses[0], "reasons": slices.DeleteFunc(clauses[1:], messageListClause.MatchString)}
}

// notesOnJudgedMetrics leaves out the notes about a check, and about the metrics of sides that cannot be compared. Such
// a note starts with that name and an opening parenthesis.
func notesOnJudgedMetrics(gate node) []string {
	var names []string
	isComparable := true
	for _, check := range listAt[node](gate, "checks") {
		names = append(names, textAt(check, "name"))
		if textAt(check, "name") == "comparable" && textAt(check, "status") != "pass" {
			isComparable = false
		}
	}

	if !isComparable {
		for _, metric := range listAt[node](gate, "metrics") {
			names = append(names, textAt(metric, "metric"))
		}
	}

	return slices.DeleteFunc(listAt[string](gate, "notes"), func(note string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(note, name+" (") })
	})
}

// dropHiddenStorm removes the unsmoothed storm size that a gate up to c2ce80c7 stored beside the smoothed one, but neither
// judged nor showed.
func dropHiddenStorm(gate node) {
	metrics := listAt[node](gate, "metrics")
	if !slices.ContainsFunc(metrics, func(m node) bool { return textAt(m, "metric") == result.StormPath }) {
		return
	}

	gate["metrics"] = slices.DeleteFunc(metrics, func(m node) bool {
		return textAt(m, "metric") == result.UnsmoothedStormPath && textAt(m, "outcome") == "info" && textAt(m, "reason") == ""
	})
}

// markUnrecorded marks a gate up to c2ce80c7, whose opening is only sentences. Those name a metric by its path.
func markUnrecorded(gate node) {
	if textAt(gate, "conclusion") != "" {
		return
	}

	var names []string
	for _, metric := range listAt[node](gate, "metrics") {
		if path := textAt(metric, "metric"); path != "" {
			names = append(names, path+":", result.NameOf(path)+":", path+" ", result.NameOf(path)+" ")
		}
	}
	inWords := strings.NewReplacer(names...).Replace

	gate["conclusion"] = "unrecorded"
	gate["certainty"] = inWords(textAt(gate, "certainty"))
	parts := nodeAt(gate, "parts")
	for _, key := range []string{"reasons", "notes"} {
		texts, isAdded := parts[key].([]string) // by addGateParts
		if !isAdded {
			texts = listAt[string](parts, key)
		}
		for i := range texts {
			texts[i] = inWords(texts[i])
		}
		parts[key] = texts
	}
}
