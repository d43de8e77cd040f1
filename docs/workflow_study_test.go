//go:build all

package docs_test

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

// serviceProfile returns the profile of a saturated service with the given handler duration.
func serviceProfile(mean string) map[string]string {
	return map[string]string{"load/spillway.yaml": "name: service\nload: {rate: 250, warmup: 1s, duration: 4s}\n" +
		"workers: {count: 1, concurrency: 8, service: {mean: " + mean + "}}\nexpect: {busy_machine: true}\n"}
}

// TestAWorkflowStopsASlowerServiceAlone runs complete jobs with an empty cache. They share only Go's
// caches and the servers, to avoid downloads.
func TestAWorkflowStopsASlowerServiceAlone(t *testing.T) { //nolint:paralleltest // it measures
	programtest.Study(t, "workflows")
	for service, run := range workflows {
		for _, row := range []struct {
			mean, verdict string
			code          int
			runs          []string
		}{
			{"40ms", "PASS", 0, []string{"calibration", "a", "b"}},
			{"60ms", "FAIL", 3, []string{"calibration"}}, // the simulation decides
		} {
			t.Run(service+" "+row.verdict, func(t *testing.T) {
				r := newRunner(t, serviceProfile("40ms"), serviceProfile(row.mean))
				r.env = append(r.env, ourCaches(t)...)
				r.serveComments("[]", http.StatusCreated)
				run(r)
				if summary, _ := os.ReadFile(r.summary); r.code != row.code || !strings.HasPrefix(string(summary), "**"+row.verdict) {
					t.Errorf("exit %d, want %d and %s in the summary %q; log:\n%s", r.code, row.code, row.verdict, summary, r.log)
				}
				must.Get(os.Stat(filepath.Join(r.artifacts, "report.html")))(t)
				for _, dir := range row.runs {
					must.Get(os.Stat(filepath.Join(r.artifacts, dir, "01", "result.json")))(t)
				}
			})
		}
	}
}

// ourCaches are the locations of Go's module and build caches, and of the server root.
func ourCaches(t *testing.T) []string {
	t.Helper()
	cache := must.Get(os.UserCacheDir())(t)
	paths := strings.Split(string(must.Get(exec.CommandContext(t.Context(), "go", "env", "GOMODCACHE", "GOCACHE").Output())(t)), "\n")
	return []string{"XDG_CACHE_HOME=" + cache, "GOMODCACHE=" + paths[0], "GOCACHE=" + paths[1], "GOFLAGS=" + os.Getenv("GOFLAGS"), "TMPDIR=" + os.Getenv("TMPDIR")}
}
