//go:build servers

package decoding_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/postgres"
	"spillway/internal/postgres/decoding"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// database returns the configuration of a reader on a new database with a schema.
func database(t *testing.T, schema string) decoding.Config {
	t.Helper()
	server, name := postgrestest.Open(t, postgres.Config{URI: postgrestest.URI(t)}), postgrestest.SchemaName()
	must.Do(t, server.CreateDatabase(t.Context(), name))
	t.Cleanup(func() { must.Do(t, server.DropDatabase(context.Background(), name)) })
	c := postgres.Config{URI: must.Get(postgres.InDatabase(postgrestest.URI(t), name))(t), ConnectTimeout: postgrestest.Timeout}
	pool := postgrestest.Open(t, c).Pool()
	must.Get(pool.Exec(t.Context(), schema))(t)
	return decoding.Config{Database: c, Pool: pool, Slot: name}
}

// record has a line for each committed change. Read it only after Reader.Sync.
type record struct{ open, lines []string }

func (r *record) Begin() { r.open = nil }
func (r *record) Commit(decoding.Commit) {
	if len(r.open) > 0 { // the commit of a marker follows Sync
		r.lines = append(r.lines, r.open...)
	}
}

func (r *record) Change(c *decoding.Change) {
	r.open = append(r.open, fmt.Sprintf("%v %s %t", c.Op, c.Table, c.WholeOld))
}

func follow(t *testing.T, c decoding.Config) (*decoding.Reader, *record) {
	t.Helper()
	reader, seen := must.Get(decoding.Open(t.Context(), c))(t), &record{}
	var running sync.WaitGroup
	running.Go(func() { reader.Run(t.Context(), seen) })
	t.Cleanup(func() {
		running.Wait()
		reader.Close()
		postgrestest.Eventually(t, "the slot is gone", func() bool {
			n := 1
			must.Do(t, c.Pool.QueryRow(context.Background(), "select count(*) from pg_replication_slots where slot_name = $1", c.Slot).Scan(&n))
			return n == 0
		})
	})
	return reader, seen
}

func exec(t *testing.T, pool *pgxpool.Pool, statements ...string) {
	t.Helper()
	for _, s := range statements {
		must.Get(pool.Exec(t.Context(), s))(t)
	}
}

// PgBouncer 1.18 answers a replication connection with this error.
func TestOpen_behindPooler(t *testing.T) {
	t.Parallel()
	c, pooler := database(t, "select"), must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer pooler.Close()
	serving.Go(func() {
		if conn, err := pooler.Accept(); err == nil {
			defer conn.Close()
			client := pgproto3.NewBackend(conn, conn)
			_, _ = client.ReceiveStartupMessage()
			client.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "08P01", Message: "unsupported startup parameter: bytea_output"})
			_ = client.Flush()
		}
	})
	c.Database.URI = "postgres://u@" + pooler.Addr().String() + "/d?sslmode=disable"
	if _, err := decoding.Open(t.Context(), c); err == nil || !strings.Contains(err.Error(), "the address of PostgreSQL itself") {
		t.Errorf("%v, want the advice to connect directly", err)
	}
}

func TestReader_leavesUnusualTablesWorking(t *testing.T) {
	t.Parallel()
	c := database(t, `
		create table nokey (n int); create table made (id int primary key, g int generated always as (id * 2) stored);
		create table parted (id int) partition by range (id); create table parted_1 partition of parted for values from (0) to (9);
		create schema s; create table s."odd: name" ("a b[" text); create unlogged table scratch (n int); create unlogged table unused (n int);
		create table published (id int primary key, g int generated always as (id * 2) stored); create publication p for table published`)
	must.Do(t, decoding.LogOldRows(t.Context(), c.Pool))
	reader, seen := follow(t, c)
	exec(t, c.Pool, "insert into nokey values (1); update nokey set n = 2", "insert into made values (1); update made set id = 2",
		"insert into published values (1); update published set id = 2", "insert into scratch values (1)", "begin; insert into nokey values (3); rollback",
		"create table parted_2 partition of parted for values from (9) to (99)", "insert into parted values (1), (10); delete from parted where id = 1",
		"create table later as select 1 n", "alter table later add m int; update later set m = 2",
		`set local synchronous_commit = off; insert into s."odd: name" values (E'it''s\n'); truncate nokey`)
	must.Do(t, reader.Sync(t.Context()))
	want := []string{
		"insert nokey false", "update nokey true", "insert made false", "update made true", "insert published false", "update published false",
		"insert parted false", "insert parted false", "delete parted true", "insert later false", "update later false", "insert s.odd: name false", "truncate nokey false",
	}
	if !slices.Equal(seen.lines, want) {
		t.Errorf("changes\n%q, want\n%q", seen.lines, want)
	}
	if got := must.Get(decoding.Unlogged(t.Context(), c.Pool))(t); !slices.Equal(got, []string{"scratch"}) {
		t.Errorf("unlogged tables with rows: %v", got)
	}
}

