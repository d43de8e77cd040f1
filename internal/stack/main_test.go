//go:build linux

package stack

import (
	"flag"
	"os"
	"runtime"
	"strconv"
	"testing"

	"spillway/internal/sys/child"
	"spillway/internal/testutil/leaktest"
)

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
	leaktest.Main(m)
}
