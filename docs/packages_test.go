package docs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// programAndOutput matches a Go program, and the output that follows it.
var programAndOutput = regexp.MustCompile("(?s)```go\n(.*?)```\n\n```text\n(.*?)```")

// The examples run in another module, which cannot import what is internal.
func TestPackageREADMEs_examplesRunInAnotherModule(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"loadgen", "workers"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			readme := must.Get(os.ReadFile(filepath.Join("..", name, "README.md")))(t)
			example := programAndOutput.FindSubmatch(readme)
			if example == nil {
				t.Fatal("the README has no program with its output")
			}

			if got := runGo(t, newModule(t, example[1]), "run", "."); got != string(example[2]) {
				t.Errorf("output:\n%s\nin the README:\n%s", got, example[2])
			}
		})
	}
}

// newModule returns the directory of a module that has the program, and depends on this checkout.
func newModule(t *testing.T, program []byte) string {
	t.Helper()
	checkout := must.Get(filepath.Abs(".."))(t)
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "main.go"), program, 0o644))

	for _, name := range []string{"go.mod", "go.sum"} { // the same versions, so nothing is downloaded
		data := must.Get(os.ReadFile(filepath.Join(checkout, name)))(t)
		must.Do(t, os.WriteFile(filepath.Join(dir, name), data, 0o644))
	}
	runGo(t, dir, "mod", "edit", "-module=example.com/outside", "-require=spillway@v0.0.0", "-replace=spillway="+checkout)
	return dir
}

// runGo runs the go command in dir, and returns its standard output.
func runGo(t *testing.T, dir string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}
