//go:build linux && servers

package stack

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

// TestAlertRules runs each alert's test series through promtool, which ships with the stack's
// Prometheus.
func TestAlertRules(t *testing.T) {
	t.Parallel()
	picked := installed(t, Prometheus)
	found := must.Get(install(t.Context(), Options{Services: []string{Prometheus}, Source: picked.Source, Root: picked.Root}))(t)
	cmd := exec.Command(filepath.Join(filepath.Dir(found.programs["prometheus"]), "promtool"), "test", "rules", "alerts_test.yml")
	if picked.Source == SourceHost && !exists(cmd.Path) {
		t.Skip("this Prometheus on PATH came without promtool")
	}
	cmd.Dir = t.TempDir()
	for _, file := range []string{"compose/" + alertRulesFile, "testdata/alerts_test.yml"} {
		must.Do(t, os.WriteFile(filepath.Join(cmd.Dir, filepath.Base(file)), must.Get(os.ReadFile(file))(t), 0o644))
	}
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
