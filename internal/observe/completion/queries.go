package completion

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Queries implements Done by running the profile's queries on the service's database, in read-only
// transactions. SQL returns a row for each handled message: its key and, optionally, its time. It may take the earliest
// time of interest as $1. Effects returns a key and its number of effects. A foreign row has no key of the run.
type Queries struct {
	Run               string
	SQL               string       // service.done.sql; see profile.Done
	Effects           string       // service.done.effects; optional
	Versions          string       // service.done.versions; optional
	Key               envelope.Key // format of the first column of SQL and Effects
	Pool              *pgxpool.Pool
	AwaitTransactions func(ctx context.Context) error // waits for open transactions that could still add rows
	Span              func() int64                    // returns a bound above every sequence sent so far
	Started           time.Time                       // start of the run; no message was handled earlier
	Shared            bool                            // the run does not own the database, which may hold years of other rows
	OfEvent           func(id string) int64           // under HTTP load, maps an event's id to its request's sequence; may be nil

	retired      sparse.Table[bool] // messages that Poll no longer returns
	deepPollSpan int64              // Span at the last deep poll; see deepEvery
	newest       time.Time          // time of the run's newest row; zero if there is none or times are unknown
	timeError    time.Duration      // how far the first implausible row time was from the run's clock; 0 for none
	matched      bool               // Poll has returned a row
	polls        int
	audited      bool
}

// PollTimeout bounds a poll during the load, so that it does not starve the service.
const PollTimeout = 5 * time.Second

// A row becomes visible when its transaction commits, but may carry the transaction's start time.
// So each poll overlaps the previous one, and an occasional deep poll overlaps by much more.
const (
	overlap     = time.Second
	deepOverlap = 30 * time.Second
	deepEvery   = 20 // every 20th poll is deep
)

const (
	// maxSkew is the tolerated difference between the database's clock and the run's.
	maxSkew = 10 * time.Minute
	// maxZoneError is the largest error of a time read in the wrong zone. Zones range from UTC-12
	// to UTC+14.
	maxZoneError = 26 * time.Hour
)

