//go:build servers

package generated

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/observe/attribution"
	"spillway/internal/postgres"
	"spillway/internal/postgres/decoding"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// A bench is a database whose commits are read as in a drill. Its runs have a simulated clock.
type bench struct {
	t      *testing.T
	pool   *pgxpool.Pool
	reader *decoding.Reader
	now    time.Time
	runs   int
	tables map[string]decoding.Table // of the current case

	mu      sync.Mutex
	current *recording // nil between runs
}

// recording is what a run observes.
type recording struct {
	log   *attribution.Log
	tally *attribution.Tally
	tx    *attribution.Transaction
	end   time.Time
}

func newBench(t *testing.T) *bench {
	t.Helper()
	server, name := postgrestest.Open(t, postgres.Config{URI: postgrestest.URI(t)}), postgrestest.SchemaName()
	must.Do(t, server.CreateDatabase(t.Context(), name))
	t.Cleanup(func() { must.Do(t, server.DropDatabase(context.Background(), name)) })
	c := postgres.Config{
		URI: must.Get(postgres.InDatabase(postgrestest.URI(t), name))(t), ConnectTimeout: postgrestest.Timeout,
		Parameters: map[string]string{"synchronous_commit": "off", "jit": "off", "TimeZone": "UTC"},
	}
	b := &bench{t: t, pool: postgrestest.Open(t, c).Pool()}
	b.reader = must.Get(decoding.Open(t.Context(), decoding.Config{Database: c, Pool: b.pool, Slot: name}))(t)
	var reading sync.WaitGroup
	reading.Go(func() { b.reader.Run(t.Context(), b) })
	t.Cleanup(func() {
		reading.Wait()
		b.reader.Close()
	})
	return b
}

func (b *bench) record(with func(*recording)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.current != nil {
		with(b.current)
	}
}

func (b *bench) Begin()                    { b.record(func(r *recording) { r.tx.Reset() }) }
func (b *bench) Change(c *decoding.Change) { b.record(func(r *recording) { r.tx.Add(c) }) }
func (b *bench) Commit(decoding.Commit) {
	b.record(func(r *recording) { r.tally.Add(r.tx, r.end, r.log.Add(r.tx, r.end)) })
}

// exec runs statements, and then passes the commits from there on to a recording, which may be nil.
func (b *bench) exec(sql string, next *recording) {
	must.Get(b.pool.Exec(b.t.Context(), sql))(b.t)
	must.Do(b.t, b.reader.Sync(b.t.Context()))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current = next
}

// verdict is pass, fail or unknown, with the findings and the diff.
type verdict struct {
	word, text          string
	asksAboutLateEvents bool
}

// maxReferenceRuns are those in published, own and reverse order, two serial ones, and two more for late events.
const maxReferenceRuns = 7

// judge runs a drill, and the reference runs that the judge asks for.
func (b *bench) judge(d *drill, r *rand.Rand) verdict {
	must.Get(b.pool.Exec(b.t.Context(), "drop schema public cascade; create schema public;"+d.schema()))(b.t)
	must.Do(b.t, decoding.LogOldRows(b.t.Context(), b.pool))
	b.tables = must.Get(decoding.Schema(b.t.Context(), b.pool, []string{"inbox", "quota", "parent", "t"}))(b.t)
	rules := &rows.Rules{Effects: d.effects(), Ignore: []string{"inbox.attempts"}}
	b.now = time.Date(2027, time.March, 1, 0, 0, r.IntN(24*60*60), 123e6, time.UTC)
	e, truth := b.run(d, d.deliveries, nil, rules, r)
	e.References = &writes.References{}
	e.Unlogged = must.Get(decoding.Unlogged(b.t.Context(), b.pool))(b.t)
	j := writes.Judge(e, truth)
	for ; j.Needs != nil; j = writes.Judge(e, truth) {
		order := j.Needs.Order
		if j.Needs.MayBeLonger && len(e.References.Runs) == 0 && r.IntN(2) == 0 {
			order = writes.FirstMessages(int64(len(d.messages)))
		}
		var deliveries []delivery
		for _, m := range order {
			deliveries = append(deliveries, delivery{message: m, effect: &d.messages[m]})
		}
		if d.hasThreads() && !j.Needs.Serial {
			handleConcurrently(r, deliveries)
		}
		reference, referenceTruth := b.run(d, deliveries, order, rules, r)
		reference.Tally.Serial = j.Needs.Serial
		if !writes.Judge(reference, referenceTruth).IsReference || len(e.References.Runs) >= maxReferenceRuns {
			b.t.Fatalf("reference run %d is incomplete, or one too many:\n%s", len(e.References.Runs)+1, d)
		}
		e.References.Runs = append(e.References.Runs, reference.Tally)
	}
	return verdictOf(&j, new(e.Messages.Account(truth)))
}

