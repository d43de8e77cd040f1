package service

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/envelope"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/sparse"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Queries read from the service's own database what it has done. They are the profile's, and run in transactions that can only read.
type Queries struct {
	Run      string
	SQL      string       // see profile.Done
	Effects  string       // the same; "" is none
	Versions string       // the same
	Key      envelope.Key // what the first column of SQL and Effects is
	Pool     *pgxpool.Pool
	Settled  func(ctx context.Context) error // returns when no transaction is under way that could add to what they read
	Span     func() int64                    // above every sequence that was sent
	Began    time.Time                       // nothing was done before
	Shared   bool                            // the database is not the run's own, and may have years of other rows

	retired sparse.Table[bool] // messages that Look returns no more
	known   int64              // the span at the last far look
	newest  time.Time          // of the run's rows; zero while there is none, and if times are unknown
	offset  time.Duration      // of the first row whose time cannot be true; 0 for none
	matched bool               // Look has returned a row
	looks   int
	audited bool
}

// lookTimeout bounds a query while the service works: it must not take the database from it.
const lookTimeout = 5 * time.Second

// A row shows when its transaction commits, and its time may be that of the beginning. So each look goes back a little, and some go back far.
const (
	lookBack = time.Second
	farBack  = 30 * time.Second
	farEvery = 20 // looks
)

const (
	// maxSkew is by how much the clock of the database may differ from the run's.
	maxSkew = 10 * time.Minute
	// maxZoneError is by how much a time can be wrong that was read in another zone: these range from UTC-12 to UTC+14.
	maxZoneError = 26 * time.Hour
)

// Look implements Done. At is zero if the query has no time column, or its times cannot be true.
func (q *Queries) Look(ctx context.Context, last bool) ([]Row, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	q.looks++
	var rows []Row
	match, span := q.Key.Matcher(q.Run), int64(0)
	err := q.read(ctx, func(tx pgx.Tx) error {
		return q.handled(ctx, tx, q.since(last || q.looks%farEvery == 0), func(key string, at time.Time) {
			if span == 0 { // only now, so that it covers every row of the snapshot
				span = q.Span()
			}
			if seq := match(key); seq >= 0 && seq < span && !q.retired.At(seq) {
				rows = append(rows, Row{Seq: seq, At: at})
			}
		})
	})
	if err != nil {
		return nil, err
	}
	q.checkTimes(rows, time.Now())
	if q.looks%farEvery == 0 {
		q.retire(rows, span)
	}
	return rows, nil
}

// retire keeps the result of a look small where it reads all rows. A message is retired only one far look after it was sent, since the caller may
// hear late of what other instances publish.
func (q *Queries) retire(rows []Row, span int64) {
	for _, r := range rows {
		if r.Seq < q.known {
			q.retired.Set(r.Seq, true)
		}
	}
	q.known = span
}

// since returns the value of $1 for a look. Without true times, it has to read every row that may be the run's.
func (q *Queries) since(far bool) time.Time {
	switch {
	case !q.matched && q.Shared && !far: // only far looks search a large table for rows in another zone
		return q.Began.Add(-maxSkew)
	case q.newest.IsZero():
		return q.earliest()
	case far:
		return q.newest.Add(-farBack)
	default:
		return q.newest.Add(-lookBack)
	}
}

// earliest returns a time before every row of the run.
func (q *Queries) earliest() time.Time {
	if q.Shared {
		return q.Began.Add(-maxZoneError - maxSkew)
	}
	return time.Unix(0, 0)
}

// checkTimes follows the newest time of the rows, and removes all times once one of them is outside the run.
func (q *Queries) checkTimes(rows []Row, now time.Time) {
	for i := range rows {
		at := rows[i].At
		q.matched = true
		if q.offset == 0 && !at.IsZero() && (at.Before(q.Began.Add(-maxSkew)) || at.After(now.Add(maxSkew))) {
			q.offset = at.Sub(now)
		}
		switch {
		case q.offset != 0:
			rows[i].At, q.newest = time.Time{}, time.Time{}
		case at.After(now): // a time to come would hide what is done until then
			q.newest = now
		case at.After(q.newest):
			q.newest = at
		}
	}
}

