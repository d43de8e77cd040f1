package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// withoutStack hides any running stack, and returns the flags that select the installed servers.
func withoutStack(t *testing.T) []string {
	t.Helper()
	picked := must.Get(stack.Pick(t.Context(), stack.Options{Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	if picked.NeedsInstall {
		t.Fatal("no servers are installed: run make test")
	}
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	return []string{"--source", string(picked.Source), "--root", picked.Root}
}

func TestDoctor_startsReportedServers(t *testing.T) { //nolint:paralleltest // withoutStack sets a variable
	if testing.Short() {
		t.Skip("it starts servers of its own: run make test-all")
	}
	code, out, _ := runCommand(t, "", append([]string{"doctor"}, withoutStack(t)...)...)
	output := strings.Join(strings.Fields(out), " ")
	for _, want := range []string{"ok servers: stack started for this check", "ok broker: alarms", "ok database: version", "ok faults: broker.kill"} {
		if code != result.ExitPass || !strings.Contains(output, want) {
			t.Errorf("exit %d, and %q is not in\n%s", code, want, out)
		}
	}
}

func TestDoctor_failsIfServersDoNotStart(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	path := must.Get(os.MkdirTemp("", "path"))(t) // servers that root starts must be able to enter it
	t.Cleanup(func() { os.RemoveAll(path) })
	for _, name := range []string{"rabbitmq-server", "erl", "epmd", "postgres", "initdb", "prometheus"} {
		must.Do(t, os.WriteFile(filepath.Join(path, name), []byte("#!/bin/sh\necho libssl is missing; exit 127\n"), 0o755))
		must.Do(t, os.Chmod(filepath.Join(path, name), 0o755))
	}
	must.Do(t, os.Chmod(path, 0o755))
	t.Setenv("PATH", path)
	code, out, _ := runCommand(t, "", "doctor", "--source", "host")
	output := strings.Join(strings.Fields(out), " ")
	for _, want := range []string{"missing servers: stack", "libssl is missing", "note faults: broker.kill spillway cannot start servers"} {
		if code != result.ExitEnvironment || !strings.Contains(output, want) {
			t.Errorf("exit %d, and %q is not in\n%s", code, want, out)
		}
	}
}
