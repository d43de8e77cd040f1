// Package programtest builds the programs that tests run, and tells them which sample or study to run.
package programtest

import (
	"cmp"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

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

// Seed returns the seed of a test's sample. It is fixed, unless a study sets SPILLWAY_TEST_SEED.
func Seed(t *testing.T) uint64 {
	t.Helper()
	return must.Get(strconv.ParseUint(cmp.Or(os.Getenv("SPILLWAY_TEST_SEED"), "1"), 10, 64))(t)
}

// Study skips a test unless the study of that name runs it.
func Study(t *testing.T, name string) {
	t.Helper()
	if os.Getenv("SPILLWAY_TEST_STUDY") != name {
		t.Skipf("part of make lab STUDY=%s", name)
	}
}

// Budget returns a function that reports whether the time of a study, SPILLWAY_TEST_BUDGET from now, is over.
// Outside a study, it never is.
func Budget(t *testing.T) (isOver func() bool) {
	t.Helper()
	budget := must.Get(time.ParseDuration(cmp.Or(os.Getenv("SPILLWAY_TEST_BUDGET"), "0")))(t)
	began := time.Now()
	return func() bool { return budget > 0 && time.Since(began) > budget }
}

// Rotated returns the cases from a drawn one on, so that studies with a budget reach all in turn. Related cases stay neighbours.
func Rotated[T any](t *testing.T, cases []T) []T {
	t.Helper()
	first := rand.New(rand.NewPCG(Seed(t), 0)).IntN(len(cases))
	return slices.Concat(cases[first:], cases[:first])
}
