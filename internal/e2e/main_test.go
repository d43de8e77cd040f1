//go:build servers

// Package e2e tests the entire program: the binary is built once and run against real servers, as a
// user would run it. The package contains only tests.
//
// Runs without server faults share the servers of SPILLWAY_TEST_URI, SPILLWAY_TEST_MANAGEMENT and
// SPILLWAY_TEST_POSTGRES, each with its own virtual host and schema. Tests that stop or kill
// servers lease an exclusive stack (see takeStack), or let `spillway run` start one.
//
// The main paths have the build tag servers, and the other scenarios the tag all.
package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"spillway/internal/stack"
)

// suite is the state that all tests share. TestMain writes it before the first test; it is
// read-only after that.
var suite struct {
	repository string // directory with go.mod
	binary     string // cmd/spillway, built from this tree
	scratch    string // temporary directory, also for the programs that tests build

	servers stack.Candidate // where stacks get their servers
}

func TestMain(m *testing.M) { os.Exit(testMain(m)) }

func testMain(m *testing.M) int {
	flag.Parse()
	if parallel := flag.Lookup("test.parallel"); parallel.Value.String() == strconv.Itoa(runtime.GOMAXPROCS(0)) {
		_ = parallel.Value.Set(strconv.Itoa(max(maxParallel, runtime.GOMAXPROCS(0)))) // a number is always valid
	}
	dir, err := os.MkdirTemp("", "spillway-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	if err := prepare(dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	for _, p := range ownStacks {
		p.stack <- nil
	}
	slots.free = slotCount()
	code := m.Run()
	if err := stopOwnStacks(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// prepare fills in suite. It builds spillway unless SPILLWAY_TEST_EXECUTABLE names it.
func prepare(scratch string) (err error) {
	suite.scratch = scratch
	if suite.repository, err = filepath.Abs("../.."); err != nil {
		return err
	}
	if suite.servers, err = stack.Pick(context.Background(), stack.Options{Root: os.Getenv("SPILLWAY_STACK_ROOT")}); err != nil {
		return err
	}
	if suite.servers.NeedsInstall {
		return errors.New("the servers are not installed: run make setup")
	}
	if suite.binary = os.Getenv("SPILLWAY_TEST_EXECUTABLE"); suite.binary != "" {
		return nil
	}
	suite.binary = filepath.Join(scratch, "spillway")
	return build(suite.repository, "./cmd/spillway", suite.binary)
}

// build compiles a program in a source tree. Omitting DWARF speeds up linking, and disabling cgo
// shares the build cache with `make build`.
func build(tree, program, binary string, flags ...string) error {
	args := append([]string{"build", "-buildvcs=false", "-ldflags=-w", "-o", binary}, flags...)
	cmd := exec.Command("go", append(args, program)...)
	cmd.Dir, cmd.Env = tree, append(os.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", tree, err, output)
	}
	return nil
}
