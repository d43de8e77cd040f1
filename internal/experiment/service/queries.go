package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/envelope"
	"spillway/internal/experiment/part"
	"spillway/internal/ledger"
	"spillway/internal/result"
	"spillway/internal/sparse"
	"spillway/internal/verdict"
)

// Queries read from the service's own database what it has done. They are the profile's, and run in transactions that can only read.
type Queries struct {
	Run     string
	SQL     string // see profile.Done
	Effects string // the same; "" is none
	Pool    *pgxpool.Pool
	Settled func(ctx context.Context) error // returns when no transaction is under way that could add to what they read
	Began   time.Time                       // nothing was done before
	From    time.Time                       // of the rows that the audit reads; the zero value is all of them

	newest  time.Time // of all that was read
	looks   int
	audited bool
}

// Bounds of one query: while the service works it must not take the database from it, and after that it reads everything.
const (
	lookTimeout  = 5 * time.Second
	checkTimeout = 30 * time.Second
)

var errQuery = errors.New("wants other columns")

// Check holds the queries to the tables that there are now.
func (q *Queries) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	conn, err := q.Pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	found, err := conn.Conn().Prepare(ctx, "", q.SQL)
	switch {
	case err != nil:
		return fmt.Errorf("service.done.sql: %w", err)
	case len(found.Fields) != 2 || found.Fields[1].DataTypeOID != pgtype.TimestamptzOID || len(found.ParamOIDs) > 1:
		return fmt.Errorf("service.done.sql %w: the message id and its time (timestamptz), and at most $1, the time to begin from", errQuery)
	case q.Effects == "":
		return nil
	}
	found, err = conn.Conn().Prepare(ctx, "", q.Effects)
	switch {
	case err != nil:
		return fmt.Errorf("service.done.effects: %w", err)
	case len(found.Fields) != 2 || len(found.ParamOIDs) > 0:
		return fmt.Errorf("service.done.effects %w: the message id and the number of its effects", errQuery)
	}
	return nil
}

// A row shows when its transaction commits, and its time may be that of the beginning. So each look goes back a little, and some go back far.
const (
	lookBack = time.Second
	farBack  = 30 * time.Second
	farEvery = 20 // looks
)

// Look implements Done.
func (q *Queries) Look(ctx context.Context, last bool) ([]Row, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	back := lookBack
	if q.looks++; last || q.looks%farEvery == 0 {
		back = farBack
	}
	since := q.newest
	if since.IsZero() {
		since = q.Began
	}
	rows, err := q.since(ctx, since.Add(-back))
	if err != nil {
		return nil, err
	}
	now := time.Now()
	for _, r := range rows {
		if r.At.After(q.newest) && r.At.Before(now) { // a time to come would hide what is done until then
			q.newest = r.At
		}
	}
	return rows, nil
}

// since returns every message that was handled since an instant.
func (q *Queries) since(ctx context.Context, since time.Time) (rows []Row, err error) {
	var id string
	var at time.Time
	err = q.read(ctx, func(tx pgx.Tx) error {
		return q.rows(ctx, tx, q.SQL, []any{&id, &at}, func() { rows = append(rows, Row{q.sequence(id), at}) }, since)
	})
	return rows, err
}

// Audit implements Done.
func (q *Queries) Audit(ctx context.Context, truth *ledger.Truth) error {
	err := q.Settled(ctx)
	known, others := false, false
	if err == nil {
		err = q.effects(ctx, truth.Span(), func(seq, n int64, idle bool) {
			known, others = known || seq != envelope.NoSeq, others || seq == envelope.NoSeq
			truth.Effects(seq, n, 0)
			if idle {
				truth.Idle(seq)
			}
		})
	}
	if err != nil {
		return fmt.Errorf("service.done: %w", err)
	}
	q.audited = true
	if others && !known {
		truth.Silent("service.done.sql knows no message of this run")
	}
	return nil
}

// effects gives every message that was handled, with the number of its effects, and at least one for each. Idle are those that had none, where that is
// known. Messages that are none of the run's, whose sequences are below span, are one with the sequence envelope.NoSeq.
func (q *Queries) effects(ctx context.Context, span int64, each func(seq, n int64, idle bool)) error {
	var rows, effects perMessage
	var id string
	var at time.Time
	var n int64
	err := q.read(ctx, func(tx pgx.Tx) error {
		err := q.rows(ctx, tx, q.SQL, []any{&id, &at}, func() { rows.add(q.sequence(id), span, 1) }, cmp.Or(q.From, time.Unix(0, 0)))
		if err != nil || q.Effects == "" {
			return err
		}
		return q.rows(ctx, tx, q.Effects, []any{&id, &n}, func() { effects.add(q.sequence(id), span, n) })
	})
	if err != nil {
		return err
	}
	for seq, n := range rows.own.All() {
		had := effects.own.At(seq)
		each(seq, max(n, had), q.Effects != "" && had == 0)
	}
	for seq, n := range effects.own.All() {
		if rows.own.At(seq) == 0 {
			each(seq, n, false)
		}
	}
	others := rows.others
	if q.From.IsZero() { // else the effects of others may be those of years
		others = max(others, effects.others)
	}
	if others > 0 {
		each(envelope.NoSeq, others, q.Effects != "" && effects.others == 0)
	}
	return nil
}

// perMessage is a number for each message.
type perMessage struct {
	own    sparse.Table[int64] // of the run's, by sequence
	others int64               // of all others together
}

func (p *perMessage) add(seq, span, n int64) {
	if seq < 0 || seq >= span { // few others' ids look like ours
		p.others += n
		return
	}
	p.own.Set(seq, p.own.At(seq)+n)
}

// Report implements Done.
func (q *Queries) Report(o *part.Outcome, res *result.Result, f *verdict.Findings) {
	if q.Effects != "" && q.audited {
		res.Messages.WithoutEffect = &o.Account.WithoutEffect
	}
	if a := &o.Account; a.Applied == 0 && a.Foreign > 0 {
		f.Warn("no-known-id", "service.done.sql gave %d rows, and none with an id that this run has sent: want the message id as it came", a.Foreign)
	}
}

// Close implements Done: the pool is the run's.
func (q *Queries) Close() {}

func (q *Queries) sequence(id string) int64 { return sequence(q.Run, id) }

// sequence returns which message of the run an id is of.
func sequence(run, id string) int64 {
	return envelope.Sequence(run, &envelope.Headers{Seq: envelope.NoSeq}, id)
}

func (q *Queries) read(ctx context.Context, f func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, q.Pool, pgx.TxOptions{AccessMode: pgx.ReadOnly, IsoLevel: pgx.RepeatableRead}, f)
}

// rows runs a query that may or may not take the instant to begin from. The first column comes as text, whatever its type.
func (q *Queries) rows(ctx context.Context, tx pgx.Tx, query string, into []any, each func(), since ...any) error {
	prepared, err := tx.Prepare(ctx, query, query) // once on each connection, and known by its text
	if err != nil {
		return err
	}
	args := []any{pgx.QueryResultFormats{pgx.TextFormatCode, pgx.BinaryFormatCode}}
	rows, _ := tx.Query(ctx, query, append(args, since[:min(len(since), len(prepared.ParamOIDs))]...)...) // the rows have its error, too
	_, err = pgx.ForEachRow(rows, into, func() error { each(); return nil })
	return err
}
