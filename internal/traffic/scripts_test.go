package traffic

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// serviceFiles writes the files of a service profile, with more of them, and returns their directory.
func serviceFiles(t *testing.T, more map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for _, files := range []map[string]string{{"body.json": "{}", "definitions.json": `{"queues": [{"name": "work"}]}`}, more} {
		for name, text := range files {
			path := filepath.Join(dir, name)
			must.Do(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)))
		}
	}
	return dir
}

func readService(all Files, dir, sql string) (*profile.Profile, error) {
	text := "name: a\nload: {rate: 1, duration: 1s}\nmessage: {routing_key: work, body: body.json}\nservice: {command: [a], queue: work}\n" +
		"setup: {definitions: definitions.json, sql: [" + sql + "]}\n"
	return profile.Parse(profile.Source{Data: []byte(text)}, nil, all.Reader(dir))
}

// allText returns the contents of all files below a directory.
func allText(t *testing.T, dir string) (text string) {
	t.Helper()
	must.Do(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			text += string(must.Get(os.ReadFile(path))(t))
		}
		return err
	}))
	return text
}

func TestKeep_scripts(t *testing.T) {
	t.Parallel()
	const role = "CREATE ROLE app PASSWORD 'hunter2';"
	home := serviceFiles(t, map[string]string{"roles.sql": role, "db/V1__a.sql": role, "db/more/V2__b.sql": "b;", "db/.env": "hunter2"})
	for name, want := range map[string]string{
		"roles.sql": "private/roles-*.sql", filepath.Join(home, "roles.sql"): "private/roles-*.sql",
		"db": "private/migrations-*", filepath.Join(home, "db"): "private/migrations-*", ".": "private/migrations-*",
	} {
		all, dir := Files{}, t.TempDir()
		p := must.Get(readService(all, home, name))(t)
		for range 2 { // the second finds the first's copy
			kept := must.Get(all.Keep(dir, p))(t).Setup.SQL[0]
			if matched, _ := filepath.Match(want, kept); !matched {
				t.Errorf("%s is kept as %s, want %s", name, kept, want)
			}
			again := Files{}
			must.Get(readService(again, dir, kept))(t)
			if again[kept].SHA256 != all[name].SHA256 || again.Script(kept).String() != all.Script(name).String() {
				t.Errorf("%s: the copy is %s, %s; want %s, %s", name, again[kept].SHA256, again.Script(kept), all[name].SHA256, all.Script(name))
			}
		}
		if text := allText(t, dir); strings.Contains(text, "hunter2") || !strings.Contains(text, "CREATE ROLE app") {
			t.Errorf("%s: kept %s", name, text)
		}
	}
}

func TestReadScript_checksum(t *testing.T) {
	t.Parallel()
	const role = "CREATE ROLE app PASSWORD 'hunter2';"
	sum := func(path string, files map[string]string) string {
		return must.Get(readScript(filepath.Join(serviceFiles(t, files), path)))(t).SHA256
	}
	if sum("a.sql", map[string]string{"a.sql": role}) != checksum([]byte(role)) {
		t.Error("the checksum of a file is not that of its bytes, as stored results have it")
	}
	seen := map[string]bool{}
	for _, files := range []map[string]string{{"1.sql": "a"}, {"1.sql": "b"}, {"2.sql": "a"}, {"1.sql": "a", "2.sql": "a"}} {
		seen[sum(".", files)] = true
	}
	if len(seen) != 4 {
		t.Errorf("4 different directories have %d checksums", len(seen))
	}
	script := must.Get(readScript(filepath.Join(serviceFiles(t, map[string]string{"a.sql": role}), "a.sql")))(t).script
	if sum("a.sql", map[string]string{"a.sql": "a;" + string(keptScript(script)[""])}) == checksum([]byte(role)) {
		t.Error("an edited copy counts as the original")
	}
}

