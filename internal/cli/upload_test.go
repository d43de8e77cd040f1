package cli

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

func TestUpload_validatedBeforeRun(t *testing.T) {
	t.Parallel()
	used := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(used, "letter.txt"), nil, 0o600))
	for name, row := range map[string]struct {
		args []string
		code int
		want string
	}{
		"no address":           {[]string{"--upload", "secret"}, result.ExitUsage, "--upload: invalid URL"},
		"a host of others":     {[]string{"--upload", "https://b.test/secret"}, result.ExitEnvironment, `--upload: host "b.test" is not on this machine; add --allow-host b.test`},
		"one that was allowed": {[]string{"--upload", "https://b.test/secret", "--allow-host", "b.test", "-o", used}, result.ExitUsage, "is not empty; choose a new one with -o"},
		"one that ends before": {[]string{"--upload", "http://127.0.0.1:1/o?Signature=secret&Expires=1"}, result.ExitUsage, "--upload: the URL expires at 1970-"},
	} {
		var out strings.Builder
		a := &app{stdout: &out, stderr: &out, files: traffic.Files{}, getenv: func(string) string { return "" }}
		root := a.newRoot()
		root.SetArgs(append([]string{"run", "steady"}, row.args...))
		err := root.ExecuteContext(t.Context())
		if exit.Code(err) != row.code || !strings.Contains(err.Error(), row.want) || strings.Contains(err.Error()+out.String(), "secret") {
			t.Errorf("%s: exit %d with %v, want %d with %q", name, exit.Code(err), err, row.code, row.want)
		}
	}
}

func TestUpload_failureChangesExitCodeOnlyOfPass(t *testing.T) {
	t.Parallel()
	storage := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer storage.Close()
	interrupted, stop := context.WithCancel(t.Context())
	stop()
	for _, row := range []struct {
		of, code int
		want     string
	}{
		{result.ExitPass, result.ExitEnvironment, "they were not uploaded to 127.0.0.1, hence exit code 6: the server responded 403"},
		{result.ExitMissed, result.ExitMissed, "they were not uploaded to 127.0.0.1: the server responded 403"},
	} {
		u := uploadFlag{address: storage.URL + "/secret"}
		must.Do(t, u.check(nil))
		res := &result.Result{Dir: t.TempDir(), Run: result.Run{ID: "run-1", ExitCode: row.of}}
		err := runExit(res, u.sendRun(interrupted, res, t.Output()))
		if exit.Code(err) != row.code || !strings.Contains(err.Error(), row.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("after exit code %d: %d with %v, want %d with %q", row.of, exit.Code(err), err, row.code, row.want)
		}
	}
}
