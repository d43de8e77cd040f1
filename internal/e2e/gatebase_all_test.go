//go:build all

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/testutil/must"
)

// changedSchema returns the files of a change to the schema of an inventoryRepository.
func changedSchema(t *testing.T, c call, edit func(schema string) string) map[string]string {
	t.Helper()
	schema := must.Get(os.ReadFile(filepath.Join(c.dir, "load/schema.sql")))(t)
	return map[string]string{"svc/load/schema.sql": edit(string(schema))}
}

// withoutUniqueKey makes the inbox take a duplicate for a new message.
func withoutUniqueKey(schema string) string {
	return strings.Replace(schema, "message_id   text PRIMARY KEY", "message_id text", 1)
}

// withSilentDrop discards the reservations of one order in five. Every message is still acked, and
// is in the inbox.
func withSilentDrop(schema string) string {
	return schema + `
CREATE FUNCTION discard() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER discard BEFORE INSERT ON reservations FOR EACH ROW WHEN (NEW.count = 5) EXECUTE FUNCTION discard();`
}

// No run without a fault shows this defect.
func TestGateBase_drillsFindWhatOnlyTheChangeDoes(t *testing.T) {
	t.Parallel()
	repository, c := inventoryRepository(t, "gate", "load/p.yaml", "--base", "main", "--pairs", "1", "--drills", "duplicate-delivery", "--markdown", "gate.md")
	repository.Write(t, changedSchema(t, c, withoutUniqueKey))
	end := spillway(t, c)
	markdown := string(must.Get(os.ReadFile(filepath.Join(c.dir, "gate.md")))(t))
	for _, want := range []string{"broken guarantee; drill duplicate-delivery", "(in 3 of 3 runs, and in none of the baseline)"} {
		if end.code != 4 || !strings.Contains(markdown, want) {
			t.Errorf("exit %d, want 4 and %q in\n%s\n%s", end.code, want, markdown, end.output())
		}
	}
}

func TestGateBase_failsASilentDropUntilATrailerAcceptsIt(t *testing.T) {
	t.Parallel()
	repository, c := inventoryRepository(t, "gate", "load/p.yaml", "--base", "main", "--pairs", "2", "--drills", "none", "-o", "out", "--quiet")
	repository.Commit(t, "change", changedSchema(t, c, withSilentDrop))
	end := spillway(t, c)
	if want := "% of the messages no longer write reservations; in the base all did"; end.code != 3 || !strings.Contains(end.stdout, want) {
		t.Fatalf("exit %d, want 3 and %q in\n%s", end.code, want, end.output())
	}
	trailers := regexp.MustCompile(`Spillway-Allow: .*`).FindAllString(end.stdout, -1)
	repository.Git(t, "commit", "--quiet", "--allow-empty", "--message", "accept", "--message", strings.Join(trailers, "\n"))
	c.args = append(c.args, "--json")
	var answer gate.Answer
	must.Do(t, json.Unmarshal([]byte(spillway(t, c).stdout), &answer)) // it reuses the runs, which are too few for a pass
	if !slices.ContainsFunc(answer.Checks, func(c gate.CheckAnswer) bool {
		return c.Name == "outcome table reservations" && c.Status == gate.Accepted
	}) {
		t.Errorf("with %q: %s\n%+v", trailers, answer.Headline, answer.Checks)
	}
}

func TestGateBase_failsACandidateThatDoesNotStart(t *testing.T) {
	t.Parallel()
	repository, c := inventoryRepository(t, "gate", "load/p.yaml", "--base", "main", "--json")
	repository.Write(t, map[string]string{"svc/build": "#!/bin/sh\nprintf '#!/bin/sh\\necho no tax rate\\nexit 1\\n' >start\nchmod +x start\n"})
	if end := spillway(t, c); end.code != 3 || !strings.Contains(end.stdout, "the candidate does not start: the service exited before it was ready: exit status 1: no tax rate") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}

