package sample

import (
	"slices"
	"strings"

	"spillway/internal/validate/rows"
)

// CollidesIn reports whether the messages of a run have met in the rows of the first, as they do with
// a constant unique field: the others were refused, or only replaced its key. Such rows show neither a
// lost nor a repeated effect. effects is service.writes.effects, and hasErrors means that most messages
// caused an error. Without an error or an update, the other effects may just be late.
func (p *Probe) CollidesIn(run *rows.Run, effects []string, hasErrors bool) bool {
	changes := changesOfEffects(run, effects)
	if ofSample := addedRows(changesOfEffects(p.run, effects)); ofSample <= 0 || addedRows(changes) != ofSample {
		return false
	}
	replacesKey := false
	for _, c := range changes {
		for _, column := range c.Updated {
			namesMessage := slices.ContainsFunc(c.New, func(v rows.Value) bool { return v.Column == column && v.Names })
			isTime := strings.HasPrefix(run.Tables[c.Table].Columns[column].Type, "timestamp")
			if !namesMessage && !isTime { // such as a sum, which shows each effect
				return false
			}
			replacesKey = replacesKey || namesMessage
		}
	}
	return replacesKey || hasErrors
}

// changesOfEffects returns the changes in the listed tables, or all if none is listed.
func changesOfEffects(run *rows.Run, effects []string) []rows.Change {
	rules := rows.Rules{Effects: effects}
	return slices.DeleteFunc(slices.Clone(run.Changes), func(c rows.Change) bool { return len(effects) > 0 && !rules.HasEffectIn(c.Table) })
}

// addedRows returns the number of inserted rows minus that of deleted ones.
func addedRows(changes []rows.Change) (n int) {
	for _, c := range changes {
		if c.Old == nil {
			n++
		}
		if c.New == nil {
			n--
		}
	}
	return n
}
