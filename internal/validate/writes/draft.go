package writes

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/validate/rows"
)

// bookkeepingTable matches the usual names of the tables that a duplicate may write again without harm.
var bookkeepingTable = regexp.MustCompile(`(?i)inbox|processed|dedup|idempoten|heartbeat|(?:^|[._])(?:seen|locks?|offsets?)$`)

// counterType matches the types of the columns that an upsert adds to.
var counterType = regexp.MustCompile(`^(?:smallint|integer|bigint|numeric|real|double precision|money|interval)\b`)

// draftWrites proposes a value for service.writes, or returns "" if it finds no effect. It lists
// the tables in which rows were inserted or deleted, the counters that were updated in those
// tables, and the updated columns of other tables. It omits timestamps and names that suggest
// bookkeeping; a drill asks about those if they differ.
func (t *Tally) draftWrites() string {
	changes := slices.DeleteFunc(slices.Clone(t.Changes), func(c rows.Change) bool { return c.Bookkeeping || bookkeepingTable.MatchString(c.Table) })
	entries := map[string]bool{}
	for i := range changes {
		if c := &changes[i]; c.Old == nil || c.New == nil {
			entries[c.Table] = true
		}
	}
	for i := range changes {
		c := &changes[i]
		for _, name := range c.Updated {
			column := t.Tables[c.Table].Columns[name]
			isCounter := counterType.MatchString(column.Type) && column.Parent == ""
			isBookkeeping := strings.HasPrefix(column.Type, "timestamp") || rows.IsBookkeeping(name)
			// The entry of a table does not cover a counter that changes in steps of one.
			needsOwnEntry := isCounter || !entries[c.Table]
			if needsOwnEntry && !isBookkeeping {
				entries[rows.Name(c.Table, name)] = true
			}
		}
	}
	if len(entries) == 0 {
		return ""
	}
	return writesLine(slices.Sorted(maps.Keys(entries)), nil)
}
