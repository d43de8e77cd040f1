//go:build all

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// pythonPackages installs the Python example's dependencies, and returns their directory.
func pythonPackages(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	needed := filepath.Join(suite.repository, "examples", "inventory-python", "requirements.txt")
	install := exec.Command("python3", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--target", dir, "-r", needed)
	if output, err := install.CombinedOutput(); err != nil {
		t.Fatalf("this test needs Python 3.15 with pip, and PyPI: %v\n%s", err, output)
	}
	return dir
}

// The example's profile is shortened and run from the repository root, as users run it. The outage
// sends messages through a retry queue.
func TestPythonExample_losesNothing(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env() // take a slot first: installing packages uses CPU time that other tests need
	env = append(env, "PYTHONPATH="+pythonPackages(t))
	r := runProfile(t, call{dir: suite.repository, env: env, args: []string{
		"run", "examples/inventory-python/spillway.yaml", "-r", "50", "-z", "4s", "--set", "service.count=2", "--set", "faults=[{kind: postgres.stop, from: 1s, for: 1s}]",
	}}, 0)
	r.noErrors(t)
	if m := r.Messages; m.Offered != 200 || m.Applied != 200 || m.RetriesScheduled == 0 {
		t.Errorf("account %+v, want all of 200 messages applied, some of them after a retry", m)
	}
	if c := r.Commits(); c == nil || c.Count != 200 { // a second effect would be a further commit
		t.Errorf("commits %+v, want one for each message", c)
	}
}
