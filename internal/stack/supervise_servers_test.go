//go:build linux && servers

package stack

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

// shell runs the binary as a user would, with its own cache directory and the real root.
type shell struct {
	program string // the binary
	t       *testing.T
	cache   string
	root    string     // contains all servers
	path    string     // overrides PATH if set
	files   []*os.File // inherited by commands, from descriptor 3 on
}

func newShell(t *testing.T) *shell {
	t.Helper()
	return &shell{t: t, program: executable(t), cache: openTempDir(t), root: installed(t, DefaultServices()...).Root}
}

// executable returns the spillway binary under test. It is built unless SPILLWAY_TEST_EXECUTABLE names it.
func executable(t *testing.T) string {
	t.Helper()
	if built := os.Getenv("SPILLWAY_TEST_EXECUTABLE"); built != "" {
		return built
	}
	binary := filepath.Join(t.TempDir(), "spillway")
	if output, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "spillway/cmd/spillway").CombinedOutput(); err != nil {
		t.Fatalf("build spillway: %v\n%s", err, output)
	}
	return binary
}

func (s *shell) command(args ...string) *exec.Cmd {
	cmd := exec.Command(s.program, append([]string{"stack"}, args...)...)
	cmd.Env = append(cleanEnvironment(), "XDG_CACHE_HOME="+s.cache, "SPILLWAY_STACK_ROOT="+s.root)
	cmd.ExtraFiles = s.files
	if s.path != "" {
		cmd.Env = append(cmd.Env, "PATH="+s.path)
	}
	return cmd
}

// cleanEnvironment returns the environment without spillway's variables, since every flag is also a
// variable.
func cleanEnvironment() []string {
	return slices.DeleteFunc(os.Environ(), func(line string) bool { return strings.HasPrefix(line, "SPILLWAY_") })
}

// run returns standard output and the exit code.
func (s *shell) run(args ...string) (string, int) {
	s.t.Helper()
	cmd := s.command(args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		s.t.Fatal(err)
	}
	if cmd.ProcessState.ExitCode() != 0 {
		s.t.Logf("spillway stack %v: %s", args, stderr.String())
	}
	return stdout.String(), cmd.ProcessState.ExitCode()
}

// hold starts "stack up" in the foreground and returns when it has printed its state.
func (s *shell) hold(stdin io.Reader, args ...string) (*exec.Cmd, State) {
	s.t.Helper()
	cmd := s.command(append([]string{"up", "--json"}, args...)...)
	var stderr child.Tail
	cmd.Stdin, cmd.Stderr = stdin, &stderr
	output := must.Get(cmd.StdoutPipe())(s.t)
	must.Do(s.t, cmd.Start())
	s.t.Cleanup(func() { _ = cmd.Process.Kill() })
	var state State
	if err := json.NewDecoder(output).Decode(&state); err != nil {
		s.t.Fatalf("stack up: %v: %s", errors.Join(err, cmd.Wait()), &stderr)
	}
	return cmd, state
}

// allGone counts a zombie as gone: a container's PID 1 may never reap it.
func allGone(pids []int) func() bool {
	return func() bool {
		return !slices.ContainsFunc(pids, func(pid int) bool {
			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
			return err == nil && !strings.Contains(string(status), "\nState:\tZ")
		})
	}
}

// TestSupervisor_cleansUpAfterKill freezes the servers first, so that none of their processes can exit
// by itself.
func TestSupervisor_cleansUpAfterKill(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.cache = filepath.Join(s.cache, "o'a $b é") // the servers must start there
	cmd, state := s.hold(nil)
	pids := child.Descendants(cmd.Process.Pid)
	if len(pids) < 10 { // four supervisors, four servers, and PostgreSQL's and Erlang's children
		t.Fatalf("the stack has processes %v only", pids)
	}
	data := dataDirOf(t, state)
	segment := sharedMemoryOf(t, data)
	for _, service := range state.Services {
		must.Do(t, child.FreezeDescendants(service.PID))
	}
	must.Do(t, cmd.Process.Kill())
	_ = cmd.Wait()
	eventually(t, allGone(pids))
	if segment() {
		t.Error("PostgreSQL's shared memory is left")
	}
	if out, code := s.run("status"); code != 6 {
		t.Errorf("status after the kill: exit %d, %q; want 6", code, out)
	}
	eventually(t, func() bool { // the last thread of a supervisor may still hold the lock
		must.Do(t, must.Get(openData(t.Context(), filepath.Dir(data), randomHex(4)))(t).remove()) // as the next start does
		return !exists(data)
	})
}

// sharedMemoryOf returns a function that reports whether the System V segment of a stack's
// PostgreSQL exists.
func sharedMemoryOf(t *testing.T, data string) func() bool {
	t.Helper()
	lock := must.Get(os.ReadFile(filepath.Join(data, "postgres/data/postmaster.pid")))(t)
	keyAndID := strings.Join(strings.Fields(strings.Split(string(lock), "\n")[6]), " ")
	there := func() bool {
		return strings.Contains(strings.Join(strings.Fields(string(must.Get(os.ReadFile("/proc/sysvipc/shm"))(t))), " "), " "+keyAndID+" ")
	}
	if !there() {
		t.Fatalf("no segment %s", keyAndID)
	}
	return there
}