func TestReader_resumesOnlyWithDurableSlot(t *testing.T) {
	t.Parallel()
	for _, durable := range []bool{true, false} {
		c := database(t, "create table t (n int)")
		c.Durable = durable
		reader, seen := follow(t, c)
		exec(t, c.Pool, "insert into t values (1)")
		must.Do(t, reader.Sync(t.Context()))
		exec(t, c.Pool, "select pg_terminate_backend(active_pid, 60000) from pg_replication_slots where database = current_database()", "insert into t values (2)")
		if err := reader.Sync(t.Context()); durable != (err == nil) || (durable && len(seen.lines) != 2) {
			t.Errorf("durable %t: %v, changes %q; want each commit once, or an error", durable, err, seen.lines)
		}
	}
}

func TestOpen_namesTheMissingRight(t *testing.T) {
	t.Parallel()
	c := database(t, "select")
	exec(t, c.Pool, "create role "+c.Slot+" login password 'plain'", "comment on role "+c.Slot+" is '"+postgres.RoleMark(c.Slot)+"'")
	c.Database.URI += "&user=" + c.Slot + "&password=plain"
	if _, err := decoding.Open(t.Context(), c); err == nil || !strings.Contains(err.Error(), "may not replicate") {
		t.Errorf("%v, want the missing right", err)
	}
}

func TestFailWrites_failsTwoForEachTable(t *testing.T) {
	t.Parallel()
	c := database(t, "create table t (n int); create table other (n int)")
	failures := must.Get(decoding.FailWrites(t.Context(), c.Pool, 1, []string{"t"}, decoding.AtCommit, decoding.TwoRows))(t)
	var failed []int
	for i := range 30 {
		if _, err := c.Pool.Exec(t.Context(), "insert into other values (1); insert into t values (1)"); err != nil && strings.Contains(err.Error(), "SQLSTATE 40001") {
			failed = append(failed, i)
		}
	}
	if n := must.Get(failures.End(t.Context()))(t); n != 2 || !slices.Equal(failed, []int{0, 20}) {
		t.Errorf("%d failures were counted, and the commits %v failed; want 0 and 20", n, failed)
	}
}

func TestFailWrites_errorLeavesNothingArmed(t *testing.T) {
	t.Parallel()
	c := database(t, `create table a (n int); create table b (n int);
		create trigger spillway_fault_1 before update on b for each row execute function suppress_redundant_updates_trigger()`)
	if _, err := decoding.FailWrites(t.Context(), c.Pool, 1, []string{"a", "b"}, decoding.AtCommit, decoding.TwoRows); err == nil {
		t.Fatal("the name of the second table's trigger is taken, but there was no error")
	}
	exec(t, c.Pool, "insert into a select generate_series(1, 30)")
}

func TestFailOrders_failsOneInTenUntilItsEnd(t *testing.T) {
	t.Parallel()
	c := database(t, "create table orders (n int)")
	failures := must.Get(decoding.FailOrders(t.Context(), c.Pool, 1, "orders"))(t)
	var failed []int
	for i := range 12 {
		if _, err := c.Pool.Exec(t.Context(), "insert into orders values (1)"); err != nil {
			failed = append(failed, i)
		}
	}
	if n := must.Get(failures.End(t.Context()))(t); n != 2 || !slices.Equal(failed, []int{0, 8}) {
		t.Errorf("%d commits failed: %v, want 0 and 8", n, failed)
	}
	exec(t, c.Pool, "insert into orders select generate_series(1, 30)")
}

