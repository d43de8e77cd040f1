package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// pushTo runs push, and returns its exit code and all that it printed.
func pushTo(t *testing.T, url string, env map[string]string, paths ...string) (int, string) {
	t.Helper()
	var out strings.Builder
	secrets := &secret.Set{}
	a := &app{stdout: &out, stderr: &out, getenv: func(name string) string { return env[strings.TrimPrefix(name, remoteWritePrefix)] }}
	err := runPush(secret.NewContext(t.Context(), secrets), a, paths, &remoteWriteFlag{url, time.Second}, false)
	return exit.Code(err), secrets.Redact(fmt.Sprint(out.String(), err))
}

// runsToPush returns a directory with the runs "new" and "old", in that order by name.
func runsToPush(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for i, id := range []string{"old", "new"} {
		res := must.Get(upgrade.ReadResult("../result/testdata"))(t)
		res.Run.ID, res.Run.StartedAt = id, res.Run.StartedAt.Add(time.Duration(i)*time.Second)
		must.Do(t, os.MkdirAll(filepath.Join(dir, "runs", id), 0o755))
		must.Do(t, result.Write(filepath.Join(dir, "runs", id), res))
	}
	return dir
}

func TestPush_sendsOldestFirstAndContinuesPastTooOldRun(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && requests.Add(1) == 1 {
			w.WriteHeader(http.StatusBadRequest)
			io.WriteString(w, "out of bounds")
		}
	}))
	defer server.Close()
	dir := runsToPush(t)
	code, out := pushTo(t, server.URL, nil, dir, filepath.Join(dir, "runs", "new"))
	for _, want := range []string{"old: failed after 0 samples", "new: pushed", "pushed 1 of 2 runs", "out_of_order_time_window", "has no series.csv"} {
		if code != result.ExitEnvironment || !strings.Contains(out, want) {
			t.Errorf("exit %d, want 6 and %q in\n%s", code, want, out)
		}
	}
}

func TestPush_sendsAndMasksCredentials(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "token")
	must.Do(t, os.WriteFile(file, []byte("\uFEFFt0ken-in-file\r\n"), 0o600))
	for want, env := range map[string]map[string]string{
		"Bearer t0ken-in-file team": {"TOKEN_FILE": file, "TENANT": "team"},
		"Basic bWU6aHVudGVyMg== ":   {"USERNAME": "me", "PASSWORD": "hunter2"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			got := r.Header.Get("Authorization") + " " + r.Header.Get("X-Scope-OrgID")
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			w.WriteHeader(http.StatusUnauthorized)
			io.WriteString(w, "rejected "+got)
		}))
		code, out := pushTo(t, server.URL, env, runsToPush(t))
		server.Close()
		if code != result.ExitEnvironment || !strings.Contains(out, "HTTP 401") || strings.Contains(out, strings.Fields(want)[1]) {
			t.Errorf("exit %d with\n%s", code, out)
		}
	}
}

func TestPush_rejectsIntervalOutOfRange(t *testing.T) {
	t.Parallel()
	for _, interval := range []string{"0", "500ms", "3m"} {
		code, _, errs := runCommand(t, "", "push", t.TempDir(), "--remote-write", "http://127.0.0.1:1", "--remote-write-interval", interval)
		if code != result.ExitUsage || !strings.Contains(errs, "want 1s to 2m") {
			t.Errorf("%s: exit %d with %s", interval, code, errs)
		}
	}
}

func TestPush_usageErrors(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request was sent") }))
	defer server.Close()
	host := server.Listener.Addr().String()
	for _, tc := range []struct {
		url  string
		env  map[string]string
		want string
	}{
		{"", nil, "give --remote-write URL"},
		{host, nil, "invalid URL"},
		{"http://me:hunter2@" + host, nil, "must not contain credentials"},
		{server.URL + "?token=hunter2", nil, "must not contain credentials"},
		{server.URL, map[string]string{"PASSWORD": "hunter2"}, "needs $SPILLWAY_REMOTE_WRITE_USERNAME"},
		{server.URL, map[string]string{"TOKEN": "hunter2", "USERNAME": "me"}, "one kind of authentication"},
		{server.URL, map[string]string{"TOKEN": "hunter2", "TOKEN_FILE": "token"}, "unset one"},
		{server.URL, map[string]string{"TOKEN": "hunter2\nmore"}, "several lines"},
		{server.URL, map[string]string{"TOKEN_FILE": filepath.Join(t.TempDir(), "none")}, "no such file"},
		{server.URL, nil, "no result.json in or below"},
	} {
		if code, out := pushTo(t, tc.url, tc.env, t.TempDir()); code != 2 || !strings.Contains(out, tc.want) || strings.Contains(out, "hunter2") {
			t.Errorf("exit %d with %q, want 2 with %q", code, out, tc.want)
		}
	}
}
