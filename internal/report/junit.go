package report

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"

	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/plan"
	"spillway/internal/drill"
	"spillway/internal/report/drilldoc"
	"spillway/internal/report/plandoc"
	"spillway/internal/result"
)

// GateJUnit writes a test case for each check. It has a failure exactly if the change may not be merged.
func GateJUnit(w io.Writer, r *gate.Report) error {
	s := junitSuite{Name: "spillway gate " + result.Plain(r.Name)}
	for _, c := range r.Checks {
		testCase := junitCase{Name: result.Plain(c.Name), Class: "spillway.gate"}
		switch why := result.Plain(fmt.Sprintf("%s: %s", c.Status, cmp.Or(c.Reason, "not judged"))); {
		case c.Status == gate.Pass:
		case r.AllowsMerge(), slices.Contains([]gate.Status{gate.Noisy, gate.Unknown, gate.Info, gate.Accepted, gate.Known}, c.Status):
			testCase.Skipped = &junitReason{Message: why}
		default:
			testCase.Failure = &junitReason{Message: why}
		}
		if c.Row != nil && c.Row.NoData == "" {
			worseBy, allowed := c.Margins()
			testCase.Output = fmt.Sprintf("baseline %g, candidate %g, worse by %s, allowed %s", c.Row.A, c.Row.B, worseBy, allowed)
		}
		s.Cases = append(s.Cases, testCase)
	}
	return writeJUnit(w, s)
}

// PlanJUnit writes a test case for each scenario of a plan or a check. One that is undecided fails, as the command does.
func PlanJUnit(w io.Writer, p *plan.Plan) error {
	s := junitSuite{Name: "spillway plan"}
	scenarios := p.Scenarios
	if len(scenarios) == 0 {
		scenarios = []*plan.Plan{p}
	}

	for _, scenario := range scenarios {
		c := junitCase{Name: cmp.Or(scenario.Name, "plan"), Class: "spillway.plan", Output: oneLine(plandoc.Question(scenario))}
		switch {
		case scenario.Unverified != nil:
			c.Failure = &junitReason{Message: oneLine("not verified: " + scenario.Unverified.Why)}
		case !scenario.Met:
			c.Failure = &junitReason{Message: oneLine(strings.ToLower(scenario.Verdict()) + ": " + cmp.Or(scenario.Undecided, strings.Join(scenario.Misses, "; ")))}
		}
		s.Cases = append(s.Cases, c)
	}
	return writeJUnit(w, s)
}

// junitSuite is a JUnit XML test suite. writeJUnit fills in the counts.
type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Seconds  float64     `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
}

// junitCase is a JUnit test case. Failure and Skipped are nil for a pass. The caller must escape
// control characters in untrusted text.
type junitCase struct {
	Name    string       `xml:"name,attr"`
	Class   string       `xml:"classname,attr"`
	Seconds float64      `xml:"time,attr"`
	Failure *junitReason `xml:"failure"`
	Skipped *junitReason `xml:"skipped"`
	Output  string       `xml:"system-out,omitempty"`
}

// junitReason explains why a case failed or was skipped.
type junitReason struct {
	Message string `xml:"message,attr"`
}

// writeJUnit computes the counts of a suite and writes it to w.
func writeJUnit(w io.Writer, s junitSuite) error {
	s.Tests = len(s.Cases)
	for _, c := range s.Cases {
		s.Seconds += c.Seconds
		if c.Failure != nil {
			s.Failures++
		}
		if c.Skipped != nil {
			s.Skipped++
		}
	}
	data, err := xml.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, xml.Header+string(data)+"\n")
	return err
}

// DrillsJUnit writes the outcomes as JUnit XML.
func DrillsJUnit(w io.Writer, all []drill.Result) error {
	s := junitSuite{Name: "spillway drill"}
	for i := range all {
		o := &all[i]
		summary := cmp.Or(o.Summary, drilldoc.Evidence(o))
		output := slices.Concat(drilldoc.EarlierAttempts(o), []string{summary}, o.Notes, []string{o.Details, o.Reproduce})
		c := junitCase{
			Name:    o.Name,
			Class:   "spillway.drill",
			Seconds: o.Seconds,
			Output:  oneLine(result.Joined("; ", output...)),
		}
		why := cmp.Or(oneLine(strings.Join(o.Reasons, "; ")), string(o.Status))
		switch o.Status {
		case drill.Skipped:
			c.Skipped = &junitReason{Message: why}
		case drill.Fail, drill.Inconclusive:
			c.Failure = &junitReason{Message: why}
		}
		s.Cases = append(s.Cases, c)
	}
	return writeJUnit(w, s)
}
