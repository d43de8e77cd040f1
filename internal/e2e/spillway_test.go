//go:build servers

package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// waitTimeout bounds the waits of these tests by default. None takes half of it on two busy cores.
const waitTimeout = 3 * time.Minute

// endless is the duration of a load, fault or timeout that a test acts on. It exceeds waitTimeout,
// so the state lasts until the test ends it.
const endless = "10m"

// call is one command line of spillway.
type call struct {
	binary string   // "" is the suite's
	args   []string // after the program's name
	env    []string // NAME=value, over a clean environment
	stdin  string
	dir    string // working directory; "" creates a temporary one
	brief  bool   // run prints its default output; otherwise, as with --verbose, the details that most tests assert

	timeout time.Duration // for the process to end; 0 is waitTimeout
}

// process is a running call.
type process struct {
	timeout time.Duration

	t    *testing.T
	cmd  *exec.Cmd
	out  buffer // stdout
	err  buffer // stderr
	done chan struct{}
}

// exitResult is the exit code and output of a finished call.
type exitResult struct {
	code           int
	stdout, stderr string
}

func (e exitResult) output() string { return e.stdout + e.stderr }

// start starts a call, which is killed when the test ends.
func start(t *testing.T, c call) *process {
	t.Helper()
	takeSlot(t, false)
	if c.binary == "" {
		c.binary = suite.binary
	}
	if c.dir == "" {
		c.dir = t.TempDir()
	}
	if len(c.args) > 0 && c.args[0] == "run" && !c.brief {
		c.env = append([]string{"SPILLWAY_VERBOSE=true"}, c.env...)
	}
	p := &process{t: t, cmd: exec.Command(c.binary, c.args...), done: make(chan struct{}), timeout: cmp.Or(c.timeout, waitTimeout)}
	p.cmd.Dir, p.cmd.Env, p.cmd.Stdin = c.dir, append(cleanEnvironment(), c.env...), strings.NewReader(c.stdin)
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.err
	must.Do(t, p.cmd.Start())
	go func() {
		defer close(p.done)
		_ = p.cmd.Wait() // the code is read from the state
	}()
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // already exited if the test passed
		<-p.done
	})
	return p
}

// cleanEnvironment returns this process's environment without the variables that spillway reads.
// Its TMPDIR is removed with the suite, because comparisons leave a lock file there.
func cleanEnvironment() []string {
	var env []string
	for _, line := range os.Environ() {
		if !strings.HasPrefix(line, "SPILLWAY_") && !strings.HasPrefix(line, "PG") {
			env = append(env, line)
		}
	}
	return append(env, "TMPDIR="+suite.scratch)
}

// wait returns when the process has ended.
func (p *process) wait() exitResult {
	p.t.Helper()
	select {
	case <-p.done:
	case <-time.After(p.timeout):
		p.t.Fatalf("%v does not end:\n%s%s", p.cmd.Args, p.out.String(), p.err.String())
	}
	code := p.cmd.ProcessState.ExitCode()
	if status, ok := p.cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		code = 128 + int(status.Signal())
	}
	return exitResult{code: code, stdout: p.out.String(), stderr: p.err.String()}
}

// awaitOutput returns when the text has been printed.
func (p *process) awaitOutput(text string) {
	p.t.Helper()
	p.await(regexp.MustCompile(regexp.QuoteMeta(text)))
}

// awaitSecond waits for the progress line of second n (1 to 9) or later. Which tenth a line shows,
// and whether one is skipped, depends on the machine.
func (p *process) awaitSecond(n int) {
	p.t.Helper()
	p.await(regexp.MustCompile(fmt.Sprintf(`(?m)^ *([%d-9]|\d\d)\.\ds `, n)))
}

func (p *process) await(pattern *regexp.Regexp) {
	p.t.Helper()
	eventually(p.t, pattern.String(), func() bool {
		over := false
		select {
		case <-p.done:
			over = true
		default:
		}
		found := pattern.MatchString(p.out.String() + p.err.String())
		if over && !found {
			p.t.Fatalf("ended without %v:\n%s%s", pattern, p.out.String(), p.err.String())
		}
		return found
	})
}

// awaitHealed waits until the given number of faults are healed, however long the machine needs.
func (p *process) awaitHealed(faults int) {
	p.t.Helper()
	p.await(regexp.MustCompile(fmt.Sprintf(`(?s)(fault: \S+ healed.*){%d}`, faults)))
}

// interruptWhenHealed is awaitHealed, followed by SIGINT.
func (p *process) interruptWhenHealed(faults int) {
	p.t.Helper()
	p.awaitHealed(faults)
	p.signal(syscall.SIGINT)
}

func (p *process) signal(s os.Signal) {
	p.t.Helper()
	must.Do(p.t, p.cmd.Process.Signal(s))
}