func TestReader_prefersOriginalToMaskedCopy(t *testing.T) {
	t.Parallel()
	home, baseline := serviceFiles(t, map[string]string{"a.sql": "CREATE ROLE app PASSWORD 'hunter2';"}), t.TempDir()
	first, both := Files{}, Files{}
	kept := must.Get(first.Keep(baseline, must.Get(readService(first, home, "a.sql"))(t)))(t).Setup.SQL[0]
	must.Get(readService(both, baseline, kept))(t)
	must.Get(readService(both, home, "a.sql"))(t)
	if got := string(both.Script(kept).Files[0].Data); !strings.Contains(got, "hunter2") {
		t.Errorf("runs would use %s", got)
	}
}

// A gate reads the profile of its baseline and the changed one.
func TestReader_directoryWithNewMigration(t *testing.T) {
	t.Parallel()
	home, baseline := serviceFiles(t, map[string]string{"db/V1__a.sql": "a;"}), t.TempDir()
	first, both := Files{}, Files{}
	kept := must.Get(first.Keep(baseline, must.Get(readService(first, home, "db"))(t)))(t).Setup.SQL[0]
	must.Do(t, os.WriteFile(filepath.Join(home, "db", "V2__b.sql"), []byte("b;"), 0o600))
	must.Get(readService(both, baseline, kept))(t)
	must.Get(readService(both, home, "db"))(t)
	if before, after := len(both.Script(kept).Files), len(both.Script("db").Files); before != 1 || after != 2 {
		t.Errorf("the baseline has %d migrations and the change %d, want 1 and 2", before, after)
	}
}

func TestReader_scriptProblems(t *testing.T) {
	t.Parallel()
	home := serviceFiles(t, map[string]string{"a.sql": "\\c a\nCREATE TABLE t ()", "b.sql": "\\c b\nCREATE TABLE t ()", "db/1.sql": "\\! a\n\n\\! b"})
	_, err := readService(Files{}, home, "a.sql, b.sql, db")
	for _, want := range []string{`b.sql: connects to "b", and an earlier file to "a"`, "db: 1.sql: line 1: psql's", "db: 1.sql: line 3: psql's"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestKeep_putsCapturesAndSeedsApart(t *testing.T) {
	t.Parallel()
	files := map[string]string{"captured.jsonl": "{}", "rows.sql": "SELECT 1;"}
	p, all, _ := checkExample(t, files, map[string]string{"message.body": "captured.jsonl", "setup.seed": "[rows.sql]"})
	dir := t.TempDir()
	for range 2 {
		kept := must.Get(all.Keep(dir, p))(t)
		if got := []string{kept.Message.Body, kept.Setup.Seed[0], kept.Setup.SQL[0]}; !slices.Equal(got, []string{"private/captured-44136fa3.jsonl", "private/rows-17db4fd3.sql", "private/schema-487eae32.sql"}) {
			t.Errorf("the copies are %q", got)
		}
	}

	earlier := serviceFiles(t, files) // as an earlier release has left it
	if kept := must.Get(all.Keep(earlier, p))(t); kept.Message.Body != "captured.jsonl" || kept.Setup.Seed[0] != "rows.sql" {
		t.Errorf("existing copies became %s and %s, so the directory cannot be resumed", kept.Message.Body, kept.Setup.Seed[0])
	}
}

func TestKeep_putsSQLWithRowsOrPasswordsApart(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]string{
		"CREATE TABLE t (email text);":                       ".",
		"insert\ninto t VALUES ('ann@example.com');":         "private",
		"COPY t (email) FROM stdin;\nann@example.com\n\\.\n": "private",
		"CREATE ROLE app PASSWORD 'weak';":                   "private",
	} {
		p, all, _ := checkExample(t, map[string]string{"more.sql": sql}, map[string]string{"setup.sql": "[more.sql]"})
		if kept := must.Get(all.Keep(t.TempDir(), p))(t); filepath.Dir(kept.Setup.SQL[0]) != want {
			t.Errorf("the copy of %q is %s", sql, kept.Setup.SQL[0])
		}
	}
}
