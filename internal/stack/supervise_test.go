//go:build linux

package stack

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

// shortTempDir returns a directory that is short enough for a socket path.
func shortTempDir(t *testing.T) string {
	t.Helper()
	dir := must.Get(os.MkdirTemp("", "cache"))(t) // t.TempDir would include the full test name
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// TestSupervisor_killsOrphans has a server that starts a daemon and exits.
func TestSupervisor_killsOrphans(t *testing.T) {
	t.Parallel()
	log := must.Get(os.Create(filepath.Join(t.TempDir(), "log")))(t)
	defer log.Close()
	spec := child.Program{Dir: "/", Args: []string{"/bin/sh", "-c", "setsid sleep 1000 & echo $!; exit 3"}}
	p := must.Get(launch("test", spec, log, log))(t)
	<-p.Done()
	if daemon := tail(log.Name(), 1); exitError(p).Error() != "exit status 3" || exists("/proc/"+daemon) {
		t.Errorf("the supervisor ends with %v, and process %s is there: %v; want exit status 3, and no process", exitError(p), daemon, exists("/proc/"+daemon))
	}
}

func TestLaunch_reportsHowItEnded(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		args          []string
		want, wantLog string
	}{
		"success":             {[]string{"/bin/sh", "-c", "umask"}, "exit status 0", "0077\n"},
		"a signal":            {[]string{"/bin/sh", "-c", "kill -9 $$"}, "exit status 137 (killed)", ""},
		"a wrapper's status":  {[]string{"/bin/sh", "-c", "exit 143"}, "exit status 143 (terminated)", ""},
		"a killed supervisor": {[]string{"/bin/sh", "-c", "kill -9 $PPID"}, "signal: killed", ""},
		"no environment":      {[]string{"/usr/bin/env"}, "exit status 0", ""},
		"a missing program":   {[]string{"/missing"}, "exit status 70", "spillway stack: start /missing: no such file or directory\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := must.Get(os.Create(filepath.Join(t.TempDir(), "log")))(t)
			defer log.Close()
			got := exitError(must.Get(launch("test", child.Program{Dir: "/", Args: row.args}, log, log))(t))
			gotLog := string(must.Get(os.ReadFile(log.Name()))(t))
			if got.Error() != row.want || gotLog != row.wantLog {
				t.Errorf("got %q with log %q, want %q with log %q", got, gotLog, row.want, row.wantLog)
			}
		})
	}
}

func TestLaunch_holdsLockUntilExit(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "lock")
	lock := must.Get(tryLock(path))(t)
	p := must.Get(launch("test", child.Program{Dir: "/", Args: []string{"/bin/sleep", "1000"}}, os.Stderr, lock))(t)
	must.Do(t, lock.Close())
	free := func() bool {
		other, err := tryLock(path)
		return err == nil && other.Close() == nil
	}
	if free() {
		t.Error("the lock is free while the server runs")
	}
	p.Kill()
	<-p.Done()
	eventually(t, free)
}

// writeProgram writes a script while no process is being started. A forked child would hold the
// file open for writing until its exec, and until then the kernel refuses to run the script
// (ETXTBSY).
func writeProgram(t *testing.T, path, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	must.Do(t, os.WriteFile(path, []byte(text), 0o755))
}
