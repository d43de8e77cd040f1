package gate

import (
	"fmt"

	"spillway/internal/result"
	"spillway/internal/validate/values"
)

// This file has the differences in what the sides store and publish. Package values finds them.

const (
	checkValues    = "values"
	checkNewValues = "new values"
	valuePrefix    = "value " // starts the name of the check of a column or path
)

// valueProofs maps each values.Proof to the gate's strength of evidence, and a caveat for its
// reason.
var valueProofs = map[values.Proof]struct {
	evidence evidence
	caveat   string
}{
	values.Suspected:  {suspected, ", which may be chance"},
	values.Unrepeated: {unrepeated, ", which has not repeated in the same rows"},
	values.Reordered:  {unrepeated, ", which the order of the commits may explain"},
	values.Erratic:    {suspected, ", and in other rows in each further pair, although the runs of the base agree"},
	values.Proven:     {proven, ""},
}

// valueChecks returns a check for each value that has changed, one for those that are new, and one that says what was
// compared. found is nil if the gate compares no values.
func valueChecks(found *values.Findings) (checks []Check) {
	if found == nil {
		return nil
	}
	for _, v := range found.Changed {
		name := valuePrefix + v.Name
		proof := valueProofs[v.Proof]
		check := Check{Name: name, Reason: valueText(&v) + proof.caveat, Final: v.Proof != values.Suspected, standsAlone: true, isValue: true}
		check.difference = &difference{harm: behaviour, evidence: proof.evidence, label: name}
		check.exampleRow = v.Example
		check.problem.Fix = valueFix(&v)
		checks = append(checks, check)
	}
	if len(found.Added) > 0 {
		checks = append(checks, Check{Name: checkNewValues, Reason: "new values: " + namesText(found.Added), difference: &difference{harm: harmless}, standsAlone: true})
	}
	coverage := Check{Name: checkValues, Status: Pass, Reason: "compared " + namesText(found.Compared), Final: true}
	if len(found.Compared) == 0 {
		coverage = notChecked(checkValues, "no pair had rows or events to compare")
	}
	if found.IsIncomplete() {
		coverage.Status = Unknown
	}
	if len(found.Omitted) > 0 {
		coverage.Reason = "left out " + namesText(found.Omitted) + "; " + coverage.Reason // a screen may cut the end
	}
	return append(checks, coverage)
}

// valueFix offers to ignore a value only if it may be bookkeeping: it is no declared effect, and is still set.
func valueFix(v *values.Change) string {
	const restore = "restore it, unless the change is intended"
	if v.IsEffect || v.IsGone {
		return restore
	}
	return restore + "; if it may differ between any two builds, add " + v.Name + " to service.writes.ignore"
}

func valueText(v *values.Change) string {
	unit := "row"
	if v.InEvents {
		unit = "event"
	}
	where := result.CountText(int64(v.Rows)) + " of " + result.Plural(v.Of, unit)
	switch {
	case v.IsWholeRow:
		return fmt.Sprintf("%s differs by %s", v.Name, where)
	case v.IsGone:
		return fmt.Sprintf("%s is no longer set in %s", v.Name, where)
	default:
		return fmt.Sprintf("%s has changed in %s", v.Name, where)
	}
}

const maxNamedValues = 30

func namesText(names []string) string { return result.FirstFew(names, maxNamedValues) }

// ChangedRows returns an example row for each value that has failed the gate. Rows may hold
// private data, so they are only for the terminal. They are not saved, so a resumed gate has none.
func (r *Report) ChangedRows() (lines []string) {
	for _, c := range r.Checks {
		if c.Status == Fail && c.exampleRow != "" {
			lines = append(lines, c.exampleRow)
		}
	}
	return lines
}
