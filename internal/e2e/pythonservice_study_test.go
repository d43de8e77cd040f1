//go:build all

package e2e

import (
	"strings"
	"testing"

	"spillway/internal/testutil/programtest"
)

// The counter is the example's only effect, and its rows name no message.
func TestPythonExample_twoCommitsLoseEffect(t *testing.T) {
	programtest.Study(t, "frameworks")
	t.Parallel()
	env := takeStack(t).env()
	env = append(env, "PYTHONPATH="+pythonPackages(t))
	for defect, want := range map[string]struct {
		code int
		text string
	}{"none": {0, "nothing lost, equal rows in processed_messages, stock"}, "two-commits": {4, "did not take effect"}} {
		args := []string{"drill", "examples/inventory-python/spillway.yaml", "--only", "crash-after-commit", "--quiet", "-o", t.TempDir()}
		end := spillway(t, call{dir: suite.repository, env: env, args: append(args, set("service.count=1", "service.env.DEFECT="+defect)...)})
		if t.Log(end.stdout); end.code != want.code || !strings.Contains(strings.Join(strings.Fields(end.stdout), " "), want.text) {
			t.Errorf("%s: exit %d, want %d and %q\n%s", defect, end.code, want.code, want.text, end.stderr)
		}
	}
}
