//go:build all

package docs_test

import (
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/programtest"
)

// TestAWorkflowFillsTheCacheAlone runs the job of the default branch with an empty cache.
func TestAWorkflowFillsTheCacheAlone(t *testing.T) { //nolint:paralleltest // it would disturb the test that measures
	programtest.Study(t, "workflows")
	for service, run := range workflows {
		r := newRunner(t, serviceProfile("40ms"), nil)
		r.env = append(r.env, ourCaches(t)...)
		r.env = append(r.env, "SPILLWAY_STACK_ROOT="+os.Getenv("SPILLWAY_STACK_ROOT"))
		r.push("main", noCommit)
		run(r)
		binary := filepath.Join(r.workspace, ".cache", "bin", "spillway")
		if service == "GitHub" {
			binary = filepath.Join(r.temp, "spillway-bin", "spillway")
		}
		if _, err := os.Stat(binary); r.code != 0 || err != nil || (service == "GitHub" && !r.saved) {
			t.Errorf("%s: exit %d, binary %v, saved %v; log:\n%s", service, r.code, err, r.saved, r.log)
		}
	}
}
