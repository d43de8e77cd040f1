//go:build linux

package stack

import (
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"spillway/internal/testutil/must"
)

func TestLog_readsFromOffset(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a.log")
	must.Do(t, os.WriteFile(path, []byte("before\n"), 0o600))
	end := must.Get(endOfLog(path))(t)
	must.Do(t, os.WriteFile(path, []byte("before\nsince\n"), 0o600))
	for after, want := range map[string]string{"": "before\nsince\n", end: "since\n"} {
		log := must.Get(openLog(path, after))(t)
		t.Cleanup(func() { log.Close() })
		if text, err := io.ReadAll(log); err != nil || string(text) != want {
			t.Errorf("after %q: %q, %v; want %q", after, text, err, want)
		}
	}
	if _, err := openLog(path, "yesterday"); err == nil {
		t.Error("no error for an end that is none")
	}
}

// TestLog_offsetThroughSupervisor uses a fake engine that only records its arguments.
func TestLog_offsetThroughSupervisor(t *testing.T) {
	t.Parallel()
	c, calls := recorded(t, RabbitMQ)
	socket := filepath.Join(shortTempDir(t), "s")
	listener := must.Get(net.Listen("unix", socket))(t)
	server := httptest.NewUnstartedServer(newSupervisor(c, SuperviseOptions{}).routes())
	_ = server.Listener.Close() // httptest's default listener
	server.Listener = listener
	server.Start()
	defer server.Close()
	remote, up, err := attachTo(t.Context(), socket)
	if !up || err != nil {
		t.Fatal(up, err)
	}
	ends := remote.LogEnds(t.Context())
	must.Do(t, remote.CopyLogs(t.TempDir(), ends))
	if last := (*calls)[len(*calls)-1]; ends[RabbitMQ] == "" || !slices.Contains(last, "--since="+ends[RabbitMQ]) {
		t.Errorf("of a log that ended at %q, docker is asked for %q", ends[RabbitMQ], last)
	}
}
