package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/secret"
	"spillway/internal/sys/notify"
	"spillway/internal/testutil/must"
)

var errSilent = errors.New("it has said nothing")

// program configures a shell script as a service. It runs in its log directory, and is ready once
// it has logged "ready".
func program(t *testing.T, script string) Config {
	t.Helper()
	dir := t.TempDir()
	return Config{
		Command: []string{"/bin/sh", "-c", "cd '" + dir + "' && " + script}, Count: 1, Dir: dir, Env: []string{"PATH=" + os.Getenv("PATH")},
		Ready: func(context.Context) error {
			if countInLog(dir, "ready") == 0 {
				return errSilent
			}
			return nil
		},
		Logf: t.Logf,
	}
}

// countInLog counts a word in the log of the first process.
func countInLog(dir, word string) int {
	text, _ := os.ReadFile(filepath.Join(dir, "service-1.log")) // a missing log counts as empty
	return strings.Count(string(text), word)
}

// healthyScript forks nothing once it is ready: a shell that is frozen during a fork waits for the
// child, and /proc does not show it as stopped.
const healthyScript = `trap 'echo bye; exit 0' TERM; echo $$ > pid; sleep 1000 & echo ready; while :; do wait; done`

func begin(t *testing.T, cfg Config) *Service {
	t.Helper()
	s := must.Get(Start(t.Context(), cfg))(t)
	t.Cleanup(s.Close)
	return s
}

func always() bool { return true }

// pidIn returns the pid that a script has written to a file.
func pidIn(t *testing.T, dir, file string) int {
	t.Helper()
	text := must.Get(os.ReadFile(filepath.Join(dir, file)))(t)
	return must.Get(strconv.Atoi(strings.TrimSpace(string(text))))(t)
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for ; !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

func TestService_Stop(t *testing.T) {
	t.Parallel()
	cfg := program(t, healthyScript)
	s := begin(t, cfg)
	s.Stop()
	if err := s.Run(t.Context()); err != nil || countInLog(cfg.Dir, "bye") != 1 || len(s.Exits()) > 0 {
		t.Errorf("%v; ends %v", err, s.Exits())
	}
}

func TestStart_neverReady(t *testing.T) {
	t.Parallel()
	try := func(t *testing.T, script string, within time.Duration, want string) error {
		cfg := program(t, script)
		cfg.StartTimeout = within
		if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "service-1.log") {
			return fmt.Errorf("%w, want %s and the log", err, want)
		}
		return nil
	}
	t.Run("it ends at once", func(t *testing.T) {
		t.Parallel()
		must.Do(t, try(t, `echo "no such table" >&2; exit 3`, 0, "exited before it was ready: exit status 3: no such table"))
	})
	t.Run("it waits for nothing", func(t *testing.T) {
		t.Parallel()
		for within := time.Second; ; within *= 5 { // on a busy machine, the first output takes longer
			err := try(t, `echo connecting; sleep 1000`, within, fmt.Sprintf(`was not ready within %v: it has said nothing; its last output was "connecting"`, within))
			if err == nil {
				break
			}
			if within > time.Minute {
				t.Fatal(err)
			}
		}
	})
	cfg := program(t, "")
	cfg.Command = []string{"no-such-program"}
	if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "no-such-program") {
		t.Errorf("a program that is not there: %v", err)
	}
}

func TestService_restartsAfterCrash(t *testing.T) {
	t.Parallel()
	cfg := program(t, `echo ready; while [ ! -e full ]; do sleep 0.02; done; echo "out of memory"; exit 1`)
	s := begin(t, cfg)
	must.Do(t, os.WriteFile(filepath.Join(cfg.Dir, "full"), nil, 0o600))
	eventually(t, "a second life", func() bool { return countInLog(cfg.Dir, "ready") > 1 })
	if ends := s.Exits(); len(ends) == 0 || *ends[0].Status != 1 || !strings.Contains(ends[0].Description, "exit status 1: out of memory") {
		t.Errorf("ends %v", ends)
	}
}

