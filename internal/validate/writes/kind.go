// Package writes judges a user's service by its commits: which messages it handled, and in a drill whether
// it repeated or missed an effect.
//
// [Judge] compares the [Tally] of a drill with that of a reference run, which sends the same messages without
// faults. A reversed reference run sends them in reverse order, to show which writes depend on the order.
//
// Invariants: no text that leaves the package has the value of a row, and what the evidence does not decide
// is unknown.
package writes

import (
	"cmp"
	"slices"
	"strings"
)

// Kind is a kind of write: a table's inserts, its deletes, or the changes of one column.
type Kind struct {
	Table, Column string
	Deletes       bool
}

// Name returns the kind as service.writes lists it.
func (k Kind) Name() string {
	if k.Column == "" {
		return k.Table
	}
	return k.Table + "." + k.Column
}

// Action describes the kind as something that was done, such as "inserted into orders".
func (k Kind) Action() string {
	switch {
	case k.Column != "":
		return "changed " + k.Name()
	case k.Deletes:
		return "deleted from " + k.Table
	default:
		return "inserted into " + k.Table
	}
}

func compareKinds(a, b Kind) int {
	return cmp.Or(strings.Compare(a.Name(), b.Name()), strings.Compare(b.Action(), a.Action()))
}

// Rules is what only the user knows: which writes are business effects, and which are bookkeeping. Each
// entry is a table, or a column as table.column.
type Rules struct{ Effects, Ignore []string }

func listed(names []string, name string) bool {
	return slices.ContainsFunc(names, func(entry string) bool {
		return strings.EqualFold(entry, name) || strings.EqualFold(entry, "public."+name)
	})
}

// ignores reports whether a kind is bookkeeping. An entry for a column outranks that for its table.
func (r *Rules) ignores(k Kind) bool {
	return listed(r.Ignore, k.Name()) || listed(r.Ignore, k.Table) && !listed(r.Effects, k.Name())
}

// IgnoresTable reports whether all writes to a table are bookkeeping.
func (r *Rules) IgnoresTable(table string) bool {
	return listed(r.Ignore, table) && !r.HasEffectIn(table)
}

// HasEffectIn reports whether a table or one of its columns is an effect.
func (r *Rules) HasEffectIn(table string) bool {
	return listed(r.Effects, table) || slices.ContainsFunc(r.Effects, func(entry string) bool {
		dot := strings.LastIndex(entry, ".")
		return dot > 0 && listed([]string{entry[:dot]}, table)
	})
}
