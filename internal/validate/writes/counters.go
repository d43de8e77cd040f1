package writes

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"spillway/internal/validate/rows"
)

// anonymousCounters returns the listed effects that count messages, if no commit names a message. A counter is a number
// that every update moves in the same direction, so a lost message leaves it short. An overwritten number would not.
func (t *Tally) anonymousCounters() []string {
	if len(t.Named) > 0 {
		return nil
	}
	directions := map[string]int{} // 1 or -1; 0 if the updates disagree
	for i := range t.Changes {
		c := &t.Changes[i]
		for _, column := range c.Updated {
			isListed := t.Rules.Lists(c.Table, column) || t.Rules.Lists(c.Table, "")
			if !isListed || t.Rules.Ignores(c.Table, column) {
				continue
			}
			name := rows.Name(c.Table, column)
			direction := directionOf(c, column)
			if earlier, seen := directions[name]; seen && earlier != direction {
				direction = 0
			}
			directions[name] = direction
		}
	}
	maps.DeleteFunc(directions, func(_ string, direction int) bool { return direction == 0 })
	return slices.Sorted(maps.Keys(directions))
}

// directionOf returns 1 if an update raises a number, -1 if it lowers one, and otherwise 0.
func directionOf(update *rows.Change, column string) int {
	before, wasNumber := numberIn(update.Old, column)
	after, isNumber := numberIn(update.New, column)
	if !wasNumber || !isNumber {
		return 0
	}
	return cmp.Compare(after, before)
}

func numberIn(row rows.Row, column string) (_ float64, isNumber bool) {
	i := slices.IndexFunc(row, func(v rows.Value) bool { return v.Column == column })
	if i < 0 {
		return 0, false
	}
	x, err := strconv.ParseFloat(row[i].Text, 64)
	return x, err == nil
}
