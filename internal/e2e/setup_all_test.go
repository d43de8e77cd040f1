//go:build all

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// The Down part would drop the inbox. The directory lies outside that of the profile, so its kept
// copy has another name.
func TestSetup_migrationDirectoryTwiceIntoOneOutput(t *testing.T) {
	t.Parallel()
	args, dir := shortExample(t)
	migrations, out := t.TempDir(), t.TempDir()
	schema := string(must.Get(os.ReadFile(filepath.Join(dir, "schema.sql")))(t))
	must.Do(t, errors.Join(
		os.WriteFile(filepath.Join(migrations, "2_schema.sql"), []byte("-- +goose Up\n"+schema+"\n-- +goose Down\nDROP TABLE processed_messages;"), 0o600),
		os.WriteFile(filepath.Join(migrations, "10_owner.sql"), []byte("-- +goose Up\nALTER TABLE stock OWNER TO no_such_role;"), 0o600),
	))
	args = slices.Concat(args, busy, []string{"-o", out}, set("setup.sql=["+must.Get(filepath.Rel(dir, migrations))(t)+"]", "setup.command=[sh, -c, 'echo prefetch $PREFETCH']"))
	for range 2 {
		r := readRun(t, spillway(t, sharedServers(t).call(args...)), out, 0)
		if r.Messages.Applied != 150 || !strings.Contains(r.output(), "skipped statements for roles that do not exist (1, first at 10_owner.sql: line 2)") {
			t.Errorf("%d applied\n%s", r.Messages.Applied, r.output())
		}
	}
	if log := string(must.Get(os.ReadFile(filepath.Join(out, "service-setup.log")))(t)); log != "prefetch 16\n" {
		t.Errorf("setup.command wrote %q", log)
	}
	if end := spillway(t, call{args: []string{"profile", "validate", filepath.Join(out, "profile.yaml")}}); end.code != 0 || !strings.Contains(end.stdout, "goose, ") {
		t.Errorf("the kept profile: exit %d\n%s", end.code, end.output())
	}
}

// Each message needs a row of its own, as in docs/reference/service.md.
func TestSetup_seedsRowForEachMessage(t *testing.T) {
	t.Parallel()
	args, dir := shortExample(t,
		change{"order.json", "{{order}}", "{{seq}}"},
		change{"schema.sql", "CREATE TABLE stock", "CREATE TABLE orders (id text PRIMARY KEY, status text);\nCREATE TABLE stock"},
		change{"schema.sql", "order_id   text NOT NULL", "order_id text NOT NULL REFERENCES orders"})
	seed := withSeed(t, dir, "INSERT INTO orders (id, status)\nSELECT 'order-' || n, 'open' FROM generate_series(0, 149) AS n;")
	r := runProfile(t, sharedServers(t).call(slices.Concat(args, seed)...), 0)
	if kept, _ := filepath.Glob(filepath.Join(r.dir, "private", "seed-*.sql")); len(kept) != 1 || r.Messages.Applied != 150 {
		t.Errorf("%d of 150 messages applied; the kept seeds: %q", r.Messages.Applied, kept)
	}
}

// oldExport makes the example's definitions those of a whole RabbitMQ 3 broker. The policy of the
// work queue has a pattern that Go cannot compile, and one of a higher priority matches every name
// but applies to classic queues only.
var oldExport = []change{
	{"definitions.json", `^inventory\\.orders$`, `^inventory\\.orders(?!\\.)`},
	{"definitions.json", `"policies": [`, `"users": [{"name": "app", "password": "hunter2"}], "policies": [
		{"vhost": "/", "name": "classic", "pattern": ".*", "apply-to": "classic_queues", "priority": 5, "definition": {"max-length": 100000}},
		{"vhost": "/", "name": "ha", "pattern": ".*", "apply-to": "all", "priority": 9, "definition": {"ha-mode": "all", "message-ttl": 1}},`},
	{"definitions.json", `"exchanges": [`, `"exchanges": [{"vhost": "/", "name": "later", "type": "x-delayed-message", "durable": true, "auto_delete": false, "arguments": {}},`},
}

func TestDefinitions_brokerDecidesPolicies(t *testing.T) {
	t.Parallel()
	args, _ := shortExample(t, append([]change{badOrders}, oldExport...)...)
	args = append(args, set("expect.parked=any", "thresholds=[messages.parked<150]")...)
	r := runProfile(t, sharedServers(t).call(args...), 0)
	if m := r.Messages; m.Parked == 0 || m.Applied+m.Parked != 150 {
		t.Errorf("account %+v, want 150 applied or parked", m)
	}
	if text := r.finding(t, "definitions-omitted"); !strings.Contains(text, `exchange "later"`) || !strings.Contains(text, `ha-mode of policy "ha"`) {
		t.Errorf("the warning is %s", text)
	}
	if kept := string(must.Get(os.ReadFile(filepath.Join(r.dir, "definitions.json")))(t)); strings.Contains(kept, "hunter2") {
		t.Errorf("kept %s", kept)
	}
	again := runProfile(t, sharedServers(t).call("run", filepath.Join(r.dir, "profile.yaml")), 0)
	sameContent := func(a, b result.Replay) bool { return a.SHA256 == b.SHA256 } // the copy of the SQL has another name
	if !slices.EqualFunc(again.Run.Replays, r.Run.Replays, sameContent) {
		t.Errorf("the kept profile ran with %v, want %v", again.Run.Replays, r.Run.Replays)
	}
}
