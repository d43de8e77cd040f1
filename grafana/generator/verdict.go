package main

import (
	"fmt"
	"strings"
)

// The queries encode a verdict as a number: 1 to 3 for pass, fail and invalid, and 0 for none, plus caveatUnit times a
// bit for each of its caveats.
const (
	runningValue = 4
	caveatUnit   = 10
)

// caveat qualifies a verdict if its series is above 0. metric and matcher select that series.
type caveat struct{ metric, matcher, text string }

// caveats returns them in the order of their bits.
func caveats() []caveat {
	const metric = "spillway_result_caveat"
	return []caveat{
		{metric, `caveat="fell_behind"`, "fell behind"},
		{metric, `caveat="noisy"`, "noisy"},
		{metric, `caveat="interrupted"`, "interrupted"},
		{metric, `caveat="unchecked"`, "not all checked"},
		{"spillway_account_messages", `entry="parked_valid"`, "valid messages parked"},
	}
}

// verdictOf returns a query for the verdict with its caveats. The parameters are as for encodeOneHot.
// A run that an earlier release has sent lacks the series of some caveats, and keeps the others.
func verdictOf(aggregate, runs string, last func(selector string) string) string {
	sum := encodeOneHot(aggregate, last, "spillway_verdict", runs, "verdict", "pass", "fail", "invalid")
	zero := "0 * " + aggregate + "(" + last(selectorOf("spillway_verdict", runs)) + ")"
	for bit, c := range caveats() {
		sum += fmt.Sprintf(" + (%d * (%s(%s) > bool 0) or %s)", caveatUnit<<bit, aggregate, last(selectorOf(c.metric, runs, c.matcher)), zero)
	}
	return sum
}

// verdictNames names the numbers of verdictOf. Only a pass without a caveat is green.
func verdictNames() []valueName {
	names := make([]valueName, caveatUnit<<len(caveats()))
	names[0] = valueName{unknown, "text"}
	names[runningValue] = valueName{"running", "blue"}
	for bits := range 1 << len(caveats()) {
		suffix := ""
		passColour := "green"
		for bit, c := range caveats() {
			if bits&(1<<bit) != 0 {
				suffix += ", " + c.text
				passColour = "yellow"
			}
		}
		if strings.Contains(suffix, "interrupted") { // such a run may have no verdict
			names[caveatUnit*bits] = valueName{"interrupted" + strings.Replace(suffix, ", interrupted", "", 1), "orange"}
		}
		copy(names[caveatUnit*bits+1:], []valueName{{"pass" + suffix, passColour}, {"fail" + suffix, "red"}, {"invalid" + suffix, "orange"}})
	}
	return names
}
