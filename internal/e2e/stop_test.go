//go:build linux && servers

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"spillway/internal/stack/debian"
	"spillway/internal/testutil/must"
)

// runOwnedServersMu allows one test at a time whose run starts its own servers, in addition to
// those of takeStack.
var runOwnedServersMu sync.Mutex

// withoutStack returns the environment and flags of a run that finds no stack and starts its own
// servers.
func withoutStack(t *testing.T) (env, flags []string) {
	t.Helper()
	runOwnedServersMu.Lock()
	t.Cleanup(runOwnedServersMu.Unlock)
	takeSlot(t, true)
	return []string{"XDG_CACHE_HOME=" + shortTempDir(t)}, sourceFlags()
}

// shortTempDir returns an openTempDir that is removed when the test ends.
func shortTempDir(t *testing.T) string {
	t.Helper()
	dir := must.Get(openTempDir())(t)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func TestStop_interruptDuringStartupLeavesNoServers(t *testing.T) {
	t.Parallel()
	env, _ := withoutStack(t)
	dir := filepath.Join(t.TempDir(), "out")
	p := start(t, call{args: []string{"run", "steady", "-o", dir, "--source", "host"}, env: append(env, "PATH="+hangingBrokerPath(t))})
	p.awaitOutput("ready after")
	var started []proc
	eventually(t, "the broker that hangs", func() bool {
		started = descendants(t, p.cmd.Process.Pid)
		return slices.ContainsFunc(started, func(c proc) bool { return c.name == "sleep" })
	})
	p.signal(syscall.SIGINT)
	end := p.wait()
	if left := alive(t, started); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
	if _, err := os.Stat(dir); end.code != 130 || err == nil || strings.Contains(end.output(), "s load ") {
		t.Errorf("exit %d, want 130 before any load; the folder of results: %v\n%s", end.code, err, end.output())
	}
}

// hangingBrokerPath returns a PATH with the installed servers, except that RabbitMQ is a stub that
// never becomes ready.
func hangingBrokerPath(t *testing.T) string {
	t.Helper()
	dirs := []string{filepath.Join(shortTempDir(t), "bin")}
	stub := filepath.Join(dirs[0], "rabbitmq-server")
	must.Do(t, errors.Join(os.Mkdir(dirs[0], 0o755), os.WriteFile(stub, []byte("#!/bin/sh\nexec sleep infinity\n"), 0o755)))
	must.Do(t, errors.Join(os.Chmod(dirs[0], 0o755), os.Chmod(stub, 0o755))) // whatever the umask is
	if root := suite.servers.Root; root != "" {
		for _, usr := range debian.Glob(root, "*/usr") { // the servers are found beside bin, which only Prometheus creates
			dirs = append(dirs, filepath.Join(usr, "bin"))
		}
	}
	return strings.Join(append(dirs, os.Getenv("PATH")), string(os.PathListSeparator))
}
