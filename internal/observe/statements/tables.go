package statements

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"spillway/internal/postgres"
	"spillway/internal/result"
)

// This file counts the scans of tables. Sessions report them late, so they are counted until the service
// has exited, and with the warm-up.

// readTables returns the statistics of the tables, by OID. It returns nil if Config.MeasureIdle does not ask for
// them, or if they cannot be read.
func (c *Counter) readTables(ctx context.Context) map[uint32]postgres.Table {
	if !c.cfg.MeasureIdle || c.statements == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	tables, _ := c.statements.Tables(ctx) // the result then has null
	return tables
}

// tables returns the tables that were scanned or changed their size, or nil if that is unknown.
func (c *Counter) tables() []result.Table {
	if c.tablesAtStart == nil || c.tablesAtExit == nil || c.stopped.err != nil { // a crash resets the statements and the scans
		return nil
	}
	byName := map[string]result.Table{}
	for oid, now := range c.tablesAtExit {
		was := c.tablesAtStart[oid]
		if now.SeqScans < was.SeqScans { // the counters were reset
			return nil
		}
		name := c.cfg.Redact(now.Name)
		sum := byName[name]
		sum.Name = name
		byName[name] = withPartition(sum, was, now)
	}
	all := slices.AppendSeq([]result.Table{}, maps.Values(byName))
	all = slices.DeleteFunc(all, func(t result.Table) bool { return t.SeqScans == 0 && t.RowsAdded == 0 })
	slices.SortFunc(all, func(a, b result.Table) int {
		return cmp.Or(cmp.Compare(b.SeqScans, a.SeqScans), cmp.Compare(a.Name, b.Name))
	})
	return slices.Clone(all[:min(len(all), result.MaxTables)])
}

// withPartition adds what happened to one partition, or to the whole of a table without any. The planner
// scans an empty partition whatever its indexes, so scans that read no rows do not count.
func withPartition(sum result.Table, was, now postgres.Table) result.Table {
	sum.RowsAdded += now.Rows - was.Rows
	sum.Indexes = max(sum.Indexes, now.Indexes)
	if now.SeqRows > was.SeqRows {
		earlierSizesKnown := sum.SizeKnown || sum.SeqRows == 0
		sum.SizeKnown = now.SizeKnown && earlierSizesKnown
		sum.SeqScans += now.SeqScans - was.SeqScans
		sum.SeqRows += now.SeqRows - was.SeqRows
	}
	return sum
}
