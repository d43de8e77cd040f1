package gate

import (
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
)

// Scope is what limits a verdict. The first three lists are empty unless the change may be merged, at least with
// --undecided pass.
type Scope struct {
	Unchecked     []string `json:"unchecked,omitempty"`      // the names of the checks and metrics that the verdict does not cover
	DroppedTables []string `json:"dropped_tables,omitempty"` // they are no longer written, and have no successor
	EditedRules   []string `json:"edited_rules,omitempty"`   // the keys by which the candidate was drilled, unlike the baseline
	Absent        []string `json:"absent,omitempty"`         // the metrics that no run has
	Caveat        string   `json:"caveat,omitempty"`         // see Report.Caveat
}

func (r *Report) scope() Scope {
	s := Scope{Absent: r.Comparison.Absent, Caveat: r.Caveat}
	if !r.Status.mayBeMerged() {
		return s
	}

	s.Unchecked = r.Unchecked()
	s.EditedRules = r.editedRules()
	for _, c := range r.Checks {
		if c.outcome != nil && c.outcome.how == dropped {
			s.DroppedTables = append(s.DroppedTables, c.outcome.name)
		}
	}
	return s
}

// mayBeMerged reports whether the status lets a change through, at least with --undecided pass.
func (s Status) mayBeMerged() bool { return s == Pass || s == Undecided }

// Unchecked returns the names of the checks that only UndecidedPasses lets through, and of those that could not be made.
// Metrics that lack data or are too noisy follow only with Gate.Counts, where even a noisy time does not prevent a pass.
func (r *Report) Unchecked() (names []string) {
	letThrough := r.checksWith(func(c *Check) bool { return c.Status == Undecided && r.passesUndecided() })
	unmade := r.checksWith(func(c *Check) bool { return c.Status == Unknown && !c.isMetric() })
	unjudged := r.checksWith(func(c *Check) bool {
		isUnmeasuredTail := c.IsTailMetric && !c.hasData() // such as the recovery time of a profile without faults
		return r.judgesCosts && c.isUnjudgedMetric() && !isUnmeasuredTail
	})

	for _, c := range slices.Concat(letThrough, unmade, unjudged) {
		if !c.isOutOfScope {
			names = append(names, c.Name)
		}
	}
	return names
}

// drillRuleKeys are the profile keys by which drills judge a service. Each side uses its own
// values, since they name its tables.
var drillRuleKeys = []string{"service.writes", "service.done", "service.discards_invalid", "service.late_events", "service.best_effort", "service.outputs"}

func (r *Report) editedRules() []string {
	if !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.IsDrill }) {
		return nil
	}

	return filter(drillRuleKeys, func(key string) bool {
		return slices.ContainsFunc(r.Comparison.Settings, func(d compare.Difference) bool { return strings.HasPrefix(d.Path, key) })
	})
}