func TestGateBase_refuses(t *testing.T) {
	t.Parallel()
	repository, c := inventoryRepository(t, "gate", "--base", "main", "--drills", "none")
	outside := t.TempDir()
	repository.Commit(t, "change", map[string]string{"svc/version": "new", "svc/load/new.yaml": gatedProfile, "svc/start": ""})
	must.Do(t, os.Symlink(filepath.Join(c.dir, "start"), filepath.Join(outside, "link")))
	for _, row := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--base", "nosuch"}, 2, `"nosuch" is not a revision`},
		{[]string{"--drills", "duplicates"}, 2, "want none, all, or some of steady-load, duplicate-delivery"},
		{set("service.build=[]"), 2, "its checkout has no ./start"},
		{set(`service.build=[sh, -c, "echo password $DB_PASSWORD; grep new version"]`), 6, "exit status 1; the end of its output"},
		{set("service.command=[" + outside + "/link]"), 2, "start of the working tree"},
		{set("service.build=[cp, build, "+outside+"/shared]", "service.command=["+outside+"/shared]"), 2, "shared for both sides"},
		{set("service.command=[" + must.Get(exampleBinary())(t) + "]"), 2, "read no file of its checkout"},
		{[]string{"load/new.yaml"}, 5, "the base has no profile, so both sides use that of the change"}, // one pair is too few
	} {
		try := c
		try.args, try.env = slices.Concat(c.args, row.args, []string{"--pairs", "1"}), slices.Concat(c.env, []string{"DB_PASSWORD=correct-horse"})
		if len(row.args) > 1 {
			try.args = append(try.args, "load/p.yaml")
		}
		end := spillway(t, try)
		if strings.HasPrefix(row.want, "read no file") && end.code == 5 { // a file system with noatime
			row.code, row.want = 5, "the base may have run other code"
		}
		if output := strings.Join(strings.Fields(end.output()), " "); end.code != row.code || !strings.Contains(output, row.want) || strings.Contains(output, "correct-horse") {
			t.Errorf("%v: exit %d, want %d and %q in\n%s", row.args, end.code, row.code, row.want, end.output())
		}
	}
}

func TestGateBase_killLeavesNoCheckout(t *testing.T) {
	t.Parallel()
	_, c := inventoryRepository(t, "gate", "load/p.yaml", "--base", "main", "--set", "service.build=[sleep, 600]")
	checkouts := filepath.Join(strings.TrimPrefix(c.env[len(c.env)-1], "TMPDIR="), "spillway-base-*")
	p := start(t, c)
	p.awaitOutput("service.build")
	if found := must.Get(filepath.Glob(checkouts))(t); len(found) != 1 {
		t.Fatalf("checkouts: %v", found)
	}
	must.Do(t, p.cmd.Process.Kill())
	eventually(t, "no checkout", func() bool { return len(must.Get(filepath.Glob(checkouts))(t)) == 0 })
}

func TestBuild_failureStopsEveryCommand(t *testing.T) {
	t.Parallel()
	_, c := inventoryRepository(t)
	for _, command := range [][]string{{"run"}, {"drill"}, {"search"}, {"sweep", "--vary", "service.count=1,2"}} {
		c.args = slices.Concat(command, []string{"load/p.yaml"}, set(`service.build=[sh, -c, "echo syntax error; exit 1"]`))
		if end := spillway(t, c); end.code != 6 || !strings.Contains(end.stderr, "service.build: sh failed") || !strings.Contains(end.stderr, "syntax error") {
			t.Errorf("%s: exit %d\n%s", command[0], end.code, end.output())
		}
	}
}

func TestGateBase_failsForAChangedValueUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	repository, c := inventoryRepository(t, "gate", "load/p.yaml", "--base", "main", "--pairs", "4", "--drills", "none", "-o", "out", "--markdown", "out/gate.md")
	read := func(name string) string { return string(must.Get(os.ReadFile(filepath.Join(c.dir, name)))(t)) }
	const column = "ALTER TABLE reservations ADD unit text"
	schema := read("load/schema.sql")
	repository.Git(t, "switch", "--quiet", "main")
	repository.Commit(t, "store the unit", map[string]string{"svc/load/schema.sql": schema + column + " DEFAULT 'pieces';"})
	repository.Git(t, "switch", "--quiet", "--force-create", "change")
	repository.Commit(t, "forget it", map[string]string{"svc/load/schema.sql": schema + column + ";"})
	for _, isResumed := range []bool{false, true} {
		end := spillway(t, c)
		if end.code != 3 || !strings.Contains(read("out/gate.md"), "changed values; reservations.unit is no longer set") || strings.Contains(end.stdout, "pieces") == isResumed {
			t.Fatalf("resumed: %v; exit %d\n%s", isResumed, end.code, end.output())
		}
		if files := read("out/gate.md") + read("out/answer.json") + read("out/b/03/values.json"); strings.Contains(files, "pieces") {
			t.Errorf("a file has a row:\n%s", files)
		}
	}
	repository.Git(t, "commit", "--allow-empty", "--message", "accept it\nSpillway-Allow: value reservations.unit; nobody reads it\nCloses #12")
	end := spillway(t, c) // noise may leave its times undecided
	var answer gate.Answer
	must.Do(t, json.Unmarshal([]byte(read("out/answer.json")), &answer))
	if !slices.ContainsFunc(answer.Checks, func(c gate.CheckAnswer) bool { return c.Name == "value reservations.unit" && c.Status == gate.Accepted }) {
		t.Errorf("the trailer has not accepted it:\n%s", end.output())
	}
	if answer.Status != gate.Invalid && !strings.Contains(read("out/backlog-b/01/profile.yaml"), " rate: 0\n") {
		t.Errorf("the candidate drained no backlog:\n%s", end.output())
	}
}
