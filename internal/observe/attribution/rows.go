package attribution

import (
	"strings"
	"unique"

	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// keptRows has the changed rows of a transaction, with values that are the same in every run.
type keptRows struct {
	rules *rows.Rules
	names *Names

	changes []keptChange
	bytes   int             // beyond writes.MaxBytes, no more changes are kept
	blind   map[string]bool // tables that were changed without their old rows

	ignored      []keptChange // those of ignored tables
	ignoredBytes int          // over all transactions; beyond maxIgnoredBytes, no more are kept
}

const maxIgnoredBytes = 8 << 20

// keptChange is a change whose Owner is still the sequence number that its own row names.
type keptChange struct {
	rows.Change
	written  []string // its table or, for an update, the changed columns that are neither ignored nor unlisted times
	setsTime bool     // it updated a timestamp that is not listed as an effect, as a heartbeat does
}

// The memory of a change and of a value, apart from their texts.
const changeBytes, valueBytes = 200, 48

// bytesOf estimates the memory of a change.
func bytesOf(c *rows.Change) int {
	bytes := changeBytes
	for _, row := range []rows.Row{c.Old, c.New} {
		for _, v := range row {
			bytes += valueBytes + len(v.Text)
		}
	}
	return bytes
}

func (k *keptRows) reset() {
	k.changes = nil
	k.ignored = nil
	k.bytes = 0
	clear(k.blind)
}

// add keeps a change whose row names the given messages.
func (k *keptRows) add(c *decoding.Change, named []int64) {
	hadOldRow := c.Op == decoding.Update || c.Op == decoding.Delete
	isBlind := hadOldRow && !c.WholeOld
	switch isIgnored := k.rules.IgnoresTable(c.Table); {
	case k.bytes > writes.MaxBytes: // Tally.Add records the overflow
	case isIgnored:
		if isBlind || k.ignoredBytes > maxIgnoredBytes {
			return
		}
		kept := k.convert(c, named)
		k.ignored = append(k.ignored, kept)
		k.ignoredBytes += bytesOf(&kept.Change)
	case isBlind:
		k.blind[c.Table] = true
	default:
		kept := k.convert(c, named)
		k.changes = append(k.changes, kept)
		k.bytes += bytesOf(&kept.Change)
	}
}

func (k *keptRows) convert(c *decoding.Change, named []int64) keptChange {
	kept := keptChange{Change: rows.Change{Table: c.Table, Owner: rows.Unowned}}
	if len(named) == 1 {
		kept.Owner = named[0]
	}
	if c.WholeOld {
		kept.Old = k.row(c.Old, nil)
	}
	if c.Op == decoding.Insert || c.Op == decoding.Update {
		kept.New = k.row(c.New, c.Old)
	}
	if c.Op == decoding.Update {
		k.noteUpdated(c, &kept)
	} else {
		kept.written = []string{c.Table}
	}
	return kept
}

func (k *keptRows) noteUpdated(c *decoding.Change, kept *keptChange) {
	for i := range c.New {
		to := &c.New[i]
		if !changed(valueIn(c.Old, i, to.Name), to) {
			continue
		}
		column := intern(to.Name)
		kept.Updated = append(kept.Updated, column)
		switch {
		case k.rules.Ignores(c.Table, column):
		case strings.HasPrefix(to.Type, "timestamp") && !k.rules.Lists(c.Table, column):
			kept.setsTime = true
		default:
			kept.written = append(kept.written, rows.Name(c.Table, column))
		}
	}
}

// row converts the columns. Those that an update has left out come from the old row.
func (k *keptRows) row(columns, old []decoding.Column) rows.Row {
	row := make(rows.Row, 0, len(columns))
	for i := range columns {
		c := &columns[i]
		if c.Unchanged {
			c = valueIn(old, i, c.Name)
		}
		if c == nil || c.Null {
			continue
		}
		var m mentions
		k.names.find(c, &m)
		row = append(row, rows.Value{Column: intern(c.Name), Text: k.names.neutral(c), Names: len(m.best()) > 0})
	}
	return row
}

// intern returns a name that does not keep the text of its whole row in memory.
func intern(name string) string { return unique.Make(name).Value() }
