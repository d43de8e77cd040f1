package main

import (
	"context"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

func TestMain(m *testing.M) {
	if child.IsSupervisor() {
		os.Exit(child.RunSupervisor(func() {}))
	}
	os.Exit(m.Run())
}

func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(startPoll) {
		if time.Now().After(deadline) {
			t.Fatalf("never saw that %s", what)
		}
	}
}

func TestDelayStarts_pausesOnlyServicesAndResumesThem(t *testing.T) { //nolint:paralleltest // it looks at all children of the test
	other := exec.CommandContext(t.Context(), "sleep", "600")
	must.Do(t, other.Start())
	t.Cleanup(func() { _ = other.Wait() }) // until the end of the context has killed it
	service := must.Get(child.StartTree(child.Program{Args: []string{"sleep", "600"}}, os.Stderr))(t)
	defer func() { service.Kill(); <-service.Done() }()
	pids := child.Descendants(service.PID())
	if commands, services := findTargets(); len(commands) > 0 || len(pids) != 1 || !slices.Equal(services, pids) {
		t.Fatalf("commands %v and services %v, want only the service %v", commands, services, pids)
	}

	ctx, cancel := context.WithCancel(t.Context())
	p := &pauser{running: new(sync.WaitGroup)}
	p.running.Go(func() { p.delayStarts(ctx, rand.New(rand.NewPCG(1, 2)), 24*time.Hour) })
	await(t, "the service is paused", func() bool { return isStopped(pids[0]) })
	cancel()
	p.running.Wait()
	await(t, "the service is resumed", func() bool { return !isStopped(pids[0]) })
	if p.pauses.Load() != 1 || isStopped(other.Process.Pid) {
		t.Errorf("%d pauses, want only that of the service", p.pauses.Load())
	}
}

func TestRun_returnsTheExitCode(t *testing.T) { //nolint:paralleltest // it sets GOMAXPROCS
	for command, want := range map[string]int{"exit 0": 0, "exit 5": 5, "kill $$": 1} {
		if code := run(options{loops: 1}, []string{"sh", "-c", command}); code != want {
			t.Errorf("%s: exit code %d, want %d", command, code, want)
		}
	}
}
