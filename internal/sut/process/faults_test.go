//go:build linux

package process

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// consumerScript logs each SIGTERM, and then runs until the file "may-exit" exists.
const consumerScript = `trap 'echo term; ending=1' TERM; trap 'echo hangup' HUP; echo $$ > pid; echo ready
until [ "$ending" ] && [ -e may-exit ]; do sleep 0.02; done; echo bye`

// wrappers are ways to start the consumer.
var wrappers = map[string]string{
	"direct":          `exec sh consumer`,
	"script":          `sh consumer; true`,
	"deaf script":     `trap true TERM; sh consumer; true`,
	"forwarding":      `trap 'kill $!' TERM; sh consumer & wait; wait`,
	"timeout":         `timeout 600 sh consumer; true`,
	"setsid":          `setsid sh consumer; true`,
	"setsid, timeout": `setsid sh -c 'timeout 600 sh consumer; true'; true`,
	"double fork":     `(setsid sh consumer &); exec sleep 600`,
	"daemon":          `setsid sh consumer &`,
}

func beginWrapped(t *testing.T, wrapper string) (s *Service, dir string) {
	t.Helper()
	cfg := program(t, "true; "+wrapper)
	cfg.HaltGrace = time.Minute
	must.Do(t, os.WriteFile(filepath.Join(cfg.Dir, "consumer"), []byte(consumerScript), 0o600))
	return begin(t, cfg), cfg.Dir
}

func isGone(pid int) bool { return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }

func TestKill_reachesEveryDescendant(t *testing.T) {
	t.Parallel()
	for name, wrapper := range wrappers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, dir := beginWrapped(t, wrapper)
			pid := pidIn(t, dir, "pid")
			if s.Select("").Kill(t.Context(), func() bool { return false }) || isStopped(pid) || isGone(pid) {
				t.Fatal("the consumer does not run on after a kill that was called off")
			}
			killed := s.Select("").Kill(t.Context(), always)
			if ended, _ := s.FaultCounts(); !killed || !isGone(pid) || ended != 1 {
				t.Fatalf("killed %v, gone %v, %d ended", killed, isGone(pid), ended)
			}
			eventually(t, "its second life", func() bool { return countInLog(dir, "ready") == 2 })
			pid = pidIn(t, dir, "pid")
			if s.Close(); !isGone(pid) || len(s.Exits()) > 0 {
				t.Errorf("gone after Close: %v; exits %v", isGone(pid), s.Exits())
			}
		})
	}
}

func TestKill_aimsAtFrozenProcess(t *testing.T) {
	t.Parallel()
	cfg := program(t, `setsid sh -c 'echo $$ > pid; echo ready; exec sleep 600' &`)
	s := begin(t, cfg)
	if !s.Select("").Kill(t.Context(), func() bool { return isStopped(pidIn(t, cfg.Dir, "pid")) && len(s.Exits()) == 0 }) {
		t.Error("the daemon was running during aim")
	}
}

func TestHalt_reachesEveryDescendant(t *testing.T) {
	t.Parallel()
	for name, wrapper := range wrappers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, dir := beginWrapped(t, wrapper)
			pid := pidIn(t, dir, "pid")
			release := s.Select("").Halt()
			eventually(t, "SIGTERM", func() bool { return countInLog(dir, "term\n") > 0 })
			must.Do(t, os.WriteFile(filepath.Join(dir, "may-exit"), nil, 0o600))
			release()
			if ended, _ := s.FaultCounts(); !isGone(pid) || ended != 1 || len(s.Exits()) > 0 {
				t.Errorf("gone %v, %d ended, exits %v", isGone(pid), ended, s.Exits())
			}
			// In another session, a forwarded signal is not merged.
			terms := countInLog(dir, "term\n")
			if countInLog(dir, "bye") != 1 || countInLog(dir, "hangup") > 0 || (terms > 1 && name != "setsid, timeout") {
				t.Errorf("the log has %q", must.Get(os.ReadFile(filepath.Join(dir, "service-1.log")))(t))
			}
		})
	}
}

func TestHalt_killsAfterGrace(t *testing.T) {
	t.Parallel()
	cfg := program(t, `trap '' TERM; echo $$ > pid; echo ready; exec sleep 600`)
	cfg.HaltGrace = time.Millisecond
	s := begin(t, cfg)
	pid := pidIn(t, cfg.Dir, "pid")
	s.Select("").Halt()()
	const want = "process 1 of the service did not exit within 1ms of SIGTERM, and was killed"
	exits := s.Exits()
	if ended, _ := s.FaultCounts(); !isGone(pid) || ended != 1 || len(exits) != 1 || exits[0].Description != want || exits[0].Status != nil {
		t.Errorf("gone %v, %d ended, exits %v", isGone(pid), ended, s.Exits())
	}
}

func TestService_crashEndsDescendants(t *testing.T) {
	t.Parallel()
	const crash = `echo ready; until [ -e full ]; do sleep 0.02; done; rm full; exit 7`
	for name, script := range map[string]string{
		"with a helper": `setsid sleep 600 & echo $! > pid; ` + crash,
		"as a daemon":   `setsid sh -c 'echo $$ > pid; ` + crash + `' &`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := program(t, "true; "+script)
			s := begin(t, cfg)
			pid := pidIn(t, cfg.Dir, "pid")
			must.Do(t, os.WriteFile(filepath.Join(cfg.Dir, "full"), nil, 0o600))
			eventually(t, "the crash", func() bool { return len(s.Exits()) > 0 })
			if !isGone(pid) || *s.Exits()[0].Status != 7 {
				t.Errorf("gone %v, exits %v", isGone(pid), s.Exits())
			}
		})
	}
}

func TestSetup_endsDaemons(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	command := []string{"sh", "-c", `cd "$0"; setsid sh -c 'echo $$ > pid; exec sleep 600' & until [ -s pid ]; do sleep 0.02; done`, dir}
	must.Do(t, Setup{Command: command, Dir: dir, Timeout: time.Minute}.Run(t.Context()))
	if !isGone(pidIn(t, dir, "pid")) {
		t.Error("the daemon is still running")
	}
}
