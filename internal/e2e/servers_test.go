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

	binary string // that calls run; "" is the suite's
	defect string // that it has; "" for none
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

// withoutUser takes the credentials out of the management API's address, so that those of the broker's count: tests log
// in as users of several kinds.
func withoutUser(t *testing.T, address string) string {
	t.Helper()
	u := must.Get(url.Parse(address))(t)
	u.User = nil
	return u.String()
}

// env gives the addresses to a call as a person with passwords would: not on the command line.
// An empty variable is none.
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

// nothingLeft fails when the run's virtual host or schema is still there.
func (s shared) nothingLeft(t *testing.T, runID string) {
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
	defer conn.Close(context.Background()) // this is asked again and again until it holds
	rows, err := conn.Query(t.Context(), "select nspname::text from pg_namespace where starts_with(nspname, $1)", prefix)
	must.Do(t, err)
	return must.Get(pgx.CollectRows(rows, pgx.RowTo[string]))(t)
}

func (s shared) connect(t *testing.T) *pgx.Conn {
	t.Helper()
	conn := must.Get(pgx.Connect(t.Context(), s.postgres))(t)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // a closed server is as good
	return conn
}

// ownStack is a stack whose servers a test may break: a stopped server is stopped for all who use it.
type ownStack struct {
	cmd   *exec.Cmd
	end   io.Closer // its standard input: the stack ends with it, also when this process is killed
	cache string    // folder in which it is registered, so that nobody else finds it

	targets string // folder where its Prometheus looks for runs; "" without one
}

// place is where a stack is while no test has it: nil there until a test has needed it.
type place struct {
	services string
	stack    chan *ownStack
}

// Two tests may break servers at once. More would starve each other on a small machine. Hardly a test looks at Prometheus, which takes processor time
// whether or not anybody does, so only one stack has it.
var (
	plain     = place{"rabbitmq,postgres", make(chan *ownStack, 1)}
	watched   = place{"rabbitmq,postgres,prometheus", make(chan *ownStack, 1)}
	ownStacks = []place{plain, watched}
)

// takeStack returns a stack that is the test's own until it is over. What runs of earlier tests have left on it is gone.
func takeStack(t *testing.T) *ownStack {
	t.Helper()
	select {
	case s := <-plain.stack:
		return plain.let(t, s)
	case s := <-watched.stack:
		return watched.let(t, s)
	}
}

// takeWatchedStack is takeStack for one with a Prometheus.
func takeWatchedStack(t *testing.T) *ownStack {
	t.Helper()
	return watched.let(t, <-watched.stack)
}

func (p place) let(t *testing.T, s *ownStack) *ownStack {
	t.Helper()
	t.Cleanup(func() { p.stack <- s })
	used := s != nil
	if !used {
		s = must.Get(startOwnStack(p.services))(t)
	}
	takeSlot(t, true)
	if used {
		servers := leaseFrom(t, s.env())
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
	s.targets = report.State.Addresses.TargetsDir
	return s, nil
}

// sourceFlags select the servers that this user has installed. With an empty cache directory, spillway would otherwise download them again.
func sourceFlags() []string {
	if suite.servers.Root != "" {
		return []string{"--root", suite.servers.Root}
	}
	return []string{"--source", string(suite.servers.Source)}
}

// openTempDir creates a directory that the servers can enter: those of root run as nobody. Its path is short enough for a socket, whose limit
// is 108 bytes; that of t.TempDir contains the test's name.
func openTempDir() (string, error) {
	dir, err := os.MkdirTemp("", "spw-")
	if err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, 0o755)
}

// stop ends the stack, and fails when it has left a socket.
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
