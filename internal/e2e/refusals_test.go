//go:build servers

package e2e

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

// runLine is the first line of a run, with its id.
var runLine = regexp.MustCompile(`(?m)^run (\S+): `)

// refusal is a call that must exit with 6 and a one-line error before any load.
type refusal struct {
	servers shared
	args    []string
	env     []string
	want    []string // what failed, where, and the remedy
}

// check runs the call and returns its output.
func (r refusal) check(t *testing.T) exitResult {
	t.Helper()
	end := spillway(t, call{args: append([]string{"run", "steady", "-r", "100", "-z", "1s"}, r.args...), env: append(r.servers.env(), r.env...)})
	if end.code != 6 || strings.Contains(end.stdout, "s load ") {
		t.Errorf("exit %d, want 6 before any load\n%s", end.code, end.output())
	}
	if sentences := strings.Count(strings.TrimSpace(end.stderr), "\n") + 1; sentences != 1 {
		t.Errorf("%d lines, want one sentence:\n%s", sentences, end.stderr)
	}
	for _, want := range r.want {
		if !strings.Contains(end.stderr, want) {
			t.Errorf("no %q in %q", want, end.stderr)
		}
	}
	return end
}

func TestRun_reportsUnusableServers(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	dead := porttest.Closed(t)
	with := func(change func(*shared)) shared { c := s; change(&c); return c }
	noConfigure, brokerPassword := s.brokerUser(t, "administrator", permissions{"^$", ".*", ".*"})
	noTags, _ := s.brokerUser(t, "", allPermissions)
	noCreate, databasePassword := s.role(t)
	ownUser := []string{"--set", "topology.isolation=prefix", "--set", "topology.declare=arguments", "--set", "topology.management=none"}
	for name, row := range map[string]refusal{
		"a broker that nobody runs": {
			servers: with(func(c *shared) { c.uri = "amqp://u:pass-word@" + dead + "/" }),
			want:    []string{"the broker cannot be reached", dead, "connection refused"},
		},
		"a database that nobody runs": {
			servers: with(func(c *shared) { c.postgres = "postgres://u:pass-word@" + dead + "/d" }),
			want:    []string{"PostgreSQL cannot be reached", dead, "check that it is running"},
		},
		"a management API that nobody runs": {
			servers: with(func(c *shared) { c.management = "http://" + dead }),
			want:    []string{"management API at http://" + dead, "rabbitmq_management"},
		},
		"a wrong password at the broker": {
			servers: noConfigure, env: []string{"SPILLWAY_PASSWORD=pass-word"},
			want: []string{"login", "e2e-"},
		},
		"a wrong password at the database": {
			servers: with(func(c *shared) { c.postgres = strings.Replace(noCreate.postgres, databasePassword, "pass-word", 1) }),
			want:    []string{"PostgreSQL refused the login", "e2e_", "pg_hba.conf"},
		},
		"a database that does not exist": {
			servers: s.database(t, "nowhere-to-be-found"),
			want:    []string{"the PostgreSQL database does not exist", `"nowhere-to-be-found"`, "create it"},
		},
		"no right to create a schema": {
			servers: with(func(c *shared) { c.postgres = noCreate.postgres }),
			want:    []string{"the PostgreSQL user lacks a privilege", "GRANT CREATE ON DATABASE"},
		},
		"no right to configure": {
			servers: noConfigure, args: ownUser, want: []string{"lacks a permission", "configure", "e2e-"},
		},
		"no tag to make a virtual host": {
			servers: noTags, want: []string{"management", "e2e-", "tag"},
		},
		"a cluster that is too small": {
			servers: s, args: []string{"--set", "topology.nodes=3"}, want: []string{"the broker has 1 of the 3 nodes that topology.nodes requires"},
		},
		"a freeze of a database that is not ours": {
			servers: s, args: []string{"--set", "faults=[{kind: postgres.freeze, from: 100ms, for: 100ms}]"},
			want: []string{"postgres.freeze", "not available here", "omit --postgres"},
		},
		"a stop of such a database, for workers that bypass the proxy": {
			servers: s, args: set("faults=[{kind: postgres.stop, from: 100ms, for: 100ms}]", "workers.processes=1"),
			want: []string{"cannot replace postgres.stop", "not available here", "set workers.processes to 0"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			end := row.check(t)
			for _, secret := range []string{"pass-word", brokerPassword, databasePassword} {
				if strings.Contains(end.output(), secret) {
					t.Errorf("a password is told: %s", end.output())
				}
			}
			if id := runLine.FindStringSubmatch(end.stdout); id == nil {
				t.Errorf("no run id in %q", end.stdout)
			} else {
				s.checkCleanedUp(t, id[1])
			}
		})
	}
}

// The test uses an address that spillway treats as remote, but that reaches the test's listener.
func TestRun_refusesRemoteHostWithoutConnecting(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	const foreign = "0.0.0.0"
	for name, change := range map[string]func(c *shared, at string){
		"the broker":         func(c *shared, at string) { c.uri = "amqp://u:p@" + at + "/" },
		"the management API": func(c *shared, at string) { c.management = "http://" + at },
		"the database":       func(c *shared, at string) { c.postgres = "postgres://u:p@" + at + "/d" },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			host := must.Get(net.Listen("tcp4", "127.0.0.1:0"))(t)
			defer host.Close()
			_, port, _ := net.SplitHostPort(host.Addr().String())
			row := refusal{servers: s, want: []string{`host "` + foreign + `"`, "--allow-host " + foreign}}
			change(&row.servers, net.JoinHostPort(foreign, port))
			row.check(t)
			if !isFirstConnection(t, host, net.JoinHostPort(foreign, port)) {
				t.Error("the host was asked")
			}
		})
	}
}

// isFirstConnection connects to an address, and reports whether that was the listener's first
// connection.
func isFirstConnection(t *testing.T, host net.Listener, address string) bool {
	t.Helper()
	own := must.Get(net.Dial("tcp4", address))(t)
	defer own.Close()
	first := must.Get(host.Accept())(t)
	defer first.Close()
	return first.RemoteAddr().String() == own.LocalAddr().String()
}

func TestRun_reportsUnwritableResultsDir(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	file := filepath.Join(t.TempDir(), "file")
	must.Do(t, os.WriteFile(file, []byte("mine"), 0o600))
	for name, out := range map[string]string{"a file in its place": file, "a file above it": filepath.Join(file, "out")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			refusal{servers: s, args: []string{"-o", out}, want: []string{"results directory " + out, "not a directory", "-o"}}.check(t)
			if data, err := os.ReadFile(file); string(data) != "mine" {
				t.Errorf("the file holds %q now: %v", data, err)
			}
		})
	}
}

func TestRun_failedStartLeavesNoDir(t *testing.T) {
	t.Parallel()
	dir, at := filepath.Join(t.TempDir(), "run"), porttest.Closed(t)
	end := spillway(t, call{args: []string{
		"run", "steady", "--uri", "amqp://guest@" + at + "/", "--postgres", "postgres://postgres@" + at + "/postgres", "-o", dir,
	}})
	if end.code != 6 {
		t.Errorf("exit %d, want 6: %s", end.code, end.output())
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("the folder is there: %v", err)
	}
}
