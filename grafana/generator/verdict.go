package main

import "fmt"

// The queries encode a verdict as a number: 1 to 3 for pass, fail and invalid, plus caveatUnit times a
// bit for each of its caveats.
const (
	runningValue = 4
	caveatUnit   = 10
)

// caveat is a value of the label of spillway_result_caveat, and its text.
type caveat struct{ label, text string }

// caveats returns them in the order of their bits.
func caveats() []caveat {
	return []caveat{{"fell_behind", "fell behind"}, {"noisy", "noisy"}, {"interrupted", "interrupted"}, {"unchecked", "not all checked"}}
}

// verdictOf returns a query for the verdict with its caveats. runs is a selector without its closing
// brace, and aggregate is as for encodeOneHot. A run that an earlier release has sent has no caveats.
func verdictOf(aggregate, runs string) string {
	verdict := encodeOneHot(aggregate, "spillway_verdict"+runs, "verdict", "pass", "fail", "invalid")
	sum := verdict
	for bit, c := range caveats() {
		sum += fmt.Sprintf(" + %d * %s(%s)", caveatUnit<<bit, aggregate, lastOfRun(fmt.Sprintf("spillway_result_caveat%s,caveat=%q}", runs, c.label)))
	}
	return sum + " or " + verdict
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
		copy(names[caveatUnit*bits+1:], []valueName{{"pass" + suffix, passColour}, {"fail" + suffix, "red"}, {"invalid" + suffix, "orange"}})
	}
	return names
}
