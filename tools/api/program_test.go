package api

import (
	"path/filepath"
	"testing"
)

// TestPrograms runs the program of each release against this tree, and expects the output that it
// had with the release. That covers what apidiff cannot see: behaviour, and the members of aliases.
func TestPrograms(t *testing.T) {
	t.Parallel()
	for _, release := range releases(t) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			if *update {
				writeFile(t, runProgram(t, release, checkout(t, release)), "testdata", release, "output.txt")
			}
			if got, want := runProgram(t, release, root), readFile(t, "testdata", release, "output.txt"); got != want {
				t.Errorf("output:\n%s\nwith the release:\n%s", got, want)
			}
		})
	}
}

// runProgram runs a release's program in a new module that depends on the spillway in tree.
func runProgram(t *testing.T, release, tree string) string {
	t.Helper()
	tree, err := filepath.Abs(tree)
	check(t, err)
	dir := t.TempDir()
	writeFile(t, readFile(t, "testdata", release, "main.go"), dir, "main.go")
	writeFile(t, readFile(t, tree, "go.mod"), dir, "go.mod") // the same versions, so nothing is resolved
	writeFile(t, readFile(t, tree, "go.sum"), dir, "go.sum")
	run(t, dir, "go", "mod", "edit", "-module=example.com/outside", "-require=spillway@v0.0.0", "-replace=spillway="+tree)
	return run(t, dir, "go", "run", ".")
}