// Audit implements Done.
func (q *Queries) Audit(ctx context.Context, truth *ledger.Truth) error {
	err := q.Settled(ctx)
	known, others := false, false
	if err == nil {
		others, err = q.effects(ctx, truth.Span(), func(seq, n int64, idle bool) {
			known = known || seq != envelope.NoSeq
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
		truth.Silent("service.done.sql knows no message of this run; " + q.wanted())
	}
	return nil
}

// wanted says what the first column has to be.
func (q *Queries) wanted() string {
	if q.Key == (envelope.Key{}) {
		return "return the message id as it came, or set service.done.key to the template of a business key"
	}
	return "its first column must be exactly service.done.key"
}

// effects gives every message that was handled, with the number of its effects, and at least one for each. Idle are those that had none, where that is
// known. Messages that are none of the run's, whose sequences are below span, are one with the sequence envelope.NoSeq; in a shared database only
// those count that are known to be recent. others reports whether there are any that may be recent.
func (q *Queries) effects(ctx context.Context, span int64, each func(seq, n int64, idle bool)) (others bool, err error) {
	var rows, effects perMessage
	match, recent := q.Key.Matcher(q.Run), q.Began.Add(-maxSkew)
	err = q.read(ctx, func(tx pgx.Tx) error {
		err := q.handled(ctx, tx, q.earliest(), func(key string, at time.Time) {
			if seq := match(key); !q.Shared || at.After(recent) || seq >= 0 && seq < span {
				rows.add(seq, span, 1)
			} else if at.IsZero() {
				others = true
			}
		})
		if err != nil {
			return err
		}
		return q.counted(ctx, tx, func(key string, n int64) { effects.add(match(key), span, n) })
	})
	if err != nil {
		return false, err
	}
	foreign := rows.others
	if !q.Shared { // else the effects of others may be those of years
		foreign = max(foreign, effects.others)
	}
	q.eachOwn(&rows, &effects, each)
	if foreign > 0 {
		each(envelope.NoSeq, foreign, q.Effects != "" && effects.others == 0)
	}
	return others || foreign > 0, nil
}

func (q *Queries) eachOwn(rows, effects *perMessage, each func(seq, n int64, idle bool)) {
	for seq, n := range rows.own.All() {
		had := effects.own.At(seq)
		each(seq, max(n, had), q.Effects != "" && had == 0)
	}
	for seq, n := range effects.own.All() {
		if rows.own.At(seq) == 0 {
			each(seq, n, false)
		}
	}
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
		f.Warn("no-known-id", "service.done.sql gave %d rows, and none with an id that this run has sent: %s", a.Foreign, q.wanted())
	}
	if q.offset != 0 {
		f.Warn("row-times-off", "%s", offsetText(q.offset))
	}
}

// offsetText explains times that are off. All time zones differ by multiples of 15 minutes.
func offsetText(offset time.Duration) string {
	const zoneStep, tolerance = 15 * time.Minute, 2 * time.Minute
	direction, size := "ahead of", offset.Abs()
	if offset < 0 {
		direction = "behind"
	}
	if zone := size.Round(zoneStep); size <= maxZoneError+tolerance && (size-zone).Abs() <= tolerance {
		return fmt.Sprintf("the times of service.done.sql are %g h %s the run's clock, and were ignored: they are read in the wrong time zone; "+
			"name the zone in which the service writes them, as in processed_at at time zone 'America/New_York'", zone.Hours(), direction)
	}
	return fmt.Sprintf("the times of service.done.sql are %.1f h %s the run's clock, and were ignored: "+
		"return the time at which the message was handled, or leave out the column", size.Hours(), direction)
}

// Close implements Done: the pool is the run's.
func (q *Queries) Close() {}

// sequence returns which message of the run an id is of.
func sequence(run, id string) int64 {
	return envelope.Sequence(run, &envelope.Headers{Seq: envelope.NoSeq}, id)
}

func (q *Queries) read(ctx context.Context, f func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, q.Pool, pgx.TxOptions{AccessMode: pgx.ReadOnly, IsoLevel: pgx.RepeatableRead}, f)
}

// handled gives each row of service.done.sql; at is zero without a time column.
func (q *Queries) handled(ctx context.Context, tx pgx.Tx, since time.Time, each func(key string, at time.Time)) error {
	var at time.Time
	return eachRow(ctx, tx, q.SQL, &at, func(key string) { each(key, at) }, since)
}

// counted gives each row of service.done.effects, if there is such a query.
func (q *Queries) counted(ctx context.Context, tx pgx.Tx, each func(key string, n int64)) error {
	if q.Effects == "" {
		return nil
	}
	var n int64
	return eachRow(ctx, tx, q.Effects, &n, func(key string) { each(key, n) })
}

// eachRow runs a query that may or may not take the instant to begin from, and scans its second column, if it has one. The first comes as text,
// whatever its type, and as "" for null: rows of others may have no key.
func eachRow(ctx context.Context, tx pgx.Tx, query string, second any, each func(key string), since ...any) error {
	prepared, err := tx.Prepare(ctx, query, query) // once on each connection, and known by its text
	if err != nil {
		return err
	}
	columns := min(2, len(prepared.Fields))
	args := []any{pgx.QueryResultFormats{pgx.TextFormatCode, pgx.BinaryFormatCode}[:columns]}
	rows, _ := tx.Query(ctx, query, append(args, since[:min(len(since), len(prepared.ParamOIDs))]...)...) // the rows have its error, too
	_, err = pgx.ForEachRow(rows, []any{nil, second}[:columns], func() error {
		each(string(rows.RawValues()[0]))
		return nil
	})
	return err
}
