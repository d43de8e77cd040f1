package commits

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"spillway/internal/postgres/decoding"
	"spillway/internal/result"
	"spillway/internal/validate/values"
)

// This file has what a gate needs to compare the tables of two builds.

// readSchema describes the tables that were written or, for a gate, all.
func (o *Observer) readSchema(ctx context.Context) (err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	names := o.log.Tables()
	if o.cfg.KeepsValues {
		if names, err = decoding.Tables(ctx, o.cfg.Reader.Pool); err != nil {
			return fmt.Errorf("list the tables: %w", err)
		}
	}
	tables, err := decoding.Schema(ctx, o.cfg.Reader.Pool, names)
	if err != nil {
		return fmt.Errorf("read the keys of the tables: %w", err)
	}
	o.kept.Describe(tables)
	if o.cfg.KeepsValues {
		for _, name := range names {
			columns := slices.Sorted(maps.Keys(tables[name].Columns))
			o.schema = append(o.schema, result.TableSchema{Name: name, Columns: columns})
		}
	}
	return nil
}

// AddRows adds the changed rows to a run. Call it after Finish. The observer may be nil.
func (o *Observer) AddRows(run *values.Run) {
	if o == nil || o.mayHaveMissedCommits() || o.kept.Overflow {
		run.Unseen = append(run.Unseen, values.AllRows)
		return
	}
	run.Rows = o.kept.Run
	run.Unseen = slices.Concat(run.Unseen, o.unlogged, slices.Collect(maps.Keys(o.kept.WithoutOldRows)))
}
