//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

// inventoryRepository returns a repository with the inventory example in the directory svc, and a
// call that runs there. Its build writes a script that prints the file version.
func inventoryRepository(t *testing.T, args ...string) (gittest.Repository, call) {
	t.Helper()
	files := map[string]string{
		".gitignore": "start\n", "svc/version": "old",
		"svc/build": "#!/bin/sh\nprintf '#!/bin/sh\\necho built from %s\\nexec %s\\n' \"$(cat version)\" " + must.Get(exampleBinary())(t) + " >start\nchmod +x start\n",
	}
	for _, name := range []string{"order.json", "definitions.json", "schema.sql"} {
		files["svc/load/"+name] = string(must.Get(os.ReadFile(filepath.Join(suite.repository, exampleDir, name)))(t))
	}
	files["svc/load/p.yaml"] = gatedProfile
	repository := gittest.New(t, t.TempDir(), files)
	repository.Git(t, "switch", "--quiet", "--create", "change")
	c := sharedServers(t).call(args...)
	c.dir, c.env = filepath.Join(string(repository), "svc"), append(c.env, "TMPDIR="+t.TempDir()) // with a lock of its own
	return repository, c
}

const gatedProfile = `name: gated
load: {rate: 120, duration: 1s}
message: {exchange: orders, routing_key: order.created, body: order.json, properties: {content_type: application/json, type: order.created}}
service:
  build: [./build]
  command: [./start]
  env: {AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}"}
  queue: inventory.orders
  done: ` + exampleQueries + `
setup: {definitions: definitions.json, sql: [schema.sql]}
expect: {busy_machine: true}
`

// The command is an absolute path, which the base must not follow into the working tree.
func TestGateBase_sidesShareOnlyTheLoad(t *testing.T) {
	t.Parallel()
	repository, c := inventoryRepository(t, "gate", "load/p.yaml", "--base", "main", "--pairs", "1", "--drills", "none", "-o", "out", "--verbose")
	c.args = append(c.args, set("service.command=["+c.dir+"/start]")...)
	schema := string(must.Get(os.ReadFile(filepath.Join(c.dir, "load/schema.sql")))(t))
	repository.Write(t, map[string]string{
		"svc/version": "new", "svc/load/schema.sql": schema + "CREATE TABLE added ();", "svc/load/order.json": "{}",
		"svc/load/p.yaml": strings.Replace(gatedProfile, "rate: 120", "rate: 2", 1),
	})
	end := spillway(t, c)
	for _, want := range []string{"edits of load, order.json apply only once merged", "uncommitted changes"} {
		if end.code != 5 || !strings.Contains(end.stdout, want) { // one pair decides nothing
			t.Fatalf("exit %d, want 5 and %q in\n%s", end.code, want, end.output())
		}
	}
	if !strings.Contains(end.stderr, "wall time of ") {
		t.Errorf("--verbose lacks the account of wall time:\n%s", end.stderr)
	}
	for side, version := range map[string]string{"a": "old", "b": "new"} {
		read := func(name string) string {
			found := must.Get(filepath.Glob(filepath.Join(c.dir, "out", side, "01", name)))(t)
			return string(must.Get(os.ReadFile(strings.Join(found, " ")))(t))
		}
		if !strings.Contains(read("service-1.log"), "built from "+version) || strings.Contains(read("private/schema-*.sql"), "TABLE added") != (side == "b") ||
			!strings.Contains(read("profile.yaml"), " rate: 120\n") || read("order.json") == "{}" {
			t.Errorf("side %s ran\n%s\n%s", side, read("service-1.log"), read("profile.yaml"))
		}
		if !strings.Contains(read("result.json"), `"idle_calls_per_second": 0`) {
			t.Errorf("side %s was not watched for timers:\n%s", side, read("result.json"))
		}
	}
	repository.Write(t, map[string]string{"svc/version": "newer"})
	if end := spillway(t, c); end.code != 2 || !strings.Contains(end.stderr, "holds runs of other code") {
		t.Errorf("resumed with other code: exit %d\n%s", end.code, end.output())
	}
}
