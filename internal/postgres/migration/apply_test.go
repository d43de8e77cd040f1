//go:build servers

package migration

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// database is a run's database on the test server.
type database struct {
	t      *testing.T
	name   string
	server *postgres.DB
	config postgres.Config
}

func newDatabase(t *testing.T, uri string) *database {
	t.Helper()
	d := &database{t: t, name: postgrestest.SchemaName()}
	d.server = must.Get(postgres.Open(t.Context(), postgres.Config{URI: uri, ConnectTimeout: postgrestest.Timeout}))(t)
	t.Cleanup(d.server.Close)
	must.Do(t, d.server.CreateDatabase(t.Context(), d.name))
	t.Cleanup(d.drop)
	d.config = postgres.Config{URI: must.Get(postgres.InDatabase(uri, d.name))(t), ConnectTimeout: postgrestest.Timeout}
	return d
}

func (d *database) drop() { must.Do(d.t, d.server.DropDatabase(context.Background(), d.name)) }

func (d *database) session() *Session {
	s := NewSession(Target{
		Connect:  func(ctx context.Context) (*pgconn.PgConn, error) { return postgres.Connect(ctx, d.config) },
		Database: d.name, RoleMark: postgres.RoleMark(d.name),
	})
	d.t.Cleanup(func() { s.Close(context.Background()) })
	return s
}

func (d *database) apply(text string) (Omissions, error) {
	s := d.session()
	defer s.Close(d.t.Context())
	return s.Apply(d.t.Context(), must.Get(parseFile("a.sql", []byte(text)))(d.t))
}

// want checks the result of a query in a new session.
func (d *database) want(query, want string) {
	d.t.Helper()
	s := d.session()
	defer s.Close(d.t.Context())
	must.Do(d.t, s.connect(d.t.Context()))
	if got := strings.Join(must.Get(s.queryColumn(d.t.Context(), query))(d.t), " "); got != want {
		d.t.Errorf("%s: got %q, want %q", query, got, want)
	}
}

// newRole creates a role that spillway does not own.
func newRole(t *testing.T, options string) string {
	t.Helper()
	server := postgrestest.Open(t, postgres.Config{URI: postgrestest.URI(t), Schema: postgrestest.SchemaName()})
	name := postgrestest.SchemaName()
	must.Get(server.Pool().Exec(t.Context(), "CREATE ROLE "+name+" "+options))(t)
	t.Cleanup(func() { must.Get(server.Pool().Exec(context.Background(), "DROP ROLE "+name))(t) })
	return name
}

func TestApply_tools(t *testing.T) {
	t.Parallel()
	for path, description := range map[string]string{
		"goose": "goose, 7 statements in 3 files", "dbmate": "dbmate, 5 statements in 2 files", "flyway": "Flyway, 8 statements in 5 files",
		"golang-migrate": "golang-migrate, 8 statements in 3 files", "dump.sql": "pg_dump, ",
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			d, script := newDatabase(t, postgrestest.URI(t)), must.Get(Read("testdata/"+path))(t)
			if !strings.HasPrefix(script.String(), description) {
				t.Errorf("described as %q, want %q", script, description)
			}
			s := d.session()
			must.Get(s.Apply(t.Context(), script))(t)
			if path := must.Get(s.SearchPath(t.Context()))(t); path != "" {
				t.Errorf("search_path is left at %s", path)
			}
			d.want("SELECT indexname FROM pg_indexes WHERE tablename = 'orders' AND total() >= 0 ORDER BY 1", "by_sku by_state orders_pkey")
			if path == "dump.sql" {
				d.want("SELECT note FROM orders ORDER BY id", "it's; a\ttab\n\\. -- +goose Down ")
				d.want("SHOW work_mem", "7MB")
			}
		})
	}
}