// Poll implements Done. Row.At is zero if the query has no time column, or its times are
// implausible.
func (q *Queries) Poll(ctx context.Context, last bool) ([]Row, error) {
	ctx, cancel := context.WithTimeout(ctx, PollTimeout)
	defer cancel()
	q.polls++
	isDeep := q.polls%deepEvery == 0
	var rows []Row
	match := q.matcher()
	span := int64(0)
	err := q.inReadOnlyTx(ctx, func(tx pgx.Tx) error {
		return q.eachHandled(ctx, tx, q.since(last || isDeep), func(key string, at time.Time) {
			if span == 0 { // read at the first row, not before the query, so that it covers the query's whole snapshot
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
	if isDeep {
		q.retire(rows, span)
	}
	return rows, nil
}

// matcher returns the function that maps a row's key to its message's sequence, or to envelope.NoSeq.
func (q *Queries) matcher() func(key string) int64 {
	match := q.Key.Matcher(q.Run)
	if q.OfEvent == nil {
		return match
	}
	return func(key string) int64 {
		if seq := match(key); seq >= 0 {
			return seq
		}
		return q.OfEvent(key)
	}
}

// retire marks the given rows so that Poll does not return them again, which keeps its result small
// when the query returns all rows. Only messages sent before the previous deep poll are retired:
// the caller may learn late of other instances' publishes, and ignores their rows until then.
func (q *Queries) retire(rows []Row, span int64) {
	for _, r := range rows {
		if r.Seq < q.deepPollSpan {
			q.retired.Set(r.Seq, true)
		}
	}
	q.deepPollSpan = span
}

// since returns the value of $1 for a poll. Without usable times, the poll has to read every row
// that may belong to the run.
func (q *Queries) since(deep bool) time.Time {
	switch {
	case q.Shared && !q.matched && !deep:
		// The run's rows may be hiding hours back, in the wrong time zone. A shared table is large, so only deep polls
		// look that far.
		return q.Started.Add(-maxSkew)
	case q.newest.IsZero():
		return q.earliest()
	case deep:
		return q.newest.Add(-deepOverlap)
	default:
		return q.newest.Add(-overlap)
	}
}

// earliest returns a time before every row of the run.
func (q *Queries) earliest() time.Time {
	if q.Shared {
		return q.Started.Add(-maxZoneError - maxSkew)
	}
	return time.Unix(0, 0)
}

// checkTimes tracks the newest row time. One time outside the run discredits the whole column: from that row on, and
// in all later polls, it clears the times.
func (q *Queries) checkTimes(rows []Row, now time.Time) {
	for i := range rows {
		at := rows[i].At
		q.matched = true
		isOutsideRun := at.Before(q.Started.Add(-maxSkew)) || at.After(now.Add(maxSkew))
		if q.timeError == 0 && !at.IsZero() && isOutsideRun {
			q.timeError = at.Sub(now)
		}
		switch {
		case q.timeError != 0:
			rows[i].At = time.Time{}
			q.newest = time.Time{}
		case at.After(now): // a future time would hide the rows until then
			q.newest = now
		case at.After(q.newest):
			q.newest = at
		}
	}
}

// Audit implements Done.
func (q *Queries) Audit(ctx context.Context, truth *account.Truth) error {
	if err := q.AwaitTransactions(ctx); err != nil {
		return fmt.Errorf("service.done: %w", err)
	}
	anyOfRun := false
	anyForeign, err := q.readEffects(ctx, truth.Span(), func(seq, n int64, noEffect bool) {
		anyOfRun = anyOfRun || seq != envelope.NoSeq
		truth.Effects(seq, n, 0)
		if noEffect {
			truth.NoEffect(seq)
		}
	})
	if err != nil {
		return fmt.Errorf("service.done: %w", err)
	}
	q.audited = true
	if anyForeign && !anyOfRun { // the rows may be the run's, with keys in another format
		truth.Inconclusive("service.done.sql returned no message of this run; " + q.keyHint())
	}
	return nil
}

// keyHint returns advice on what the first column must be.
func (q *Queries) keyHint() string {
	if q.Key == (envelope.Key{}) {
		return "return the message id unchanged, or set service.done.key to the template of a business key"
	}
	return "its first column must be exactly service.done.key"
}

// readEffects calls each for every handled message. n is how often it was handled: the larger of its rows in SQL and
// its count in Effects. noEffect means that it has a row, but Effects shows no effect.
//
// Foreign rows are reported together under envelope.NoSeq; in a shared database, only those dated during the run.
// anyForeign reports whether there were such rows, or undated ones, which may be from the run's time too.
func (q *Queries) readEffects(ctx context.Context, span int64, each func(seq, n int64, noEffect bool)) (anyForeign bool, err error) {
	var rows, effects perMessage
	anyUndatedForeign := false
	match := q.matcher()
	recent := q.Started.Add(-maxSkew)
	err = q.inReadOnlyTx(ctx, func(tx pgx.Tx) error {
		err := q.eachHandled(ctx, tx, q.earliest(), func(key string, at time.Time) {
			seq := match(key)
			isOfRun := seq >= 0 && seq < span
			if isOfRun || !q.Shared || at.After(recent) {
				rows.add(seq, span, 1)
			} else if at.IsZero() {
				anyUndatedForeign = true
			}
		})
		if err != nil {
			return err
		}
		return q.eachEffectCount(ctx, tx, func(key string, n int64) { effects.add(match(key), span, n) })
	})
	if err != nil {
		return false, err
	}
	foreign := rows.others
	if !q.Shared { // a shared database may hold years of foreign effects
		foreign = max(foreign, effects.others)
	}
	q.eachOfRun(&rows, &effects, each)
	if foreign > 0 {
		each(envelope.NoSeq, foreign, q.Effects != "" && effects.others == 0)
	}
	return anyUndatedForeign || foreign > 0, nil
}

// eachOfRun calls each for the run's messages that have a row, and then for those that have only effects.
func (q *Queries) eachOfRun(rows, effects *perMessage, each func(seq, n int64, noEffect bool)) {
	for seq, n := range rows.bySeq.All() {
		effectCount := effects.bySeq.At(seq)
		each(seq, max(n, effectCount), q.Effects != "" && effectCount == 0)
	}
	for seq, n := range effects.bySeq.All() {
		if rows.bySeq.At(seq) == 0 {
			each(seq, n, false)
		}
	}
}

// perMessage holds a count per message.
type perMessage struct {
	bySeq  sparse.Table[int64] // the run's messages, by sequence
	others int64               // total of all other messages
}

func (p *perMessage) add(seq, span, n int64) {
	if seq < 0 || seq >= span { // a foreign id can parse as a huge sequence
		p.others += n
		return
	}
	p.bySeq.Set(seq, p.bySeq.At(seq)+n)
}

// Report implements Done.
func (q *Queries) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	if q.Effects != "" && q.audited {
		res.Messages.WithoutEffect = &facts.Account.WithoutEffect
	}
	if a := &facts.Account; a.Applied == 0 && a.Foreign > 0 {
		f.Warn(result.CodeNoKnownID, "service.done.sql returned %d rows, but none with an id that this run sent: %s", a.Foreign, q.keyHint())
	}
	if q.timeError != 0 {
		f.WarnOf(result.CodeRowTimesOff, offsetText(q.timeError))
	}
}

// offsetText explains implausible row times. All time zones differ by multiples of 15 minutes.
func offsetText(offset time.Duration) result.Finding {
	const zoneStep, tolerance = 15 * time.Minute, 2 * time.Minute
	direction := "ahead of"
	size := offset.Abs()
	if offset < 0 {
		direction = "behind"
	}
	if zone := size.Round(zoneStep); size <= maxZoneError+tolerance && (size-zone).Abs() <= tolerance {
		return result.Finding{
			What: fmt.Sprintf("the times of service.done.sql are %g h %s the run's clock, and were ignored: they are read in the wrong time zone", zone.Hours(), direction),
			Fix:  "name the zone in which the service writes them, as in processed_at at time zone 'America/New_York'",
		}
	}
	return result.Finding{What: fmt.Sprintf("the times of service.done.sql are %.1f h %s the run's clock, and were ignored: "+
		"return the time at which the message was handled, or omit the column", size.Hours(), direction)}
}

// Close implements Done. It leaves the pool open, since the run owns it.
func (q *Queries) Close() {}

// Sequence returns the sequence of a message id, or envelope.NoSeq if the id is from another run.
func Sequence(run, id string) int64 {
	return envelope.Sequence(run, &envelope.Headers{Seq: envelope.NoSeq}, id)
}

func (q *Queries) inReadOnlyTx(ctx context.Context, f func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, q.Pool, pgx.TxOptions{AccessMode: pgx.ReadOnly, IsoLevel: pgx.RepeatableRead}, f)
}

// eachHandled calls each for every row of service.done.sql. at is zero without a time column.
func (q *Queries) eachHandled(ctx context.Context, tx pgx.Tx, since time.Time, each func(key string, at time.Time)) error {
	var at time.Time
	return eachRow(ctx, tx, q.SQL, &at, func(key string) { each(key, at) }, since)
}

// eachEffectCount calls each for every row of service.done.effects, if that query is set.
func (q *Queries) eachEffectCount(ctx context.Context, tx pgx.Tx, each func(key string, n int64)) error {
	if q.Effects == "" {
		return nil
	}
	var n int64
	return eachRow(ctx, tx, q.Effects, &n, func(key string) { each(key, n) })
}

// eachRow runs a query, passing since only if the query has a parameter, and scans the second
// column, if there is one, into second. The first column is passed as text whatever its type, and
// as "" for null: foreign rows may have no key.
func eachRow(ctx context.Context, tx pgx.Tx, query string, second any, each func(key string), since ...any) error {
	prepared, err := tx.Prepare(ctx, query, query) // cached per connection, keyed by its text
	if err != nil {
		return err
	}
	columns := min(2, len(prepared.Fields))
	formats := pgx.QueryResultFormats{pgx.TextFormatCode, pgx.BinaryFormatCode}[:columns]
	targets := []any{nil, second}[:columns] // nil skips the key, which is read raw below
	params := since[:min(len(since), len(prepared.ParamOIDs))]
	args := append([]any{formats}, params...) // pgx takes its options before the parameters
	rows, _ := tx.Query(ctx, query, args...)  // ForEachRow returns the error
	_, err = pgx.ForEachRow(rows, targets, func() error {
		each(string(rows.RawValues()[0]))
		return nil
	})
	return err
}
