// Package api checks that the public Go packages stay compatible with every release. It is a module
// of its own, so that spillway does not depend on apidiff.
//
// Each directory in testdata is a release, named by its commit:
//
//	api.zip     export data of the public packages
//	main.go     a program of another module, written against that release
//	output.txt  what the program printed with that release
//
// Only -update, which writes api.zip and output.txt, needs the Git history.
package api

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

var update = flag.Bool("update", false, "write api.zip and output.txt of each release from its commit")

const (
	root           = "../.."
	exceptionsFile = "exceptions.txt"
)

// TestReleases fails on an incompatible change that is not an exception, and on a stale exception.
func TestReleases(t *testing.T) {
	t.Parallel()
	current := loadModule(t, root, nil)
	exceptions := readExceptions(t)
	for _, release := range releases(t) {
		if *update {
			writeModule(t, release, loadModule(t, checkout(t, release), nil))
		}
		for _, change := range incompatibleChanges(t, release, current) {
			if _, listed := exceptions[change]; !listed {
				t.Errorf("incompatible change; keep the old name in the package's deprecated.go:\n%s", change)
			}
			exceptions[change] = true
		}
	}
	for change, found := range exceptions {
		if !found {
			t.Errorf("stale exception; remove it from %s:\n%s", exceptionsFile, change)
		}
	}
}

func TestRemovedNameIsDetected(t *testing.T) {
	t.Parallel()
	file, err := filepath.Abs(filepath.Join(root, "workers", "breaker", "deprecated.go"))
	check(t, err)
	broken := loadModule(t, root, map[string][]byte{file: []byte("package breaker\n")})
	const want = "fa378d8 ./workers/breaker.(*Breaker).Generation: removed"
	if _, listed := readExceptions(t)[want]; listed || !slices.Contains(incompatibleChanges(t, "fa378d8", broken), want) {
		t.Errorf("the check does not fail with %q", want)
	}
}

// incompatibleChanges returns what apidiff reports, each line prefixed with the release.
func incompatibleChanges(t *testing.T, release string, current *apidiff.Module) (changes []string) {
	t.Helper()
	for _, change := range apidiff.ModuleChanges(readModule(t, release), current).Changes {
		if !change.Compatible {
			changes = append(changes, release+" "+change.Message)
		}
	}
	slices.Sort(changes)
	return changes
}

// readExceptions returns the lines of the exceptions file, all mapped to false.
func readExceptions(t *testing.T) map[string]bool {
	t.Helper()
	lines := map[string]bool{}
	for line := range strings.Lines(readFile(t, exceptionsFile)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			lines[line] = false
		}
	}
	return lines
}

func releases(t *testing.T) (commits []string) {
	t.Helper()
	entries, err := os.ReadDir("testdata")
	check(t, err)
	for _, entry := range entries {
		commits = append(commits, entry.Name())
	}
	return commits
}

// checkout returns a temporary directory with the files of a commit.
func checkout(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	archive := filepath.Join(t.TempDir(), "release.tar")
	run(t, root, "git", "archive", "-o", archive, commit)
	run(t, dir, "tar", "-xf", archive)
	return dir
}

// run returns the standard output of a command.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return string(data)
}

func writeFile(t *testing.T, content string, path ...string) {
	t.Helper()
	check(t, os.WriteFile(filepath.Join(path...), []byte(content), 0o644))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
