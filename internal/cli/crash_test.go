package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"spillway/internal/sys/child"
	"spillway/internal/sys/interrupt"
	"spillway/internal/testutil/must"
)

// monitorVariable makes the test binary a monitor, whose child calls misbehave.
const monitorVariable = "CRASH_TEST_MONITOR"

// misbehave is a monitored command. Its first argument says what it does.
func misbehave(ctx context.Context) int {
	switch os.Args[1] {
	case "panic":
		panic("cannot log in with " + os.Getenv("SPILLWAY_PASSWORD"))
	case "goroutine":
		go panicInPart()
	case "fatal":
		new(sync.Mutex).Unlock()
	case "overflow":
		debug.SetMaxStack(1 << 20)
		return recurse()
	case "killed":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	case "trigger":
		interrupt.Trigger(ctx)
		fallthrough
	case "wait": // for an interrupt, and then for the end of its input
		fmt.Fprintln(os.Stdout, "started")
		<-ctx.Done()
		fmt.Fprintln(os.Stdout, "draining")
		_, _ = io.Copy(io.Discard, os.Stdin)
		return 130
	default:
		inherited, _ := io.ReadAll(os.NewFile(3, "inherited"))
		fmt.Fprintf(os.Stderr, "read %s, monitored: %t", inherited, child.IsMonitored())
		code, _ := strconv.Atoi(os.Args[1])
		return code
	}
	<-ctx.Done()
	return 0
}

func panicInPart() { panic("in a part") }

func recurse() int { return recurse() + 1 } //nolint:staticcheck // it is to overflow the stack

// monitorCommand returns a monitor of misbehave, in a process group of its own.
func monitorCommand(t *testing.T, behaviour string, env ...string) (*exec.Cmd, *strings.Builder) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)

	stderr := new(strings.Builder)
	cmd := exec.CommandContext(ctx, must.Get(os.Executable())(t), behaviour)
	cmd.Env = append([]string{monitorVariable + "=1", "SPILLWAY_PASSWORD=correct-horse-42", "GORACE=atexit_sleep_ms=0"}, env...)
	cmd.Dir = t.TempDir() // for a core file
	cmd.Stderr = stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd, stderr
}

const saysBug = "This is a bug of spillway"

func TestMonitor_reportsACrashAsABug(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ behaviour, traceback, cause, frame string }{
		{"panic", "", "panic: cannot log in with ", "cli.misbehave("},
		{"goroutine", "", "panic: in a part", "cli.panicInPart("},
		{"goroutine", "crash", "panic: in a part", "cli.panicInPart("},
		{"fatal", "", "fatal error: sync: unlock of unlocked mutex", "cli.misbehave("},
		{"overflow", "", "fatal error: stack overflow", "cli.recurse("},
	} {
		t.Run(row.behaviour+row.traceback, func(t *testing.T) {
			t.Parallel()
			cmd, stderr := monitorCommand(t, row.behaviour, "GOTRACEBACK="+row.traceback)
			_ = cmd.Run()

			got := stderr.String()
			if cmd.ProcessState.ExitCode() != 1 || strings.Contains(got, "correct-horse") {
				t.Errorf("%v, want exit code 1 and no password\n%s", cmd.ProcessState, got)
			}
			for _, want := range []string{row.cause, row.frame, saysBug, versionLine()} {
				if !strings.Contains(got, want) {
					t.Errorf("want %q in\n%s", want, got)
				}
			}
		})
	}
}

func TestMonitor_keepsExitCodeAndDescriptors(t *testing.T) {
	t.Parallel()
	for _, code := range []int{0, 1, 2, 4, 130} {
		inherited, writeEnd, err := os.Pipe()
		must.Do(t, err)
		must.Get(writeEnd.WriteString("a profile"))(t)
		must.Do(t, writeEnd.Close())

		cmd, stderr := monitorCommand(t, strconv.Itoa(code))
		cmd.ExtraFiles = []*os.File{inherited}
		_ = cmd.Run()
		must.Do(t, inherited.Close())

		if want := "read a profile, monitored: false"; cmd.ProcessState.ExitCode() != code || stderr.String() != want {
			t.Errorf("%v and %q, want exit code %d and %q", cmd.ProcessState, stderr, code, want)
		}
	}
}

// The kernel kills so when memory runs out.
func TestMonitor_namesTheSignalThatKilledTheCommand(t *testing.T) {
	t.Parallel()
	cmd, stderr := monitorCommand(t, "killed")
	_ = cmd.Run()
	if want := "spillway: signal: killed\n"; cmd.ProcessState.ExitCode() != 137 || stderr.String() != want {
		t.Errorf("%v and %q, want exit code 137 and %q", cmd.ProcessState, stderr, want)
	}
}

func TestMonitor_signals(t *testing.T) {
	t.Parallel()
	const none = syscall.Signal(0)
	for name, row := range map[string]struct {
		behaviour     string
		first, second syscall.Signal // before and during the drain
		toGroup       bool           // as a terminal sends them
		want          string
	}{
		"SIGTERM drains":                      {"wait", syscall.SIGTERM, none, false, "exit status 130"},
		"Ctrl-C drains":                       {"wait", syscall.SIGINT, none, true, "exit status 130"},
		"a second Ctrl-C aborts":              {"wait", syscall.SIGINT, syscall.SIGINT, false, "exit status 130"},
		"a second SIGTERM aborts":             {"wait", syscall.SIGTERM, syscall.SIGTERM, false, "exit status 143"},
		"Ctrl-C aborts after the stop button": {"trigger", none, syscall.SIGINT, true, "exit status 130"},
		"SIGKILL ends the command too":        {"trigger", none, syscall.SIGKILL, false, "signal: killed"},
		"SIGQUIT is a crash":                  {"trigger", none, syscall.SIGQUIT, false, "exit status 1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cmd, stderr := monitorCommand(t, row.behaviour)
			stdin := must.Get(cmd.StdinPipe())(t)
			stdout := bufio.NewReader(must.Get(cmd.StdoutPipe())(t))
			must.Do(t, cmd.Start())
			target := cmd.Process.Pid
			if row.toGroup {
				target = -target
			}

			for _, signal := range []syscall.Signal{row.first, row.second} {
				must.Get(stdout.ReadString('\n'))(t)
				must.Do(t, syscall.Kill(target, signal))
			}
			if row.second == none {
				must.Do(t, stdin.Close())
			}
			must.Get(io.ReadAll(stdout))(t) // until both processes are gone
			_ = cmd.Wait()

			if got := cmd.ProcessState.String(); got != row.want {
				t.Errorf("%s, want %s\n%s", got, row.want, stderr)
			}
		})
	}
}
