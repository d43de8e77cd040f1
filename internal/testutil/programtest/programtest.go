// Package programtest builds the programs that tests run, and gives them the seed of their sample.
package programtest

import (
	"hash/fnv"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"spillway/internal/testutil/must"
)

// Spillway returns the path of spillway. It builds that unless SPILLWAY_TEST_EXECUTABLE names it.
func Spillway(t *testing.T) string {
	t.Helper()
	if built := os.Getenv("SPILLWAY_TEST_EXECUTABLE"); built != "" {
		return built
	}
	return Build(t, "spillway/cmd/spillway")
}

// Build compiles a program into a directory of its own, which is removed when the test ends.
func Build(t *testing.T, program string) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), filepath.Base(program))
	cmd := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", binary, program)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", program, err, output)
	}
	return binary
}

// Seed returns SPILLWAY_TEST_SEED, or else a number that depends on the commit.
func Seed(t *testing.T) (n uint64) {
	t.Helper()
	if text := os.Getenv("SPILLWAY_TEST_SEED"); text != "" {
		n = must.Get(strconv.ParseUint(text, 10, 64))(t)
	} else {
		commit, _ := exec.CommandContext(t.Context(), "git", "rev-parse", "HEAD").Output() // outside a clone, any seed will do
		hash := fnv.New32()
		hash.Write(commit)
		n = uint64(hash.Sum32())
	}
	t.Logf("this sample is SPILLWAY_TEST_SEED=%d", n)
	return n
}