func verdictOf(j *writes.Judgement, a *account.Account) verdict {
	res, f := &result.Result{Service: &result.UserService{Commits: &result.Commits{}}}, &validate.Findings{}
	j.Report(a, res, f)
	v := verdict{word: unknown, text: strings.Join(append([]string{res.Commits().NotCompared}, j.Diff()...), "; ")}
	if a.Lost+a.DuplicateEffects+a.MissingEffects > 0 {
		v.word = "fail"
	} else if j.Compared {
		v.word = "pass"
	}
	v.asksAboutLateEvents = v.word == unknown && slices.ContainsFunc(f.All(), func(found result.Finding) bool { return strings.Contains(found.OrFix, "late_events") })
	return v
}

// interval is the time between two deliveries.
const interval = 131 * time.Millisecond

// run makes deliveries on fresh tables. order is nil unless it is a reference run.
func (b *bench) run(d *drill, deliveries []delivery, order writes.Order, rules *rows.Rules, r *rand.Rand) (writes.Evidence, *account.Truth) {
	b.runs++
	b.now = b.now.Add(time.Duration(2000+r.IntN(8000)) * time.Millisecond)
	run, n := "run-"+strconv.Itoa(b.runs), int64(len(order))
	if order == nil {
		n = int64(d.size)
	}
	ids := map[int64]string{} // by content
	for seq := range n {
		ids[order.DrillSeq(seq)] = envelope.Identity{Run: run, Seq: seq}.MessageID(b.now)
	}
	names := attribution.NewNames(run, []envelope.Key{must.Get(envelope.ParseKey("order-{{seq}}"))(b.t)}, func() int64 { return n }, order)
	rec := &recording{log: attribution.NewLog(rules), tally: attribution.NewTally(rules, names, b.now)}
	rec.tx, rec.end = rec.tally.NewTransaction(), b.now.Add(time.Duration(len(deliveries))*interval)
	rec.tally.Describe(b.tables)
	const reset = `delete from t; delete from parent; delete from inbox; delete from quota;
		select setval(oid, 1, false) from pg_class where relkind = 'S';`
	b.exec(reset+b.fill(d.seed(d.size), "", &effect{}), rec)
	b.exec(b.script(d, deliveries, ids), nil)

	truth := account.NewTruth(n)
	if order == nil && d.parked >= 0 {
		truth.Stored(d.parked, account.InParking)
	}
	for p := range rec.log.Named() {
		if !p.Partial {
			truth.Effects(p.Seq, 1, 0)
		}
	}
	confirmed := func(int64) account.Entry { return account.Entry{Offered: true, Outcome: broker.Confirmed} }
	never := func(int64) bool { return false }
	e := writes.Evidence{
		Profile: &profile.Profile{}, Rules: rules, Messages: account.Log{Offered: n, Entry: confirmed}, IsBad: never, Rejected: never,
		Named: rec.log.Named(), Tally: rec.tally.Tally,
	}
	e.Profile.Service.LateEvents = d.LateEvents
	if d.hasCarts() {
		e.AggregateOf = cartOf
	}
	if d.OnWire {
		e.Turns = turnsOf(deliveries, order)
	}
	return e, truth
}

