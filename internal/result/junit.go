package result

import (
	"encoding/xml"
	"io"
)

// Suite is a JUnit XML test suite. WriteJUnit fills in the counts.
type Suite struct {
	XMLName  xml.Name `xml:"testsuite"`
	Name     string   `xml:"name,attr"`
	Tests    int      `xml:"tests,attr"`
	Failures int      `xml:"failures,attr"`
	Skipped  int      `xml:"skipped,attr"`
	Seconds  float64  `xml:"time,attr"`
	Cases    []Case   `xml:"testcase"`
}

// Case is a JUnit test case. Failure and Skipped are nil for a pass. The caller must escape control
// characters in untrusted text.
type Case struct {
	Name    string  `xml:"name,attr"`
	Class   string  `xml:"classname,attr"`
	Seconds float64 `xml:"time,attr"`
	Failure *Reason `xml:"failure"`
	Skipped *Reason `xml:"skipped"`
	Output  string  `xml:"system-out,omitempty"`
}

// Reason explains why a case failed or was skipped.
type Reason struct {
	Message string `xml:"message,attr"`
}

// WriteJUnit computes the counts of a suite and writes it to w.
func WriteJUnit(w io.Writer, s Suite) error {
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
