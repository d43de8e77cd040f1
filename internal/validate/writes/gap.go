package writes

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"spillway/internal/result"
	"spillway/internal/validate/rows"
)

// gap is why some writes were not compared.
type gap struct {
	why, fix    string
	hidesEffect bool // those writes include a listed effect, so the drill is inconclusive
}

func (g gap) exists() bool { return g.why != "" }

// gapBeforeComparing returns why no reference run is worth making, or the zero value.
func (c *comparison) gapBeforeComparing() gap {
	listsEffects := len(c.Rules.Effects) > 0
	// There is no reference run yet, so the drill's own tally stands in for it. If the commits do not show the
	// table of the only listed effect, nothing is left to compare.
	if unseen := c.gapOfUnseenTable(c.Tally, nil); unseen.hidesEffect && len(c.Rules.Effects) == 1 {
		return unseen
	}
	switch {
	case c.Tally.Overflow:
		overflow := c.Tally.OverflowFinding()
		return gap{why: overflow.What, fix: overflow.Fix, hidesEffect: listsEffects}
	case len(c.applied) == 0:
		return gap{why: "the service applied no message"}
	case c.IsSteady && len(c.Tally.Changes) == 0 && !listsEffects:
		return gap{why: "the service wrote nothing"}
	default:
		return gap{}
	}
}

// OverflowFinding says which limit a tally has exceeded, and what to do.
func (t *Tally) OverflowFinding() result.Finding {
	if exceededMaxTables := t.Largest == ""; exceededMaxTables {
		return result.Finding{
			What: fmt.Sprintf("the service changed more than %d tables in one transaction", MaxTables),
			Fix:  "count its effects with service.done.sql and service.done.effects, and remove service.writes",
		}
	}
	f := result.Finding{What: fmt.Sprintf("the service changed more than %d MiB of rows, and the largest table is %s", MaxBytes>>20, t.Largest)}
	f.Fix = "send messages that write fewer rows to " + t.Largest
	if t.Rules.HasEffectIn(t.Largest) {
		f.Fix += ", or " + countEffects + ", and remove service.writes"
	} else {
		f.Fix += ", or, if it is bookkeeping, put under service: " +
			writesLine(t.Rules.Effects, slices.Concat(t.Rules.Ignore, []string{t.Largest}))
	}
	return f
}

// gapOfUnnamedType returns a gap if equal rows may hide a lost message. Say that no commit names a "paid" message,
// and the "shipped" of the same customer order overwrites its status. Its loss then shows only as fewer changes.
func (c *comparison) gapOfUnnamedType(v *verdict) gap {
	missing := v.reference.changedRows() - c.Tally.changedRows()
	if len(v.reference.UnnamedTypes) == 0 || len(v.Differences) > 0 || missing <= 0 {
		return gap{}
	}
	return gap{
		why: fmt.Sprintf("the service made %s fewer than in a reference run, and no row names the messages of message.versions.%d, so they may be lost or overtaken",
			result.Plural(missing, "change"), v.reference.UnnamedTypes[0]),
		fix:         "have the service store the id of each message, or set service.done.sql to tell which were handled",
		hidesEffect: true,
	}
}

// gapAfterComparing returns why equal rows would not prove that all effects are equal, or the zero
// value.
func (c *comparison) gapAfterComparing(v *verdict) gap {
	unseen := c.gapOfUnseenTable(v.reference, v.TooWide)
	if unseen.hidesEffect {
		return unseen
	}
	state := c.stateOfApplied(v.reference)
	if unwritten := c.Rules.Unwritten(state); len(unwritten) > 0 {
		why := fmt.Sprintf("service.writes.effects has %s, which the reference run did not write", unwritten[0])
		return gap{why: why, fix: "check its spelling and the message: the service wrote " + tableList(state.Tables()), hidesEffect: true}
	}
	if !unseen.exists() && len(state.Tables()) == 0 {
		return gap{why: "the service wrote nothing in the reference run"}
	}
	return unseen
}

// gapOfUnseenTable returns a table whose rows the commits do not show, preferring one with a listed effect.
func (c *comparison) gapOfUnseenTable(reference *Tally, tooWide []string) (found gap) {
	withoutOldRows := slices.Concat(slices.Sorted(maps.Keys(c.Tally.WithoutOldRows)), slices.Sorted(maps.Keys(reference.WithoutOldRows)))
	for _, kind := range []struct {
		tables   []string
		why, fix string
	}{
		{c.Unlogged, "the commits do not show the writes to the unlogged table %s", "make it a logged table"},
		{withoutOldRows, "the commits do not show what changed in %s", "create that table before the service is ready, or with replica identity full"},
		{tooWide, fmt.Sprintf("the documents in %%s have more than %d paths", rows.MaxFields), "send simpler messages"},
	} {
		for _, table := range kind.tables {
			why := fmt.Sprintf(kind.why, table)
			if c.Rules.HasEffectIn(table) {
				return gap{why: why, fix: kind.fix + ", or " + countEffects, hidesEffect: true}
			}
			if !found.exists() && !c.Rules.IgnoresTable(table) {
				found = gap{why: why, fix: kind.fix + ", or list " + table + " in service.writes.ignore if no effect is there"}
			}
		}
	}
	return found
}

func tableList(tables []string) string {
	const maxListed = 10
	if len(tables) == 0 {
		return "nothing"
	}
	return strings.Join(tables[:min(len(tables), maxListed)], ", ")
}