func TestFailOrders_countsATransactionForItsFirstTableOnly(t *testing.T) {
	t.Parallel()
	c := database(t, "create table orders (n int); create table outbox (n int)")
	orders := must.Get(decoding.FailOrders(t.Context(), c.Pool, 1, "orders"))(t)
	outbox := must.Get(decoding.FailOrders(t.Context(), c.Pool, 2, "outbox"))(t)
	for range 5 {
		_, _ = c.Pool.Exec(t.Context(), "insert into orders values (1), (2); insert into outbox values (1)") // the first fails
	}
	if n := must.Get(orders.End(t.Context()))(t); n != 1 || outbox.HasHit(t.Context()) {
		t.Errorf("%d commits failed for orders, want 1 and none for the outbox", n)
	}
	if _, err := c.Pool.Exec(t.Context(), "insert into outbox values (1)"); err == nil {
		t.Error("the first commit of an outbox row alone has succeeded")
	}
}

func TestFailInserts_countsThoseThatWereSwallowed(t *testing.T) {
	t.Parallel()
	c := database(t, "create table outbox (n int)")
	failures := must.Get(decoding.FailInserts(t.Context(), c.Pool, 1, "outbox"))(t)
	if _, err := c.Pool.Exec(t.Context(), "insert into outbox values (1)"); err == nil {
		t.Error("the first insert has succeeded")
	}
	if !failures.HasHit(t.Context()) {
		t.Error("one failure is no hit")
	}
	if failures.AwaitAllGaps(); failures.HasHit(t.Context()) {
		t.Error("one failure is a hit of all gaps")
	}
	for range 120 {
		exec(t, c.Pool, "do $$ begin insert into outbox values (1); exception when deadlock_detected then null; end $$")
	}
	failed := must.Get(failures.End(t.Context()))(t)
	if swallowed := must.Get(failures.Swallowed(t.Context()))(t); failed != 10 || swallowed != 9 {
		t.Errorf("%d inserts failed and %d were swallowed, want 10 and 9", failed, swallowed)
	}
}

func TestFailWrites_atStatementCanBeCaught(t *testing.T) {
	t.Parallel()
	c := database(t, "create table t (n int); create table other (n int)")
	failures := must.Get(decoding.FailWrites(t.Context(), c.Pool, 1, []string{"t"}, decoding.AtStatement, decoding.TwoRows))(t)
	exec(t, c.Pool, "do $$ begin insert into t values (1); exception when deadlock_detected then insert into other values (1); end $$")
	var inT, inOther int
	must.Do(t, c.Pool.QueryRow(t.Context(), "select (select count(*) from t), count(*) from other").Scan(&inT, &inOther))
	if n := must.Get(failures.End(t.Context()))(t); n != 1 || inT != 0 || inOther != 1 {
		t.Errorf("%d failures, %d rows in t and %d in other; want 1, 0 and 1", n, inT, inOther)
	}
}

func TestSchema_hasKeysAndBaseTypes(t *testing.T) {
	t.Parallel()
	c := database(t, `
		create domain ratio as real; create domain share as ratio; create schema s;
		create table s.p (code text, id int generated always as identity primary key, unique (code) include (id));
		create table t (id serial, p int references s.p, v share) partition by hash (id);
		create table t_0 partition of t for values with (modulus 1, remainder 0); create table unwritten ()`)
	got := must.Get(decoding.Schema(t.Context(), c.Pool, []string{"s.p", "t", "dropped"}))(t)
	const want = "map[s.p:{map[code:{text false  } id:{integer true  }] [[id] [code]]} t:{map[id:{integer true  } p:{integer false s.p id} v:{real false  }] []}]"
	if fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
}

// durability notes whether a commit was asynchronous.
type durability struct {
	record
	asynchronous atomic.Bool
}

func (d *durability) Commit(c decoding.Commit) {
	if c.Asynchronous {
		d.asynchronous.Store(true)
	}
}

func TestReader_findsOnlyAsynchronousCommits(t *testing.T) {
	t.Parallel()
	c, seen := database(t, "create table t (n int)"), &durability{}
	reader := must.Get(decoding.Open(t.Context(), c))(t)
	var running sync.WaitGroup
	running.Go(func() { reader.Run(t.Context(), seen) })
	t.Cleanup(func() {
		running.Wait()
		reader.Close()
	})
	commit := func(setting string) bool {
		exec(t, c.Pool, "set local synchronous_commit = "+setting+"; insert into t values (1)")
		must.Do(t, reader.CatchUp(t.Context(), 0))
		must.Do(t, reader.Sync(t.Context()))
		return seen.asynchronous.Load()
	}
	for range 10 {
		if commit("local") {
			t.Fatal("a commit that waited for the disk counts as asynchronous")
		}
	}
	postgrestest.Eventually(t, "an asynchronous commit is seen", func() bool { return commit("off") })
}
