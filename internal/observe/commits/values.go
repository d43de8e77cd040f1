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

func (o *Observer) readSchema(ctx context.Context) error {
	if !o.cfg.KeepsValues {
		return nil
	}
	names, err := decoding.Tables(ctx, o.cfg.Reader.Pool)
	if err != nil {
		return fmt.Errorf("list the tables: %w", err)
	}
	for _, name := range names {
		o.schema = append(o.schema, result.TableSchema{Name: name, Columns: slices.Sorted(maps.Keys(o.kept.Tables[name].Columns))})
	}
	return nil
}

// AddRows adds the changed rows to a run. Call it after Finish. The observer may be nil.
func (o *Observer) AddRows(run *values.Run) {
	if o == nil || o.gap.Load() != nil || o.kept.Overflow {
		run.Unseen = append(run.Unseen, values.AllRows)
		return
	}
	run.Rows = o.kept.Run
	run.Unseen = slices.Concat(run.Unseen, o.unlogged, slices.Collect(maps.Keys(o.kept.Blind)))
}
