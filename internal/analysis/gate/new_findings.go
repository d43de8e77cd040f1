package gate

import (
	"fmt"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// This file builds the clause of the headline that names the diagnoses and scans that only the
// candidate has. The clause appears whatever the verdict.

// maxNewFindings is the number of diagnoses and scans that a headline names. It counts the others.
const maxNewFindings = 4

// NewFindingsClause returns a clause with the new diagnoses and sequential scans, or "". It is short, so that a
// screen need not cut it.
func (r *Report) NewFindingsClause() string {
	var names []string
	for i, c := range WorstFirst(r.Checks) {
		isReason := i == 0 && c.Status == r.Status
		if c.newFinding != "" && !isReason {
			names = append(names, c.newFinding)
		}
	}
	switch more := len(names) - maxNewFindings; {
	case len(names) == 0:
		return ""
	case more > 0:
		return fmt.Sprintf("; new: %s and %d more", strings.Join(names[:maxNewFindings], ", "), more)
	default:
		return "; new: " + strings.Join(names, ", ")
	}
}

// newDiagnosisName returns the headline's name for a diagnosis that n runs of the candidate have, and no run of
// the baseline. It returns "" if at most half of the runs have the diagnosis, if the baseline may have been
// observed less closely, or if the headline already gives it as the cause of a broken guarantee.
func newDiagnosisName(c *compare.Comparison, f result.Finding, n int) string {
	mayLackIt := func(r *result.Result) bool { return maySeeLess(r, c.AllB[0]) }
	isCause := f.Severity == result.Error && c.BrokeGuarantee(c.B)
	if 2*n <= len(c.AllB) || isCause || countRuns(c.AllA, mayLackIt) == len(c.AllA) {
		return ""
	}
	return f.Code
}
