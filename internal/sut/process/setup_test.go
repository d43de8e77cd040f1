package process

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func TestSetup_errors(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		command []string
		timeout time.Duration
		want    string
	}{
		"failure": {[]string{"sh", "-c", `seq 5000; echo "no $WHAT" >&2; echo bye; exit 3`}, time.Minute, "sh failed: exit status 3; the end of its output"},
		"timeout": {[]string{"sleep", "600"}, time.Millisecond, "sleep did not finish within 1ms"},
		"missing": {[]string{"no-such-program"}, time.Minute, "cannot be started"},
	} {
		err := Setup{Command: tt.command, Env: []string{"PATH=" + os.Getenv("PATH"), "WHAT=table"}, Dir: t.TempDir(), Timeout: tt.timeout}.Run(t.Context())
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %s", name, err, tt.want)
		} else if name == "failure" && (!strings.HasSuffix(err.Error(), "5000\n  no table\n  bye") || strings.Count(err.Error(), "\n") != 15) {
			t.Errorf("the end of the output is not in %v", err)
		}
	}
}

// The background process holds a pipe open, whose reader sees the end only when that process is gone.
func TestSetup_leavesNoProcess(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	must.Do(t, syscall.Mkfifo(pipe, 0o600))
	gone := make(chan error, 1)
	go func() {
		file, err := os.Open(pipe)
		if err == nil {
			_, err = io.ReadAll(file)
			err = errors.Join(err, file.Close())
		}
		gone <- err
	}()
	command := []string{"sh", "-c", `exec 3>"$0"; sleep 600 >/dev/null 2>&1 & echo done`, pipe}
	must.Do(t, Setup{Command: command, Dir: dir, Timeout: time.Minute}.Run(t.Context()))
	select {
	case err := <-gone:
		must.Do(t, err)
	case <-time.After(time.Minute):
		t.Fatal("the background process is still running")
	}
	if got := string(must.Get(os.ReadFile(filepath.Join(dir, "service-setup.log")))(t)); got != "done\n" {
		t.Errorf("the log has %q", got)
	}
}

func TestSetup_showsErrorAboveStackTrace(t *testing.T) {
	t.Parallel()
	const script = `echo 'Error: no module'; for i in $(seq 30); do echo "  at frame $i"; done; exit 1`
	err := Setup{Command: []string{"sh", "-c", script}, Dir: t.TempDir(), Timeout: time.Minute}.Run(t.Context())
	if err == nil || !strings.HasSuffix(err.Error(), ":\n  Error: no module\n  ...\n    at frame 29\n    at frame 30") {
		t.Errorf("got %v", err)
	}
}
