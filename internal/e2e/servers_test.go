//go:build servers

package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"spillway/internal/broker/rabbit"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// shared are the servers that all tests without faults use.
type shared struct {
	uri, management, postgres string

	binary string // to run; "" is the suite's
	defect string // to enable; "" for none
}

func sharedServers(t *testing.T) shared {
	t.Helper()
	s := shared{
		uri: os.Getenv("SPILLWAY_TEST_URI"), management: os.Getenv("SPILLWAY_TEST_MANAGEMENT"), postgres: os.Getenv("SPILLWAY_TEST_POSTGRES"),
	}
	if s.uri == "" || s.management == "" || s.postgres == "" {
		t.Fatal("SPILLWAY_TEST_URI, SPILLWAY_TEST_MANAGEMENT and SPILLWAY_TEST_POSTGRES name no servers: run make test")
	}
	s.management = withoutUser(t, s.management)
	return s
}

// withoutUser strips the credentials from the management API's URL, so that the broker URI's apply:
// tests log in as different users.
func withoutUser(t *testing.T, address string) string {
	t.Helper()
	u := must.Get(url.Parse(address))(t)
	u.User = nil
	return u.String()
}

// env passes the addresses in the environment, which keeps passwords off the command line. An empty
// variable counts as unset.
func (s shared) env() []string {
	return []string{"SPILLWAY_URI=" + s.uri, "SPILLWAY_MANAGEMENT=" + s.management, "SPILLWAY_POSTGRES=" + s.postgres}
}

// call returns a call against these servers, with the chosen defect.
func (s shared) call(args ...string) call {
	return call{binary: s.binary, args: args, env: append(s.env(), "DEFECT="+s.defect)}
}

// api returns a client of the management API.
func (s shared) api(t *testing.T) *rabbit.Management {
	t.Helper()
	broker := must.Get(url.Parse(s.uri))(t)
	config := rabbit.ManagementConfig{URL: s.management, Username: broker.User.Username()}
	config.Password, _ = broker.User.Password()
	m := must.Get(rabbit.NewManagement(config))(t)
	t.Cleanup(m.Close)
	return m
}

// checkCleanedUp fails when the run's virtual host or schema is still there.
func (s shared) checkCleanedUp(t *testing.T, runID string) {
	t.Helper()
	vhosts, err := s.api(t).ListVhosts(t.Context(), rabbit.VhostPrefix+runID)
	if err != nil || len(vhosts) > 0 {
		t.Errorf("virtual hosts are left: %v %v", vhosts, err)
	}
	if schemas := s.schemas(t, "spillway_"+runID); len(schemas) > 0 {
		t.Errorf("schemas are left: %v", schemas)
	}
}

func (s shared) schemas(t *testing.T, prefix string) []string {
	t.Helper()
	conn := s.connect(t)
	defer conn.Close(context.Background()) // callers poll this
	rows, err := conn.Query(t.Context(), "select nspname::text from pg_namespace where starts_with(nspname, $1)", prefix)
	must.Do(t, err)
	return must.Get(pgx.CollectRows(rows, pgx.RowTo[string]))(t)
}

func (s shared) connect(t *testing.T) *pgx.Conn {
	t.Helper()
	conn := must.Get(pgx.Connect(t.Context(), s.postgres))(t)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the server may be down
	return conn
}

// ownStack is a stack that one test uses exclusively, so that it can stop or kill the servers.
type ownStack struct {
	cmd   *exec.Cmd
	end   io.Closer // its stdin; the stack stops on EOF, even if this process is killed
	cache string    // private cache directory in which it is registered
}

// stackPool holds one idle stack, which is nil until a test first needs it.
type stackPool struct {
	services string
	stack    chan *ownStack
}

// Two tests may inject server faults at once; more would starve each other on a small machine. Only
// one stack has Prometheus, which uses CPU time even when idle and which few tests query.
var (
	plainPool      = stackPool{"rabbitmq,postgres", make(chan *ownStack, 1)}
	prometheusPool = stackPool{"rabbitmq,postgres,prometheus", make(chan *ownStack, 1)}
	ownStacks      = []stackPool{plainPool, prometheusPool}
)

// takeStack leases a stack until the test ends, after removing the leftovers of earlier tests.
func takeStack(t *testing.T) *ownStack {
	t.Helper()
	select {
	case s := <-plainPool.stack:
		return plainPool.lease(t, s)
	case s := <-prometheusPool.stack:
		return prometheusPool.lease(t, s)
	}
}

// takePrometheusStack is takeStack for one with a Prometheus.
func takePrometheusStack(t *testing.T) *ownStack {
	t.Helper()
	return prometheusPool.lease(t, <-prometheusPool.stack)
}

func (p stackPool) lease(t *testing.T, s *ownStack) *ownStack {
	t.Helper()
	t.Cleanup(func() { p.stack <- s })
	used := s != nil
	if !used {
		s = must.Get(startOwnStack(p.services))(t)
	}
	takeSlot(t, true)
	if used {
		servers := stackServers(t, s.env())
		for _, vhost := range servers.vhosts(t) {
			servers.discard(t, strings.TrimPrefix(vhost, rabbit.VhostPrefix))
		}
	}
	return s
}

// env is the environment in which spillway finds the stack.
func (o *ownStack) env() []string { return []string{"XDG_CACHE_HOME=" + o.cache} }

func startOwnStack(services string) (*ownStack, error) {
	cache, err := openTempDir()
	if err != nil {
		return nil, err
	}
	s := &ownStack{cache: cache, cmd: exec.Command(suite.binary, append([]string{"stack", "up", "--supervisor", "--lifeline", "--services", services}, sourceFlags()...)...)}
	s.cmd.Env, s.cmd.Stderr = append(cleanEnvironment(), s.env()...), os.Stderr
	if s.end, err = s.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	output, err := s.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	var report stack.SupervisorReport
	line, err := bufio.NewReader(output).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &report)
	}
	if err != nil || report.State == nil {
		return nil, errors.Join(fmt.Errorf("no stack (run make test): %w %s", err, line), s.stop())
	}
	return s, nil
}

// sourceFlags select the servers that this user has installed. With an empty cache directory,
// spillway would otherwise download them again.
func sourceFlags() []string {
	if suite.servers.Root != "" {
		return []string{"--root", suite.servers.Root}
	}
	return []string{"--source", string(suite.servers.Source)}
}

// openTempDir creates a directory that the servers can enter: those of root run as nobody. Its path
// is short enough for a socket, whose limit is 108 bytes; that of t.TempDir contains the test's
// name.
func openTempDir() (string, error) {
	dir, err := os.MkdirTemp("", "spw-")
	if err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, 0o755)
}

// stop stops the stack, and returns an error if it leaves a socket behind.
func (o *ownStack) stop() error {
	err := errors.Join(o.end.Close(), o.cmd.Wait())
	left, globErr := filepath.Glob(filepath.Join(o.cache, "spillway", "*.sock"))
	if len(left) > 0 {
		err = errors.Join(err, fmt.Errorf("sockets are left: %v", left))
	}
	return errors.Join(err, globErr, os.RemoveAll(o.cache))
}

// stopOwnStacks is called when all tests are over.
func stopOwnStacks() (err error) {
	for _, p := range ownStacks {
		if s := <-p.stack; s != nil {
			err = errors.Join(err, s.stop())
		}
	}
	return err
}
