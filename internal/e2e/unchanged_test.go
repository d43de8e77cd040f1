//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

var fixedBinary = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(suite.scratch, "fixed")
	return binary, build(suite.repository, "./internal/e2e/testdata/fixed", binary)
})

const fixedProfile = `name: fixed
load: {rate: 50, duration: 3s}
message: {exchange: amq.fanout, body: body, typed_headers: {priority: 20}}
service:
  dir: app
  files: {port.conf: port.tmpl}
  queue: auto
  done: {command: [grep, -ohP, 'stored \K\S+', "{{log}}"]}
`

// fixedService returns a run of testdata/fixed, whose directory has a configuration file of the user's.
func fixedService(t *testing.T, settings ...string) call {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(dir, "app"), 0o755))
	for name, text := range map[string]string{"spillway.yaml": fixedProfile, "body": "{}", "port.tmpl": "{{amqp_port}}\n", "app/port.conf": "the user's"} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	t.Cleanup(func() {
		left, text := must.Get(os.ReadDir(filepath.Join(dir, "app")))(t), must.Get(os.ReadFile(filepath.Join(dir, "app", "port.conf")))(t)
		if len(left) != 1 || string(text) != "the user's" {
			t.Errorf("the service's directory has %v, and port.conf %q; want only the user's file", left, text)
		}
	})
	return call{args: slices.Concat([]string{"run", "spillway.yaml"}, set("service.command=["+must.Get(fixedBinary())(t)+"]"), set(settings...)), dir: dir}
}

// In a rolling restart the service is down for 2 s, so its queue is too. The set-up fails on a server that
// has the role of the drill before.
func TestOwnServers_belongToService(t *testing.T) {
	t.Parallel()
	c := fixedService(t, "setup.sql=[role.sql]", "drain.timeout=15s")
	must.Do(t, os.WriteFile(filepath.Join(c.dir, "role.sql"), []byte("do $$ begin create role app; commit; end $$;"), 0o600))
	env, flags := withoutStack(t)
	c.env, c.args = env, slices.Concat([]string{"drill"}, c.args[1:], flags, []string{"--only", "steady-load,rolling-restart", "-o", "out"})
	p := start(t, c)
	<-p.done // each of its steps has a timeout
	if end := p.wait(); end.code != 4 || !regexp.MustCompile(`Fix +consume from a durable queue`).MatchString(end.stdout) {
		t.Fatalf("exit %d, want 4 and the remedy\n%s", end.code, end.output())
	}
	m := must.Get(upgrade.ReadResult(filepath.Join(c.dir, "out", "rolling-restart")))(t).Messages
	if m.Applied == 0 || m.Lost == 0 || m.Applied+m.Lost != m.Offered {
		t.Errorf("account %+v, want each message applied or lost with the queue", m)
	}
}

func TestSharedBroker_refusesDefaultVirtualHost(t *testing.T) {
	t.Parallel()
	c := fixedService(t, "service.env.LOGIN={{amqp_user}}:{{amqp_password}}")
	c.env = sharedServers(t).env()
	if end := spillway(t, c); end.code != 6 || !strings.Contains(end.stderr, `the service opened virtual host "/" and was refused`) {
		t.Errorf("exit %d, want 6 and the reason\n%s", end.code, end.output())
	}
}