// commandPID returns the id of the process that executes the command, the child of its monitor. The
// command must have printed something.
func (p *process) commandPID() int { return child.Descendants(p.cmd.Process.Pid)[0] }

// spillway runs a call to completion.
func spillway(t *testing.T, c call) exitResult {
	t.Helper()
	return start(t, c).wait()
}

// eventually waits for a condition.
func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.After(waitTimeout)
	tick := time.Tick(50 * time.Millisecond)
	for !condition() {
		select {
		case <-tick:
		case <-deadline:
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

// run is a run of a profile and its result.
type run struct {
	exitResult
	dir string
	*result.Result
}

// runProfile runs a profile to completion and reads its result, which must contain the exit code.
// These tests check accounts and verdicts, so the run tolerates a busy machine.
func runProfile(t *testing.T, c call, want int) run {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "out")
	c.args = slices.Concat(c.args, []string{"-o", dir}, busy)
	end := runUntilIdle(t, c, dir)
	if end.code == result.ExitInvalid && want != result.ExitInvalid && stalledThroughAFault(dir) {
		t.Logf("the machine stood still, and a fault had no effect; the run is repeated:\n%s", end.output())
		end = runUntilIdle(t, c, dir)
	}
	return readRun(t, end, dir, want)
}

// stalledThroughAFault reports whether a run is rightly invalid because the machine stood still for
// seconds, so that a fault met no traffic.
func stalledThroughAFault(dir string) bool {
	res, err := upgrade.ReadResult(filepath.Join(dir, "result.json"))
	if err != nil { // readRun reports that
		return false
	}
	_, stalled := res.FindingMessage(result.CodeProbeGap)
	_, missed := res.FindingMessage(result.CodeFaultWithoutEvidence)
	return stalled && missed
}

// runUntil runs a profile whose load is endless, interrupts it when await returns, and reads its
// result. Use it where a fixed duration would assume a speed of the machine.
func runUntil(t *testing.T, c call, await func(*process)) run {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "out")
	c.args = slices.Concat(c.args, set("load.duration="+endless), []string{"-o", dir}, busy)
	p := start(t, c)
	await(p)
	p.signal(syscall.SIGINT)
	return readRun(t, p.wait(), dir, result.ExitInterrupted)
}

// busy are the flags that let a run be valid on a busy machine.
var busy = []string{"--set", "expect.busy_machine=true"}

// readRun reads the result of a run that has ended.
func readRun(t *testing.T, end exitResult, dir string, want int) run {
	t.Helper()
	if end.code != want {
		t.Fatalf("exit %d, want %d\n%s", end.code, want, end.output())
	}
	res, err := upgrade.ReadResult(filepath.Join(dir, "result.json"))
	if err != nil {
		t.Fatalf("%v\n%s", err, end.output())
	}
	if res.Run.ExitCode != want {
		t.Errorf("result.json says exit %d, the process %d", res.Run.ExitCode, want)
	}
	if strings.Contains(end.output(), "starting the load with ") {
		t.Errorf("the load waited for connections that nobody makes:\n%s", end.output())
	}
	d := rundoc.Document(&rundoc.Run{Result: res})
	answer := document.Terminal{Columns: 80}.Screen(d)
	if !documenttest.FitsScreen(d, "Also") || !strings.HasPrefix(answer, res.Verdict.Word()+"  ") { // no screen cuts a further miss
		t.Errorf("the answer does not start with the verdict, or does not fit a screen:\n%s", answer)
	}
	return run{end, dir, res}
}

// dueAt returns the number of messages due at a constant rate over the run's entire duration: an
// upper bound for an interrupted load.
func (r run) dueAt(rate float64) int64 {
	return int64(rate * r.Run.FinishedAt.Sub(r.Run.StartedAt).Seconds())
}

// finding returns the message of a finding; the test fails without it.
func (r run) finding(t *testing.T, code string) string {
	t.Helper()
	for _, f := range r.Findings {
		if f.Code == code {
			if !strings.Contains(r.stdout, f.Message()) {
				t.Errorf("the summary does not name %q:\n%s", f.Message(), r.stdout)
			}
			return f.Message()
		}
	}
	t.Fatalf("no finding %q in %+v\n%s", code, r.Findings, r.output())
	return ""
}

// noErrors fails for findings that decide the verdict.
func (r run) noErrors(t *testing.T) {
	t.Helper()
	for _, f := range r.Findings {
		if f.Severity == result.Error {
			t.Errorf("finding %s: %s", f.Code, f.Message())
		}
	}
}

// buffer is a bytes.Buffer that one goroutine writes while others read.
type buffer struct {
	mu     sync.Mutex // guards the rest
	b      bytes.Buffer
	closed bool
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return 0, io.ErrClosedPipe
	}
	return b.b.Write(p)
}

// close simulates a reader that has exited, so the process writes to a closed pipe.
func (b *buffer) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}
