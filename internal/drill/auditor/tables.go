package auditor

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

// readTables records the database's rows for each message.
func (ev evidence) readTables(ctx context.Context, r Run) error {
	db, err := pgx.Connect(ctx, r.Postgres)
	if err != nil {
		return err
	}
	defer db.Close(context.WithoutCancel(ctx))
	if _, err := db.Exec(ctx, "set search_path to "+pgx.Identifier{r.Schema}.Sanitize()); err != nil {
		return err
	}
	var seq, rows int64 // the two columns of the current row, which note may read
	for _, q := range []struct {
		table, query string
		note         func(*message)
	}{
		{"effect_log", `select seq, count(*) from effect_log where kind = 'reserved' group by seq`, func(m *message) { m.applied = rows }},
		{"effect_log", `select seq, count(*) from effect_log where kind = 'refused' group by seq`, func(m *message) { m.refused = rows }},
		{"effect_log", `select seq, count(*) from effect_log where kind = 'ignored' group by seq`, func(m *message) { m.ignored = rows }},
		{"inbox", `select seq, 1 from inbox`, func(m *message) { m.claimed = true }},
		{"orders", `select seq, 1 from orders`, func(m *message) { m.hasOrder = true }},
		{"outbox", `select seq, 1 from outbox where sent_at is null`, func(m *message) { m.unsent = true }},
		{"effect_intent", `select distinct seq, 1 from effect_intent join effect_log using (message_id) where had_at is null`,
			func(m *message) { m.effectPending = true }},
	} {
		if err := forEachRow(ctx, db, q.table, q.query, []any{&seq, &rows}, func() { q.note(ev.messageAt(seq)) }); err != nil {
			return fmt.Errorf("table %s: %w", q.table, err)
		}
	}
	ev.readDownstream(r)
	return nil
}

// forEachRow calls visit for each row of a query. It skips a table that does not exist because the run
// does not use it.
func forEachRow(ctx context.Context, db *pgx.Conn, table, query string, into []any, visit func()) error {
	var exists bool
	if err := db.QueryRow(ctx, `select to_regclass($1) is not null`, table).Scan(&exists); err != nil || !exists {
		return err
	}
	rows, err := db.Query(ctx, query)
	if err != nil {
		return err
	}
	_, err = pgx.ForEachRow(rows, into, func() error {
		visit()
		return nil
	})
	return err
}

// readDownstream records the effects at the downstream service that the handlers call. That service
// knows messages by id, and an id ends with the sequence number in ten hexadecimal digits.
func (ev evidence) readDownstream(r Run) {
	if r.ForEachEffect == nil {
		return
	}
	r.ForEachEffect(func(id string, effects int64) {
		digits := strings.ReplaceAll(id, "-", "")
		if seq, err := strconv.ParseInt(digits[max(0, len(digits)-10):], 16, 64); err == nil {
			ev.messageAt(seq).downstreamEffects += effects
		}
	})
}