// turnsOf returns what a proxy sees of some deliveries.
func turnsOf(deliveries []delivery, order writes.Order) *writes.Turns {
	turns := &writes.Turns{Of: map[int64]writes.Turn{}}
	for i, x := range deliveries {
		seq := x.message
		if order != nil {
			seq = int64(slices.Index(order, x.message))
		}
		turn := writes.Turn{Delivered: 3*i + 2, Settled: 3*i + 3}
		if x.readsEarly {
			turn.Delivered -= 3
		}
		if _, settled := turns.Of[seq]; !settled {
			turns.Of[seq] = turn
		}
		turns.Concurrent = turns.Concurrent || x.readsEarly
	}
	return turns
}

// script returns the transactions of the deliveries, and advances the clock.
func (b *bench) script(d *drill, deliveries []delivery, ids map[int64]string) string {
	const batchSize = 4
	claim := "insert into inbox values (ID::uuid) on conflict do nothing"
	if d.CountsAttempts {
		claim = "insert into inbox values (ID::uuid) on conflict (id) do update set attempts = inbox.attempts + 1"
	}
	if d.WithoutInbox {
		claim = "select"
	}
	script := []string{"begin"}
	for i, x := range deliveries {
		b.now = b.now.Add(interval)
		statements := []string{"savepoint message", b.fill(claim, ids[x.message], &effect{})}
		if d.hasThreads() {
			statements = append(statements, b.reads(deliveries, i)...)
		}
		if x.effect != nil {
			statements = append(statements, b.fill(strings.Join(d.statements(), ";"), ids[x.message], x.effect))
		}
		if x.rolledBack {
			statements = append(statements, "rollback to message")
		}
		if d.Pattern != "batch" || i%batchSize == batchSize-1 {
			statements = append(statements, "commit", "begin")
		}
		if d.Pattern == "outbox" {
			statements = append(statements, "delete from t", "commit", "begin")
		}
		script = append(script, statements...)
	}
	return strings.Join(append(script, "commit"), ";")
}

// reads returns the statements that read rows without a lock before delivery i writes: its own, and that of a
// handler which starts meanwhile.
func (b *bench) reads(deliveries []delivery, i int) (statements []string) {
	const read = "select set_config(SETTING, (select v::text from t where k = SKU), false)"
	if x := deliveries[i]; x.effect != nil && !x.readsEarly {
		statements = append(statements, b.fill(read, "", x.effect))
	}
	if i+1 < len(deliveries) && deliveries[i+1].effect != nil && deliveries[i+1].readsEarly {
		statements = append(statements, b.fill(read, "", deliveries[i+1].effect))
	}
	return statements
}

var placeholder = regexp.MustCompile(`\b(ID|ORDER|SKU|X|NOW|CART|VERSION|SETTING|SEEN)\b`)

func (b *bench) fill(sql, id string, e *effect) string {
	setting := fmt.Sprintf("'seen.by_%d'", e.message)
	values := map[string]string{
		"CART": fmt.Sprintf("'cart-%d'::text", cartOf(e.message)), "VERSION": strconv.FormatInt(versionOf(e.message), 10),
		"SETTING": setting, "SEEN": "current_setting(" + setting + ")",
		"ID": "'" + id + "'::text", "ORDER": fmt.Sprintf("'order-%d'::text", e.order), "SKU": fmt.Sprintf("'sku-%d'::text", e.sku),
		"X": strconv.Itoa(e.amount), "NOW": "('" + b.now.Format(time.RFC3339Nano) + "'::timestamptz)",
	}
	return placeholder.ReplaceAllStringFunc(sql, func(name string) string { return values[name] })
}
