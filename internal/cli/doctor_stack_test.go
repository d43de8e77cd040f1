package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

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