func TestDetach_lifecycle(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	inherited, ofCaller, err := os.Pipe()
	must.Do(t, err)
	defer inherited.Close()
	s.files = []*os.File{ofCaller}
	said, code := s.run("up", "--detach", "--services", "postgres", "--ttl", "10m")
	if code != 0 {
		t.Fatalf("up: exit %d, %q", code, said)
	}
	s.files = nil
	ofCaller.Close()
	_ = inherited.SetReadDeadline(time.Now().Add(time.Minute)) // pipes have deadlines
	if _, err := inherited.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a pipe of the caller reads %v while the stack is up, want its end: some process holds it open", err)
	}
	if out, code := s.run("up", "--detach"); code != 0 {
		t.Errorf("a second up: exit %d, %q; want 0", code, out)
	}
	var state State
	out, _ := s.run("status", "--json", "--show-secrets")
	if err := json.Unmarshal([]byte(out), &state); err != nil {
		t.Fatalf("%v in %q", err, out)
	}
	if address := state.Addresses.Postgres; strings.Contains(said, address) || !strings.Contains(said, redact(address)) {
		t.Errorf("up says %q, want %s without its password", said, address)
	}
	if out, _ := s.run("env"); out != "export SPILLWAY_POSTGRES='"+state.Addresses.Postgres+"'\n" {
		t.Errorf("env prints %q", out)
	}
	socket := filepath.Join(s.cache, "spillway", "stack.sock")
	remote := checkRemote(t, socket)
	pids := child.Descendants(state.PID)
	must.Do(t, remote.Down(t.Context()))
	if place, err := tryLock(socket + ".lock"); err != nil {
		t.Errorf("who hears of its end cannot start the next one: %v", err)
	} else {
		place.Close()
	}
	eventually(t, allGone(append(pids, state.PID)))
	if out, code := s.run("down"); code != 0 || out != "no stack is running\n" {
		t.Errorf("a second down: exit %d, %q", code, out)
	}
}

// checkRemote controls a stack over its socket.
func checkRemote(t *testing.T, socket string) *Remote {
	t.Helper()
	remote, ok, err := attachTo(t.Context(), socket)
	if !ok || err != nil {
		t.Fatalf("attach: %v, %v", ok, err)
	}
	for _, trouble := range []Disruption{Stopped, Killed} {
		release := must.Get(remote.Hold(t.Context(), PostgreSQL, trouble))(t)
		if state, err := remote.State(t.Context()); err != nil || state.Services[0].Running {
			t.Errorf("%s it runs: %v, %v", trouble, state.Services, err)
		}
		must.Do(t, release(t.Context()))
		if state, err := remote.State(t.Context()); err != nil || !state.Services[0].Running {
			t.Errorf("after it was %s it does not run: %v, %v", trouble, state.Services, err)
		}
	}
	if _, err := remote.Hold(t.Context(), RabbitMQ, Stopped); !errors.Is(err, ErrUnknownService) {
		t.Errorf("stopping what it does not hold gives %v, want %v", err, ErrUnknownService)
	}
	for name, after := range map[string]map[string]string{"all of it": nil, "what came since": remote.LogEnds(t.Context())} {
		dir := t.TempDir()
		must.Do(t, remote.CopyLogs(dir, after))
		const started = "ready to accept connections"
		if log, err := os.ReadFile(filepath.Join(dir, "postgres.log")); err != nil || strings.Contains(string(log), started) != (after == nil) {
			t.Errorf("%s of the log: %v, %q", name, err, log)
		}
	}
	return remote
}

func TestSupervise_parentPipeAndTTL(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	read, write, err := os.Pipe()
	must.Do(t, err)
	cmd, state := s.hold(read, "--services", "prometheus", "--lifeline")
	read.Close()
	data := dataDirOf(t, state)
	if _, code := s.run("up", "--services", "prometheus"); code != 6 {
		t.Errorf("a second stack in the foreground: exit %d, want 6", code)
	}
	write.Close()
	if err := cmd.Wait(); err != nil {
		t.Errorf("after its parent pipe ended the stack ends with %v, want success", err)
	}
	if exists(data) {
		t.Error("its data is still there")
	}
	cmd, _ = s.hold(nil, "--services", "prometheus", "--ttl", "100ms")
	if err := cmd.Wait(); err != nil {
		t.Errorf("after its time the stack ends with %v, want success", err)
	}
}

// dataDirOf returns the directory of a running stack, by the flags of its Prometheus.
func dataDirOf(t *testing.T, state State) string {
	t.Helper()
	var flags struct{ Data map[string]string }
	must.Do(t, getJSON(t.Context(), state.Addresses.Prometheus+"/api/v1/status/flags", &flags))
	return filepath.Dir(filepath.Dir(flags.Data["storage.tsdb.path"]))
}
