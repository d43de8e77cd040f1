package upgrade

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
	"spillway/internal/result"
)

// Answer rewrites the answer.json of any release as today's. What is no JSON object stays as it is, and so does a
// value of the wrong type, so that the decoder of the answer reports it.
//
// The steps read the sentences of the releases that lacked a key. That wording cannot change any more, and need not
// follow today's.
func Answer(stored []byte) []byte {
	var answer node
	if textfile.JSON(stored, &answer) != nil {
		return stored
	}

	switch textAt(answer, "command") {
	case "gate":
		addGateParts(answer)
		markUnrecorded(answer)
		dropHiddenStorm(answer)
	case "search":
		addRunNotes(answer)
	case "sweep":
		upgradeSweep(answer)
	case "plan":
		addPlanBaseline(answer)
		addImpliedPeak(answer)
	case "drill":
		completeContexts(answer)
		completeWarnings(answer)
	}

	upgraded, err := json.Marshal(answer)
	if err != nil {
		return stored
	}
	return upgraded
}

// addRunNotes keeps those sentences of a search up to c2ce80c7 that its numbers do not repeat.
func addRunNotes(search node) {
	if search["run_notes"] != nil {
		return
	}

	repeats := []string{"Based on ", "At ", "Knee: ", "Bottleneck at ", "Not judged: ", "Longest survived ", "No tested "}
	summary := nodeAt(search, "summary")
	details := slices.DeleteFunc(listAt[string](summary, "details"), func(line string) bool {
		return slices.ContainsFunc(repeats, func(start string) bool { return strings.HasPrefix(line, start) })
	})
	search["run_notes"] = append(details, listAt[string](summary, "notes")...)
}

// addPlanBaseline completes a plan up to 5b187662, which has at most the row and the line of its current settings.
func addPlanBaseline(plan node) {
	if plan["before"] != nil {
		return
	}

	before := node{}
	if rows := listAt[node](plan, "retries"); len(rows) > 0 {
		before = maps.Clone(rows[0])
	}

	var timeline []any
	for _, moment := range listAt[node](nodeAt(plan, "scenario"), "timeline") {
		if state := moment["current"]; state != nil {
			timeline = append(timeline, state)
		}
	}

	before["timeline"] = timeline
	plan["before"] = before
}

// addImpliedPeak states what a plan for varying traffic up to 5b187662 has met in place of an objective.
func addImpliedPeak(plan node) {
	trafficVaries := textAt(nodeAt(plan, "scenario"), "traffic") != ""
	if trafficVaries && plan["implied"] == nil && len(listAt[any](plan, "objectives")) == 0 {
		plan["implied"] = []node{{"text": "keep up with the busiest minute; an --slo on age allows a backlog", "ok": true}}
	}
}

// completeContexts adds what the drills of earlier releases had only in their sentences.
func completeContexts(answer node) {
	for _, drill := range listAt[node](answer, "drills") {
		context := nodeAt(nodeAt(answer, "context"), textAt(drill, "name"))
		if context != nil && context["awaits_answer"] == nil { // up to 5b187662
			context["awaits_answer"] = textAt(drill, "summary") == "nothing else was found; the verdict needs the same answer"
		}
		if context != nil && context["diagnoses"] == nil { // up to c2ce80c7
			context["diagnoses"] = countDiagnoses(listAt[node](context, "problems"), textAt(drill, "summary"), listAt[string](drill, "remedies"))
		}
	}
}

// countDiagnoses returns how many of the first problems a drill's summary and remedies have.
func countDiagnoses(problems []node, summary string, remedies []string) int {
	for i, p := range problems {
		isStated := slices.Contains(remedies, textAt(p, "fix")) && (i > 0 || strings.Contains(summary, textAt(p, "why")))
		if !isStated {
			return i
		}
	}
	return len(problems)
}

// completeWarnings gives the warnings of drills up to c2ce80c7 their parts.
func completeWarnings(answer node) {
	for _, drill := range listAt[node](answer, "drills") {
		warnings, _ := drill["warnings"].([]any)
		for i, item := range warnings {
			if stored, ok := item.(node); ok && stored["what"] == nil {
				f := result.Finding{Severity: result.Severity(textAt(stored, "severity")), Code: textAt(stored, "code")}
				completeFinding(&f, textAt(stored, "message"), nil)
				warnings[i] = f
			}
		}
	}
}

// node is a decoded JSON object. The functions that read one return the zero value for a key that is missing, or
// has another type.
type node = map[string]any

func nodeAt(n node, key string) node {
	value, _ := n[key].(node)
	return value
}

func textAt(n node, key string) string {
	value, _ := n[key].(string)
	return value
}

func listAt[T any](n node, key string) (list []T) {
	items, _ := n[key].([]any)
	for _, item := range items {
		if value, ok := item.(T); ok {
			list = append(list, value)
		}
	}
	return list
}
