package api

import (
	"path/filepath"
	"regexp"
	"testing"
)

// TestPrograms runs the program of each release against this tree, and expects the output that it
// had with the release. That covers what apidiff cannot see: behaviour, and the members of aliases.
func TestPrograms(t *testing.T) {
	t.Parallel()
	for _, release := range releases(t) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			program := readFile(t, "testdata", release, "main.go")
			if *update {
				writeFile(t, runProgram(t, program, checkout(t, release)), "testdata", release, "output.txt")
			}
			if got, want := runProgram(t, program, root), readFile(t, "testdata", release, "output.txt"); got != want {
				t.Errorf("output:\n%s\nwith the release:\n%s", got, want)
			}
		})
	}
}

// readmeExample matches a program and its output.
var readmeExample = regexp.MustCompile("(?s)```go\n(.*?)```\n\n```text\n(.*?)```")

// TestREADMEs runs the example of each package's README in another module, which cannot import what is internal.
func TestREADMEs(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"loadgen", "workers"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			example := readmeExample.FindStringSubmatch(readFile(t, root, name, "README.md"))
			if example == nil {
				t.Fatal("the README has no program with its output")
			}
			if got := runProgram(t, example[1], root); got != example[2] {
				t.Errorf("output:\n%s\nin the README:\n%s", got, example[2])
			}
		})
	}
}

// runProgram runs the text of a main.go in a new module that depends on the spillway in tree.
func runProgram(t *testing.T, program, tree string) string {
	t.Helper()
	tree, err := filepath.Abs(tree)
	check(t, err)
	dir := t.TempDir()
	writeFile(t, program, dir, "main.go")
	writeFile(t, readFile(t, tree, "go.mod"), dir, "go.mod") // the same versions, so nothing is resolved
	writeFile(t, readFile(t, tree, "go.sum"), dir, "go.sum")
	run(t, dir, "go", "mod", "edit", "-module=example.com/outside", "-require=spillway@v0.0.0", "-replace=spillway="+tree)
	return run(t, dir, "go", "run", ".")
}
