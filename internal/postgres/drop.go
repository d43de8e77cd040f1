package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// schemaState describes a schema, as read from the system catalogue.
type schemaState struct {
	exists    bool
	marked    bool // has schemaComment, so Provision created it
	relations int  // tables, views, sequences
	migrated  bool // has a schema_migration table
}

// sqlReadSchema describes the schema $1; $2 is schemaComment. Indexes and TOAST tables are not
// counted: they come with their tables.
const sqlReadSchema = `
select coalesce(obj_description(n.oid, 'pg_namespace') = $2, false),
       (select count(*) from pg_class c where c.relnamespace = n.oid and c.relkind in ('r', 'p', 'v', 'm', 'S', 'f')),
       exists (select from pg_class c where c.relnamespace = n.oid and c.relname = 'schema_migration')
  from pg_namespace n
 where n.nspname = $1`

func readSchema(ctx context.Context, tx pgx.Tx, schema string) (schemaState, error) {
	var s schemaState
	err := tx.QueryRow(ctx, sqlReadSchema, schema, schemaComment).Scan(&s.marked, &s.relations, &s.migrated)
	if errors.Is(err, pgx.ErrNoRows) {
		return schemaState{}, nil
	}
	if err != nil {
		return schemaState{}, fmt.Errorf("look up schema %q: %w", schema, err)
	}
	s.exists = true
	return s, nil
}

// Drop removes what Provision created: the whole schema if Provision created it, or only spillway's
// tables if the schema existed before. Otherwise it does nothing, so it is safe to call after a
// failed Provision, or twice.
func (db *DB) Drop(ctx context.Context) error {
	if db.schema == "" {
		return ErrNoSchema
	}
	return db.drop(ctx, db.schema)
}

// DropLeftover removes the schema of an earlier run, as Drop does. Pass only names that Leftovers
// returned.
func (db *DB) DropLeftover(ctx context.Context, schema string) error { return db.drop(ctx, schema) }

func (db *DB) drop(ctx context.Context, schema string) error {
	err := pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error { return dropSchema(ctx, tx, schema) })
	if err != nil {
		return fmt.Errorf("drop schema %q: %w", schema, err)
	}
	return nil
}

func dropSchema(ctx context.Context, tx pgx.Tx, schema string) error {
	state, err := readSchema(ctx, tx, schema)
	name := pgx.Identifier{schema}.Sanitize()
	switch {
	case err != nil:
		return err
	case state.marked:
		_, err := tx.Exec(ctx, "drop schema "+name+" cascade")
		return err
	case state.migrated:
		for _, table := range [...]string{"inbox", "stock", "inventory_outbox", "effect_log", "orders", "outbox", "aggregate_state", "order_log", "effect_intent", "schema_migration"} {
			if _, err := tx.Exec(ctx, "drop table if exists "+name+"."+table); err != nil {
				return err
			}
		}
		_, err := tx.Exec(ctx, "drop function if exists "+name+".note_intents()") // see sqlIntents
		return err
	}
	return nil
}

// sqlLeftovers finds the marked schemas that start with $1 and that no session is using; $2 is
// schemaComment. A session's application_name starts with its schema.
const sqlLeftovers = `
select n.nspname
  from pg_namespace n
 where starts_with(n.nspname, $1)
   and obj_description(n.oid, 'pg_namespace') = $2
   and not exists (select from pg_stat_activity a where starts_with(a.application_name, n.nspname || ' '))
 order by 1`

// Leftovers returns the schemas of earlier runs whose names start with prefix, sorted. It omits
// schemas that a session is using, so a run in another process keeps its tables.
func (db *DB) Leftovers(ctx context.Context, prefix string) ([]string, error) {
	names, err := queryColumn[string](ctx, db.pool, sqlLeftovers, prefix, schemaComment)
	if err != nil {
		return nil, fmt.Errorf("list leftover schemas: %w", err)
	}
	return names, nil
}
