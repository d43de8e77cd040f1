//go:build servers

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// badProfile has one mistake of each kind; the table below says where.
const badProfile = `name: bad
load:
  rate: 0
  duration: tomorrow
  size: 10
  sise: 5
workers:
  prefetch: 0
  ack_batch: many
topology:
  tiers: [5s, 0s]
faults:
  - kind: workers.fail
    from: 1s
    for: 0s
    fail: {transient: 2}
thresholds:
  - messages.lots==0
`

// All problems are reported at once, no server is started and no file is written.
func TestRun_rejectsInvalidProfile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "bad.yaml")
	must.Do(t, os.WriteFile(file, []byte(badProfile), 0o600))
	end := spillway(t, call{args: []string{"run", file, "-o", filepath.Join(dir, "out")}, env: []string{"XDG_CACHE_HOME=" + dir}})
	if end.code != 2 || end.stdout != "" {
		t.Errorf("exit %d with %q, want 2 and nothing begun", end.code, end.stdout)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("%v %v: something was made", left, err)
	}
	for _, want := range []string{
		":3:9: load.rate: is required, above 0",
		`:4:13: load.duration: "tomorrow"`,
		":5:9: load.size: 10 is out of range",
		`:6:3: load.sise: unknown key; did you mean "size"?`,
		":8:13: workers.prefetch: 0 is out of range",
		`:9:14: workers.ack_batch: "many"`,
		":11:15: topology.tiers.1: 0s is out of range",
		":15:10: faults.0.for: 0s is out of range",
		":16:23: faults.0.fail.transient: 2 is out of range",
		`:18:5: thresholds.0: "messages.lots" is not a path`,
	} {
		if !strings.Contains(end.stderr, "bad.yaml"+want) {
			t.Errorf("no %q in\n%s", want, end.stderr)
		}
	}
	if !strings.HasPrefix(end.stderr, "spillway: 10 problems in the profile:\n") {
		t.Errorf("not 10 problems:\n%s", end.stderr)
	}
}

func TestRun_rejectsInvalidFlags(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		args []string
		want string
	}{
		"an address of another kind":          {[]string{"--uri", "http://u:pass-word@127.0.0.1/"}, "--uri: broker address 1: not an AMQP URI"},
		"an address that cannot be read":      {[]string{"--postgres", "pass-word"}, "--postgres: invalid PostgreSQL address"},
		"a management address of no kind":     {[]string{"--uri", "amqp://127.0.0.1/", "--management", "x"}, "--management: management address 1: not an http"},
		"a certificate that is not there":     {[]string{"--uri", "amqps://127.0.0.1/", "--tls-ca", "/none.pem"}, "/none.pem: no such file"},
		"a password file that is not there":   {[]string{"--password-file", "/none"}, "--password-file: open /none: no such file"},
		"a source that does not exist":        {[]string{"--source", "moon"}, `--source "moon": want root, host or compose`},
		"a time that cannot be":               {[]string{"--max-time", "-5s"}, "--max-time -5s: want 0 or more"},
		"a live page at a port alone":         {[]string{"--ui=8080"}, "want host:port"},
		"a live page at a port with a name":   {[]string{"--ui=127.0.0.1:http"}, "want host:port"},
		"a profile that does not exist":       {[]string{"--", "stedy"}, `unexpected argument "stedy"`},
		"a shortcut with a value of no sense": {[]string{"--rate", "many"}, `--rate many: load.rate: "many" is not a rate such as 100/s, 600/min, 5k/h or 1M/day`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			end := spillway(t, call{args: append([]string{"run", "steady"}, row.args...), dir: dir, env: []string{"XDG_CACHE_HOME=" + dir}})
			if end.code != 2 || !strings.Contains(end.stderr, row.want) || strings.Contains(end.output(), "pass-word") {
				t.Errorf("exit %d with %q, want 2 with %q", end.code, end.output(), row.want)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) != 0 || strings.Contains(end.output(), "ready after") {
				t.Errorf("%v %v: something was started\n%s", left, err, end.output())
			}
		})
	}
}
