package postgres

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"time"

	"github.com/jackc/pgx/v5"

	"spillway/internal/envelope"
)

// Settings configures the tables that Provision creates.
type Settings struct {
	SKUs         int   // distinct SKUs, named SKU(0) to SKU(SKUs-1); 0 or more
	InitialStock int64 // units available of each; 0 or more
	// InboxPartition is the width of the inbox's partitions, by the time in the message id. 0
	// disables partitioning.
	InboxPartition time.Duration
	// Intents records every effect as an intent, for a relay that calls an external service.
	Intents bool
}

// schemaComment marks a schema that Provision created. Drop and Leftovers touch no schema without
// it.
const schemaComment = "made by spillway for one run"

// SKU returns the name of the i-th SKU, from 0.
func SKU(i int) string { return envelope.SKU(i) }

// Provision creates the run's schema, applies the migrations and fills the stock, in one
// transaction: on error nothing is left behind. An existing schema must be empty, or provisioned
// and without messages; otherwise the error wraps ErrSchemaTaken. A missing privilege is
// ErrPermissionDenied, with the statement that grants it.
func (db *DB) Provision(ctx context.Context, s Settings) error {
	if db.schema == "" {
		return ErrNoSchema
	}
	err := pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error { return db.provision(ctx, tx, s) })
	if err == nil {
		return nil
	}
	if sqlState(err) == "42501" {
		return db.permissionError(err)
	}
	return fmt.Errorf("provision schema %q: %w", db.schema, err)
}

func (db *DB) provision(ctx context.Context, tx pgx.Tx, s Settings) error {
	if err := db.createSchema(ctx, tx); err != nil {
		return err
	}
	if err := migrate(ctx, tx); err != nil {
		return err
	}
	if err := db.checkNoMessages(ctx, tx); err != nil {
		return err
	}
	if s.InboxPartition > 0 {
		if err := partitionInbox(ctx, tx, time.Now(), s.InboxPartition); err != nil {
			return err
		}
	}
	if s.Intents {
		if _, err := tx.Exec(ctx, sqlIntents); err != nil {
			return err
		}
	}
	return seed(ctx, tx, s)
}

// createSchema creates and marks the schema, unless it already exists and is either empty or
// spillway's.
func (db *DB) createSchema(ctx context.Context, tx pgx.Tx) error {
	state, err := readSchema(ctx, tx, db.schema)
	switch {
	case err != nil:
		return err
	case state.exists && state.relations > 0 && !state.migrated:
		return fmt.Errorf("%w: %q holds tables that are not spillway's; name another or empty it", ErrSchemaTaken, db.schema)
	case state.exists:
		return nil
	}
	name := pgx.Identifier{db.schema}.Sanitize()
	_, err = tx.Exec(ctx, "create schema "+name+"; comment on schema "+name+" is '"+schemaComment+"'")
	return err
}

// checkNoMessages rejects tables that hold another run's messages, which the audit would count as
// this run's.
func (db *DB) checkNoMessages(ctx context.Context, tx pgx.Tx) error {
	var used bool
	const query = `select exists (select from inbox) or exists (select from effect_log) or exists (select from orders)`
	if err := tx.QueryRow(ctx, query).Scan(&used); err != nil {
		return err
	}
	if used {
		return fmt.Errorf("%w: %q holds the messages of another run; drop it or name another", ErrSchemaTaken, db.schema)
	}
	return nil
}

// seed fills the stock. The names come from SKU and not from SQL, so that their format is defined
// once.
func seed(ctx context.Context, tx pgx.Tx, s Settings) error {
	if _, err := tx.Exec(ctx, `truncate stock`); err != nil {
		return err
	}
	rows := pgx.CopyFromSlice(s.SKUs, func(i int) ([]any, error) { return []any{SKU(i), s.InitialStock}, nil })
	if _, err := tx.CopyFrom(ctx, pgx.Identifier{"stock"}, []string{"sku", "available"}, rows); err != nil {
		return fmt.Errorf("fill the stock: %w", err)
	}
	_, err := tx.Exec(ctx, `analyze stock`) // a fresh table without statistics is planned as if it were empty
	return err
}

func (db *DB) permissionError(err error) error {
	user, database := login(db.uri)
	return fmt.Errorf("%w: %s, user %q: %w; GRANT CREATE ON DATABASE %s TO %s, or prepare an empty schema that it owns",
		ErrPermissionDenied, serverName(db.uri), user, rootCause(err),
		pgx.Identifier{database}.Sanitize(), pgx.Identifier{user}.Sanitize())
}

// migrationFiles are applied in the order of their names, each once.
//
//go:embed migrations/*.sql
var migrationFiles embed.FS

// sqlCreateMigrations creates the table of applied migrations. Its presence also marks a schema as
// spillway's.
const sqlCreateMigrations = `
create table if not exists schema_migration (
    name       text        primary key,
    applied_at timestamptz not null default clock_timestamp()
)`

// migrate applies the pending migrations inside the caller's transaction.
func migrate(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, sqlCreateMigrations); err != nil {
		return fmt.Errorf("create schema_migration: %w", err)
	}
	files, err := fs.Glob(migrationFiles, "migrations/*.sql") // sorted by name
	if err != nil {
		return fmt.Errorf("list migrations: %w", err)
	}
	for _, file := range files {
		if err := applyMigration(ctx, tx, file); err != nil {
			return fmt.Errorf("migration %s: %w", file, err)
		}
	}
	return nil
}

func applyMigration(ctx context.Context, tx pgx.Tx, file string) error {
	tag, err := tx.Exec(ctx, `insert into schema_migration (name) values ($1) on conflict do nothing`, file)
	if err != nil || tag.RowsAffected() == 0 {
		return err
	}
	text, err := migrationFiles.ReadFile(file)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, string(text))
	return err
}

// sqlIntents adds a trigger that records an intent for every reservation, in the same transaction,
// with any inbox strategy. An intent is a pending call to an external service: due is the earliest
// time of the next call, and had_at is when its effect was confirmed. The table is created only if
// needed, so other runs pay nothing for it.
const sqlIntents = `
create table effect_intent (
    message_id uuid        primary key,
    payload    jsonb       not null,
    due        timestamptz not null default clock_timestamp(),
    tries      int         not null default 0,
    had_at     timestamptz
);
create index effect_intent_due on effect_intent (due) where had_at is null;
create function note_intents() returns trigger language plpgsql as $$
begin
    insert into effect_intent (message_id, payload)
    select message_id, jsonb_build_object('id', message_id, 'sku', sku, 'count', count) from fresh where kind = 'reserved'
        on conflict do nothing;
    return null;
end $$;
create trigger note_intents after insert on effect_log referencing new table as fresh for each statement execute function note_intents()`