func TestApply_transactions(t *testing.T) {
	t.Parallel()
	d := newDatabase(t, postgrestest.URI(t))
	for _, text := range []string{
		// These need a transaction around the file.
		"CREATE TABLE a (id int PRIMARY KEY, next int REFERENCES a INITIALLY DEFERRED); INSERT INTO a VALUES (1, 2); INSERT INTO a VALUES (2, 1)",
		"CREATE TYPE e AS ENUM ('x'); CREATE TEMP TABLE b (c int) ON COMMIT DROP; INSERT INTO b VALUES (1); GRANT ALL ON b TO no_such_role",
		// These work only without one.
		"INSERT INTO a VALUES (3, 1); ALTER TYPE e ADD VALUE 'y'; SELECT 'y'::e",
		"INSERT INTO a VALUES (4, 1); ALTER TABLE a ADD c int",
		"CREATE INDEX CONCURRENTLY ON a (next); VACUUM a; DO $$ BEGIN COMMIT; END $$",
		// A migration tool commits what a file leaves open.
		"-- migrate:up\nBEGIN; INSERT INTO a VALUES (5, 1)",
		// The dump of a newer server, made with --clean.
		dumpHeader + "dump\nSET setting_of_the_future = 0; ALTER TABLE s.t DROP CONSTRAINT c; DROP TABLE t; CREATE SCHEMA public",
		// The dump of a server with tablespaces.
		dumpHeader + "dump\nSET default_tablespace = no_such_tablespace; CREATE TABLE in_default_tablespace ()",
	} {
		if _, err := d.apply(text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
	d.want("SELECT id FROM a ORDER BY 1", "1 2 3 4 5")
}

func TestApply_errorPosition(t *testing.T) {
	t.Parallel()
	d := newDatabase(t, postgrestest.URI(t))
	for text, want := range map[string]string{
		"-- ä\nSELECT 'ää',\n\nnothing;":                         `line 4: ERROR: column "nothing" does not exist`,
		"SELECT 1;\n\nDROP TABLE\nt;":                            `line 3: ERROR: table "t" does not exist`,
		"CREATE TABLE t (a int);\nCOPY t FROM stdin;\n1\nx\n\\.": "at COPY t, line 2, column a",
		"DO $$ BEGIN GRANT ALL ON SCHEMA public TO nil; END $$":  "create the role in an earlier file",
		"\nCREATE EXTENSION nowhere":                             "line 2: this PostgreSQL lacks the extension nowhere; give a server that has it with --postgres",
		"GRANT USAGE ON LANGUAGE nothing TO public":              `language "nothing" does not exist`,
		// The scanner misses this setting, and so the second statement. The server must not run it.
		"SET SESSION standard_conforming_strings = off; SELECT '\\''; SELECT 1 --'": "multiple commands",
	} {
		if _, err := d.apply(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	script := must.Get(Read(writeFiles(t, map[string]string{"V1__a.sql": "SELECT 1;", "V2__b.sql": "\nSELEC"})))(t)
	if _, err := d.session().Apply(t.Context(), script); err == nil || !strings.HasPrefix(err.Error(), "V2__b.sql: line 2: ERROR: syntax") {
		t.Errorf("in a directory: got %v", err)
	}
}

func TestApply_leavesOtherDatabasesAlone(t *testing.T) {
	t.Parallel()
	d, other := newDatabase(t, postgrestest.URI(t)), newDatabase(t, postgrestest.URI(t))
	must.Get(d.apply(strings.ReplaceAll(`DROP DATABASE other; CREATE DATABASE other_new; ALTER DATABASE other CONNECTION LIMIT 1;
		COMMENT ON DATABASE other IS 'changed'; REVOKE CONNECT ON DATABASE other FROM public; ALTER DATABASE other SET work_mem = '7MB';
		\connect other
		CREATE TABLE t ()`, "other", other.name)))(t)
	const state = `SELECT concat_ws(' ', to_regclass('t'), datacl IS NULL, datconnlimit > 1, shobj_description(oid, 'pg_database'),
		current_setting('work_mem') = '7MB') FROM pg_database WHERE datname = current_database()`
	d.want(state, "t f t t")
	other.want(state, "t t f")
	d.want("SELECT count(*) FROM pg_database WHERE datname = '"+other.name+"_new'", "0")
}

// Scripts that recreate a database often disconnect its users first.
func TestApply_leavesOtherSessionsAlone(t *testing.T) {
	t.Parallel()
	d, other := newDatabase(t, postgrestest.URI(t)), newDatabase(t, postgrestest.URI(t))
	user := other.session()
	must.Do(t, user.connect(t.Context()))
	must.Get(d.apply(strings.ReplaceAll(`UPDATE pg_database SET datconnlimit = 1 WHERE datname = 'other';
		UPDATE pg_catalog.pg_database SET datconnlimit = 1 WHERE datname = 'other';
		SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE datname = 'other';
		SELECT count(pg_catalog.PG_TERMINATE_BACKEND (pid, 5000)) FROM pg_stat_activity WHERE datname = 'other';
		SELECT 'pg_terminate_backend(1)' INTO t`, "other", other.name)))(t)
	if err := user.exec(t.Context(), "SELECT"); err != nil {
		t.Errorf("the session in the other database: %v", err)
	}
	d.want("SELECT datconnlimit = 1 FROM pg_database, t WHERE datname = '"+other.name+"'", "f")
}

func TestApply_dumpKeepsCarriageReturns(t *testing.T) {
	t.Parallel()
	d := newDatabase(t, postgrestest.URI(t))
	const text = dumpHeader + "dump\nCREATE TABLE t (a text);\nINSERT INTO t VALUES ('a\r\nb\rc');\n"
	must.Get(d.apply(text))(t)
	d.want("SELECT a FROM t", "a\r\nb\rc")
	if masked := MaskPasswords([]byte(text + "CREATE ROLE a PASSWORD 'b';")); !strings.HasPrefix(string(masked), text) {
		t.Errorf("the masked copy is %q", masked)
	}
}

func TestApply_roles(t *testing.T) {
	t.Parallel()
	theirs, ours := newRole(t, "NOLOGIN"), postgrestest.SchemaName()
	d, observer := newDatabase(t, postgrestest.URI(t)), newDatabase(t, postgrestest.URI(t))
	skipped := must.Get(d.apply(strings.NewReplacer("theirs", theirs, "ours", ours).Replace(`
		CREATE ROLE theirs LOGIN; ALTER ROLE theirs LOGIN; DROP ROLE IF EXISTS theirs; GRANT pg_monitor TO theirs; COMMENT ON ROLE theirs IS 'a';
		ALTER ROLE theirs SET work_mem = '7MB';
		CREATE USER ours_1; ALTER USER ours_1 CONNECTION LIMIT 3; GRANT ours_1 TO theirs;
		DO $$ BEGIN CREATE ROLE ours_2; END $$;
		CREATE SCHEMA s AUTHORIZATION nil; CREATE SCHEMA AUTHORIZATION nil; SET ROLE nil;
		CREATE TABLE s.t (); ALTER TABLE s.t OWNER TO nil; GRANT ALL ON s.t TO ours_2; CREATE TABLE nil.t ()`)))(t)
	const want = "skipped changes to roles that setup.sql did not create (4, first at line 2); skipped statements for roles that do not exist (2, first at line 6)"
	if skipped.String() != want {
		t.Errorf("got %s\nwant %s", skipped, want)
	}
	created := "SELECT rolconnlimit FROM pg_roles WHERE starts_with(rolname, '" + ours + "') ORDER BY rolname"
	observer.want(created, "3 -1")
	d.drop()
	observer.want(created, "")
	observer.want(`SELECT concat_ws(' ', rolcanlogin, shobj_description(r.oid, 'pg_authid'), (SELECT count(*) FROM pg_db_role_setting WHERE setrole = r.oid),
		(SELECT count(*) FROM pg_auth_members WHERE member = r.oid)) FROM pg_roles r WHERE rolname = '`+theirs+"'", "f 0 0")
}

// These statements reach beyond the database in which they run.
func TestApply_leavesSharedObjectsAlone(t *testing.T) {
	t.Parallel()
	theirs := newRole(t, "NOLOGIN")
	d, other := newDatabase(t, postgrestest.URI(t)), newDatabase(t, postgrestest.URI(t))
	names := strings.NewReplacer("theirs", theirs, "other", other.name)
	must.Get(other.apply(names.Replace("GRANT CREATE ON DATABASE other TO theirs")))(t)
	must.Get(d.apply(names.Replace(`DROP OWNED BY theirs; ALTER ROLE theirs IN DATABASE other SET work_mem = '7MB';
		GRANT CREATE ON TABLESPACE pg_default TO theirs`)))(t)
	d.want(names.Replace(`SELECT concat_ws(' ', has_database_privilege('theirs', 'other', 'CREATE'), has_tablespace_privilege('theirs', 'pg_default', 'CREATE'),
		(SELECT datname FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase WHERE setrole = 'theirs'::regrole))`), "t f "+d.name)
}

func TestApply_roleOfTwoRunsGoesWithTheLast(t *testing.T) {
	t.Parallel()
	uri, role := postgrestest.URI(t), postgrestest.SchemaName()
	first, second, observer := newDatabase(t, uri), newDatabase(t, uri), newDatabase(t, uri)
	for _, d := range []*database{first, second} {
		must.Get(d.apply("CREATE ROLE " + role + "; CREATE TABLE t (); GRANT ALL ON t TO " + role))(t)
	}
	exists := "SELECT count(*) FROM pg_roles WHERE rolname = '" + role + "'"
	first.drop()
	observer.want(exists, "1")
	second.drop()
	observer.want(exists, "0")
}

func TestApply_unusedRoleOutlastsOtherRuns(t *testing.T) {
	t.Parallel()
	d, role := newDatabase(t, postgrestest.URI(t)), postgrestest.SchemaName()
	must.Get(d.apply("CREATE ROLE " + role))(t)
	newDatabase(t, postgrestest.URI(t)).drop()
	d.want("SELECT count(*) FROM pg_roles WHERE rolname = '"+role+"'", "1")
}

func TestApply_unprivilegedUser(t *testing.T) {
	t.Parallel()
	address := must.Get(url.Parse(postgrestest.URI(t)))(t)
	admin := address.User.Username()
	address.User = url.UserPassword(newRole(t, "LOGIN CREATEDB PASSWORD 'test'"), "test")
	d := newDatabase(t, address.String())
	must.Get(d.session().Apply(t.Context(), must.Get(Read("testdata/dump.sql"))(t)))(t)
	skipped := must.Get(d.apply("CREATE ROLE never_created; ALTER TABLE orders OWNER TO " + quoteName(admin)))(t)
	if !strings.Contains(skipped.String(), omitPermission+" (2,") {
		t.Errorf("got %s", skipped)
	}
	d.want("SELECT total()", "3")
}

func TestSession_searchPathLastsAcrossFiles(t *testing.T) {
	t.Parallel()
	d := newDatabase(t, postgrestest.URI(t))
	s := d.session()
	for _, text := range []string{"CREATE SCHEMA app; SET search_path = app, public", "CREATE TABLE t ()"} {
		must.Get(s.Apply(t.Context(), must.Get(parseFile("a.sql", []byte(text)))(t)))(t)
	}
	if got := must.Get(s.SearchPath(t.Context()))(t); got != "app, public" {
		t.Errorf("search_path is %q", got)
	}
	d.want("SELECT count(*) FROM app.t", "0")
}