func TestService_Restarting(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ago := func(seconds ...int) (times []time.Time) {
		for _, s := range seconds {
			times = append(times, now.Add(-time.Duration(s)*time.Second))
		}
		return times
	}
	for name, row := range map[string]struct {
		exits []time.Time
		slots int
		want  bool
	}{
		"no exit":                  {nil, 1, false},
		"before the fault":         {ago(200), 1, false},
		"its successor starts":     {ago(200, 1), 1, true},
		"its successor has worked": {ago(90), 1, false},
		"its successor has exited": {ago(5, 1), 1, false},
		"two processes":            {ago(5, 1), 2, true},
	} {
		s := &Service{slots: make([]slot, row.slots), startup: time.Hour}
		for _, at := range row.exits {
			s.exits = append(s.exits, Exit{at: at})
		}
		if got := s.Restarting(ago(100)[0]); got != row.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// The service and one of its children ignore SIGTERM.
func TestService_leavesNoProcess(t *testing.T) {
	t.Parallel()
	cfg := program(t, `trap '' TERM; sleep 1000 & echo $! > child; echo ready; wait; wait`)
	s := begin(t, cfg)
	number := pidIn(t, cfg.Dir, "child")
	s.Stop()
	hard, stop := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer stop()
	if err := s.Run(hard); err != nil || len(s.Exits()) != 1 {
		t.Errorf("%v; ends %v", err, s.Exits())
	}
	eventually(t, "the end of its child", func() bool { return errors.Is(syscall.Kill(number, 0), syscall.ESRCH) })
}

func TestService_recoversFromFaults(t *testing.T) {
	t.Parallel()
	cfg := program(t, healthyScript)
	s := begin(t, cfg)
	if !s.Select("").Kill(t.Context(), always) {
		t.Fatal("there was nobody to kill")
	}
	eventually(t, "its second life", func() bool { return countInLog(cfg.Dir, "ready") == 2 })
	release, releaseLast := s.Select("").Halt(), s.Select("").Halt()
	eventually(t, "its end", func() bool { ended, _ := s.FaultCounts(); return ended == 2 })
	if s.Select("").Kill(t.Context(), always) {
		t.Error("it runs while it is halted")
	}
	release()
	if s.halts[0] == 0 {
		t.Error("the first of two faults that overlap has ended the second")
	}
	releaseLast()
	eventually(t, "its third life", func() bool { return countInLog(cfg.Dir, "ready") == 3 })
	thaw, err := s.Select("").Freeze()
	thawLast, errLast := s.Select("").Freeze()
	must.Do(t, errors.Join(err, errLast))
	number := pidIn(t, cfg.Dir, "pid")
	eventually(t, "it to stand still", func() bool { return isStopped(number) })
	if thaw(); !isStopped(number) {
		t.Error("it goes on while the second fault holds it")
	}
	if thawLast(); isStopped(number) {
		t.Error("it stands still after the last fault")
	}
	if _, frozen := s.FaultCounts(); frozen != 2 || len(s.Exits()) > 0 {
		t.Errorf("%d frozen, ends %v", frozen, s.Exits())
	}
}

// isStopped reports whether /proc shows a process as stopped.
func isStopped(number int) bool {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", number)) // fails if the process is gone
	_, state, _ := strings.Cut(string(text), ") ")
	return strings.HasPrefix(state, "T")
}

func TestStart_retriesHungProbe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		s, err := Start(t.Context(), Config{Ready: func(ctx context.Context) error {
			if asked++; asked > 1 {
				return nil
			}
			<-ctx.Done()
			return ctx.Err()
		}})
		must.Do(t, err)
		s.Close()
	})
}

func TestLog_sizeLimit(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "not there yet")
	l := must.Get(openLog(dir, "7", &secret.Set{}))(t)
	l.file.size = maxLog - 5
	for _, text := range []string{"12345678\n", "last words\n"} {
		if n, err := l.Write([]byte(text)); n != len(text) || err != nil {
			t.Errorf("%d, %v", n, err)
		}
	}
	l.close()
	if text, _ := os.ReadFile(filepath.Join(dir, "service-7.log")); string(text) != "12345\n(15 more bytes were omitted)\nlast words\n" {
		t.Errorf("%q", text)
	}
}

func TestStart_namesCauseOfExit(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]string{
		`echo '{"error": "extension \"vector\" is not available"}'; echo stopped`: "stopped; this PostgreSQL lacks the extension vector; give a server",
		`printf 'Error: no module\n    at main.js\n}\n\nNode.js v20\n'`:           "exit status 1: Error: no module (",
		`printf 'Error: earlier\nrecovered\nbye\n'`:                               "exit status 1: Error: earlier ... bye (",
	} {
		if _, err := Start(t.Context(), program(t, script+"; exit 1")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", script, err, want)
		}
	}
}

func TestSelect_hitsTheNamedProcesses(t *testing.T) {
	t.Parallel()
	cfg := program(t, healthyScript)
	cfg.Also = map[string][]string{"relay": cfg.Command}
	s := begin(t, cfg)
	for name, want := range map[string][]int{"main": {0}, "relay": {1}, "all": {0, 1}} {
		var before []*process
		eventually(t, "both processes", func() bool { before, _ = s.running(); return len(before) == 2 })
		killed := s.Select(name).Kill(t.Context(), always)
		for i, p := range before {
			if !killed || notify.IsClosed(p.ended) != slices.Contains(want, i) {
				t.Errorf("%s: killed %v, process %d ended %v", name, killed, i, notify.IsClosed(p.ended))
			}
		}
	}
}
