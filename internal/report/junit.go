package report

import (
	"cmp"
	"fmt"
	"io"

	"spillway/internal/analysis/gate"
	"spillway/internal/result"
)

// GateJUnit writes a test case for each check. Undecided checks are failures.
func GateJUnit(w io.Writer, r *gate.Report) error {
	s := result.Suite{Name: "spillway gate " + result.Plain(r.Name)}
	for _, c := range r.Checks {
		testCase := result.Case{Name: result.Plain(c.Name), Class: "spillway.gate"}
		switch why := result.Plain(fmt.Sprintf("%s: %s", c.Status, cmp.Or(c.Reason, "not judged"))); c.Status {
		case gate.Pass:
		case gate.Noisy, gate.Unknown, gate.Info, gate.Accepted:
			testCase.Skipped = &result.Reason{Message: why}
		default:
			testCase.Failure = &result.Reason{Message: why}
		}
		if c.Row != nil && c.Row.NoData == "" {
			testCase.Output = fmt.Sprintf("baseline %g, candidate %g, worse by %s, allowed %s", c.Row.A, c.Row.B, c.Change(), c.FormatShare(c.Allowed))
		}
		s.Cases = append(s.Cases, testCase)
	}
	return result.WriteJUnit(w, s)
}
