package migration

import (
	"os"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func sqlOf(s *Script) (all []string) {
	for _, u := range s.units {
		for _, st := range u.statements {
			all = append(all, st.sql)
		}
	}
	return all
}

func TestParse_statements(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		file, text string
		want       []string
	}{
		"quotes":                 {text: `a 'x;''y' "z;"; b E'\';'; c '\'; d`, want: []string{`a 'x;''y' "z;"`, `b E'\';'`, `c '\'`, "d"}},
		"old string syntax":      {text: `SET standard_conforming_strings = off; a '\';'`, want: []string{"SET standard_conforming_strings = off", `a '\';'`}},
		"dollar quotes":          {text: "a $x$ $$; $x$; b$c$; d $1; e", want: []string{"a $x$ $$; $x$", "b$c$", "d $1", "e"}},
		"comments":               {text: "-- it's;\n/* a /* ; */ ' */ b -- ;\nc; -- end", want: []string{"b -- ;\nc"}},
		"rule":                   {text: "CREATE RULE r DO (a; b); c", want: []string{"CREATE RULE r DO (a; b)", "c"}},
		"atomic body":            {text: "f BEGIN ATOMIC a CASE b END AS end; t.end; END; c", want: []string{"f BEGIN ATOMIC a CASE b END AS end; t.end; END", "c"}},
		"COPY rows":              {text: "COPY t (a) FROM stdin;\nit's\n\\N\n-- migrate:down\n\\.\nb;", want: []string{"COPY t (a) FROM stdin", "b"}},
		"display commands":       {text: "\\set ON_ERROR_STOP on\n\\echo it's\na;\n\\dt", want: []string{"a"}},
		"annotation in a body":   {text: "a $$\n-- +goose Down\n$$; b", want: []string{"a $$\n-- +goose Down\n$$", "b"}},
		"broken Down part":       {text: "-- migrate:up\na\n-- migrate:down\n\\! b '", want: []string{"a"}},
		"two dbmate sections":    {text: "-- migrate:up\na\n-- migrate:down\nb\n-- migrate:up\nc", want: []string{"a", "c"}},
		"sql-migrate":            {text: "-- +migrate Up\na;\n-- +migrate Down\nb;", want: []string{"a"}},
		"tern":                   {text: "a;\n---- create above / drop below ----\nb;", want: []string{"a"}},
		"heading in a Down part": {text: "-- +goose Up\na;\n-- +goose Down\n-- up migration\nb;", want: []string{"a"}},
		"heading in an Up part":  {text: "-- migrate:up\na;\n-- Down migration\nb;\n-- migrate:down\nc;", want: []string{"a", "b"}},
		"BOM and CRLF":           {text: "\ufeff-- +goose Up\r\na;\r\n-- +goose Down\r\nb;\r\n", want: []string{"a"}},
		"UTF-16":                 {text: "\xff\xfea\x00;\x00b\x00", want: []string{"a", "b"}},
		"Latin-1 declared":       {text: "SET client_encoding = 'LATIN1'; a '\xe4'", want: []string{"SET client_encoding = 'LATIN1'", "a '\xe4'"}},
		"quoted placeholder":     {file: "V1__a.sql", text: "a '${b}'", want: []string{"a '${b}'"}},
		"down file":              {file: "1_a.down.sql", text: "a"},
		"kept down file":         {file: "1_a.down-0123abcd.sql", text: "a"},
		"undo file":              {file: "U1__a.sql", text: "a"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := sqlOf(must.Get(parseFile(tt.file, []byte(tt.text)))(t)); !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestParse_problems(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a;\n\\! true":                      `line 2: psql's \! is not supported; remove it, or run psql with setup.command`,
		"a\n\\g |true":                      `line 2: the arguments of psql's \g`,
		"SELECT 'CREATE DATABASE a'\\gexec": `line 1: psql's \gexec`,
		"\\ir more.sql":                     "list the included file in setup.sql",
		"\\set name 1":                      `psql's \set`,
		"\\c a\nCREATE TABLE t ();\n\\c b\nCREATE TABLE t ()": `line 4: this statement is for a second database, "b"`,
		"CREATE TABLE t ();\n\\c b\nCREATE TABLE u ()":        "line 3: this statement is for a second database",
		"\nALTER SYSTEM SET fsync = off":                      "line 2: this statement changes the whole server",
		"CREATE TABLESPACE t LOCATION '/t'":                   "changes the whole server",
		"DROP TABLESPACE t":                                   "changes the whole server",
		"PREPARE TRANSACTION 't'":                             "changes the whole server",
		"CREATE SUBSCRIPTION s":                               "--no-subscriptions",
		"copy t from program 'true'":                          "runs a shell command",
		"DO $$ BEGIN COPY t TO PROGRAM 'true'; END $$":        "runs a shell command",
		"COPY (SELECT 1) TO 'out'":                            "writes a file",
		"DO $$ BEGIN PERFORM dblink_exec('', 'a'); END $$":    "dblink connects to another database",
		"a;\nb 'c;\nd;":                                       "line 2: a quote is never closed",
		"a;\n/* b":                                            "line 2: a comment is never closed",
		"\nCOPY t FROM stdin;\n1\n":                           "line 2: the data of COPY does not end",
		"COPY t FROM stdin; a;\n\\.":                          "followed by more text",
		"a;\nBEGIN;\nb;":                                      "line 2: this transaction is never committed",
		"a\n'\xe4'":                                           "line 2: is not UTF-8",
		"a\n${schema}.t":                                      `line 2: the placeholder "${schema}" has no value`,
		"-- +goose Up\n-- +goose ENVSUB ON\na '${B}';":        `line 3: the placeholder "${B}"`,
		"-- +goose Up\na;\n-- +goose Dwon\nb;":                "line 3: unknown goose annotation",
		"PGDMP\x01":                                           "pg_restore --file",
		strings.Repeat("a;", maxStatements+1):                 "more than 1000000 statements",
	} {
		if _, err := parseFile("a.sql", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: got %v, want %s", text, err, want)
		}
	}
}

func TestRead_order(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ text, files, want string }{
		"plain":               {"a;", "b.sql 01.sql a.SQL notes.txt sub/c.sql", "01.sql a.SQL b.sql"},
		"plain, no Down file": {"a;", "1_scale_up.sql 2_scale_down.sql", "1_scale_up.sql 2_scale_down.sql"},
		"goose":               {"-- +goose Up\n", "10_a.sql 2_b.sql embed.go 2_b_test.go", "2_b.sql 10_a.sql"},
		"dbmate":              {"-- migrate:up\n", "10_a.sql 2_b.sql", "10_a.sql 2_b.sql"},
		"golang-migrate":      {"a;", "10_a.up.sql 10_a.down.sql 2_b.up.sql schema.sql", "2_b.up.sql 10_a.up.sql"},
		"Flyway": {"a;", "R__a_b.sql R__a1.sql V1_10__a.sql x/V1.2__a.sql V1__a.sql U1__a.sql .old/V1__a.sql beforeMigrate.sql V1_typo.sql",
			"beforeMigrate.sql V1__a.sql x/V1.2__a.sql V1_10__a.sql R__a_b.sql R__a1.sql"},
		"Flyway baseline":       {"a;", "V1__a.sql V2__a.sql B2__a.sql B1__a.sql V3__a.sql", "B2__a.sql V3__a.sql"},
		"Flyway subdirectories": {"a;", "2025/V2__a.sql 2024/V1__a.sql", "2024/V1__a.sql 2025/V2__a.sql"},
	} {
		files := map[string]string{}
		for file := range strings.FieldsSeq(tt.files) {
			files[file] = tt.text
		}
		var got []string
		for _, f := range must.Get(Read(writeFiles(t, files)))(t).Files {
			got = append(got, f.Name)
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestRead_directoryProblems(t *testing.T) {
	t.Parallel()
	const up = "-- +goose Up\n"
	for want, files := range map[string]map[string]string{
		"has no .sql file":                       {"README.md": ""},
		"2_b.go: is a migration that is not":     {"1_a.sql": up, "2_b.go": ""},
		"2_b.sql: has no Up part":                {"1_a.sql": up, "2_b.sql": "a;"},
		"V1.0__b.sql and V1__a.sql have the":     {"V1__a.sql": "", "V1.0__b.sql": ""},
		"is for goose, but V2__b.sql is for":     {"1_a.sql": up, "V2__b.sql": ""},
		"10_a.sql comes before 2_b.sql by name":  {"10_a.sql": "", "2_b.sql": ""},
		"1.undo.a.sql seems to undo 1.do.a.sql":  {"1.do.a.sql": "", "1.undo.a.sql": ""},
		"1_a_down.sql seems to undo 1_a_up.sql":  {"1_a_up.sql": "", "1_a_down.sql": ""},
		"1_rollback.sql seems to undo 1.sql":     {"1.sql": "", "1_rollback.sql": ""},
		`V1__a.sql: line 2: the placeholder "${`: {"V1__a.sql": "a;\nb '${user}';"},
	} {
		if _, err := Read(writeFiles(t, files)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestMaskPasswords(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"CREATE ROLE a LOGIN\n PASSWORD 'it''s';":                     "CREATE ROLE a LOGIN\n PASSWORD 'xxxxx';",
		"-- alter user a password $p$s$p$":                            "-- alter user a password $p$xxxxx$p$",
		"DO $$ EXECUTE 'CREATE USER a PASSWORD ''s'''; $$":            "DO $$ EXECUTE 'CREATE USER a PASSWORD ''xxxxx'''; $$",
		"CREATE USER MAPPING FOR a SERVER b OPTIONS (password E's');": "CREATE USER MAPPING FOR a SERVER b OPTIONS (password 'xxxxx');",
		"CREATE VIEW v AS SELECT dblink('password=s host=h', 'q')":    "CREATE VIEW v AS SELECT dblink('password=xxxxx host=h', 'q')",
		`\c postgres://a:s@h/d`:                                       `\c postgres://a:xxxxx@h/d`,

		"INSERT INTO t VALUES ('postgres://a:s@h/d')":                  "",
		"COPY t FROM stdin;\npostgres://a:s@h/d\n\\.\n":                "",
		"DO $$ EXECUTE 'CREATE USER a PASSWORD ' || p || ' LOGIN'; $$": "",
		"DO $$ RAISE 'bad password ' USING HINT = 'a'; $$":             "",
	} {
		if got := string(MaskPasswords([]byte(text))); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(must.Get(os.ReadFile("testdata/goose/2_total.sql"))(f))
	f.Add([]byte("\\c a\nCOPY t FROM stdin;\n1\n\\.\nGRANT a ON DATABASE b, c TO d; ALTER ROLE a IN DATABASE b SET c = E'\\'';"))
	f.Add([]byte("CREATE SCHEMA AUTHORIZATION a; CREATE ROLE a PASSWORD $$b$$; ALTER DATABASE a SET b; DROP ROLE IF EXISTS a, b"))
	f.Fuzz(func(t *testing.T, data []byte) {
		MaskPasswords(data)
		s, err := parseFile("a.sql", data)
		if err != nil {
			return
		}
		for _, u := range s.units {
			if !slices.IsSortedFunc(u.statements, func(a, b statement) int { return a.line - b.line }) {
				t.Errorf("lines are out of order: %+v", u.statements)
			}
		}
	})
}

func TestScript_emptyFileIsNotVerbatim(t *testing.T) {
	t.Parallel()
	if s := must.Get(parseFile("a.sql", nil))(t); s.Verbatim() || s.String() != "plain SQL, 0 statements" {
		t.Errorf("a failed export would go unnoticed: %s", s)
	}
}
