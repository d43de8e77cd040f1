//go:build linux && servers

package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

// nextExit waits for the next exit. The timeout only guards against a hang.
func nextExit(t *testing.T, events <-chan Exit) Exit {
	t.Helper()
	select {
	case one, open := <-events:
		if !open {
			t.Fatal("the channel is closed")
		}
		return one
	case <-time.After(2 * time.Minute):
		t.Fatal("nothing was told")
	}
	return Exit{}
}

// killServer simulates the kernel's OOM killer.
func killServer(t *testing.T, first int) {
	t.Helper()
	below := child.Descendants(first)
	if len(below) == 0 {
		t.Fatalf("no server below process %d", first)
	}
	must.Do(t, syscall.Kill(below[0], syscall.SIGKILL))
}

func TestExits_onlyUnexpected(t *testing.T) {
	t.Parallel()
	s := start(t, Options{Services: []string{Prometheus, PostgreSQL}})
	ctx, cancel := context.WithCancel(t.Context())
	events := s.Exits(ctx)
	for name, end := range map[string]func() error{
		"a stop":    func() error { return s.Stop(ctx, PostgreSQL) },
		"a kill":    func() error { return s.Signal(ctx, PostgreSQL, syscall.SIGKILL) },
		"a SIGTERM": func() error { return s.Signal(ctx, PostgreSQL, syscall.SIGTERM) },
	} {
		p := s.services[PostgreSQL].runningProcess()
		if err := end(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		<-p.Done()
		if died := s.services[PostgreSQL].status().Died; died != "" {
			t.Errorf("%s counts as a death: %s", name, died)
		}
		if err := s.Start(ctx, PostgreSQL); err != nil {
			t.Fatalf("after %s: %v", name, err)
		}
	}
	killServer(t, s.services[Prometheus].status().PID)
	if one := nextExit(t, events); one.Service != Prometheus || one.Err.Error() != "exit status 137 (killed)" {
		t.Errorf("told of %q, %q; want the death of prometheus, and of nothing before", one.Service, one.Err)
	}
	cancel()
	if one, open := <-events; open {
		t.Errorf("after the end of the listening: %v", one)
	}
}

func TestExits_detachedStack(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	cmd, state := s.hold(nil, "--services", "postgres,prometheus")
	remote, ok, err := attachTo(t.Context(), filepath.Join(s.cache, "spillway", "stack.sock"))
	if !ok || err != nil {
		t.Fatalf("attach: %v, %v", ok, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	events := remote.Exits(ctx)
	killServer(t, state.Services[1].PID)
	if one := nextExit(t, events); one.Service != Prometheus || one.Err.Error() != "exit status 137 (killed)" {
		t.Errorf("told of %q, %q; want the death of prometheus", one.Service, one.Err)
	}
	if got := fmt.Sprint(Deaths(must.Get(remote.Status(ctx))(t))); got != "[prometheus exited unexpectedly: exit status 137 (killed)]" {
		t.Errorf("the status has the deaths %s, want that of prometheus", got)
	}
	must.Do(t, cmd.Process.Signal(os.Kill))
	_ = cmd.Wait()
	for _, service := range []string{PostgreSQL, Prometheus} {
		if one := nextExit(t, events); one.Service != service || !errors.Is(one.Err, errSupervisorGone) {
			t.Errorf("told of %q, %q; want that of %s with its supervisor", one.Service, one.Err, service)
		}
	}
	if one, open := <-events; open {
		t.Errorf("after the end of all: %v", one)
	}
}
