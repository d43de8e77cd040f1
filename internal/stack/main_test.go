//go:build linux

package stack

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"go.uber.org/goleak"

	"spillway/internal/sys/child"
	"spillway/internal/testutil/leaktest"
)

// executable is the spillway binary under test. TestMain builds it, unless it is given a path.
var executable = os.Getenv(executableVariable)

const executableVariable = "SPILLWAY_TEST_EXECUTABLE"

// atOnce is the number of parallel tests. Most of them wait for servers.
const atOnce = 4

func TestMain(m *testing.M) {
	if child.IsSupervisor() { // of a server that tests start
		os.Exit(child.RunSupervisor(FreeSharedMemory))
	}
	if os.Getenv(machineVariable) != "" {
		os.Exit(installMain())
	}
	flag.Parse()
	if parallel := flag.Lookup("test.parallel"); parallel.Value.String() == strconv.Itoa(runtime.GOMAXPROCS(0)) {
		_ = parallel.Value.Set(strconv.Itoa(max(atOnce, runtime.GOMAXPROCS(0)))) // cannot fail for a number
	}
	made := ""
	if executable == "" {
		var err error
		if made, err = os.MkdirTemp("", "stack"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		executable = filepath.Join(made, "spillway")
		build := exec.CommandContext(context.Background(), "go", "build", "-o", executable, "spillway/cmd/spillway")
		build.Stderr = os.Stderr
		if err := build.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "build spillway for the tests:", err)
			os.Exit(1)
		}
	}
	leaktest.Main(m, goleak.Cleanup(func(code int) {
		os.RemoveAll(made)
		os.Exit(code)
	}))
}
