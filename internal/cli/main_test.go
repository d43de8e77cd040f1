package cli

import (
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/sys/child"
)

func TestMain(m *testing.M) {
	if child.IsSupervisor() { // the watchdog of a server that doctor starts
		os.Exit(child.RunSupervisor(stack.FreeSharedMemory))
	}
	if child.IsMonitored() {
		os.Exit(child.RunMonitored(misbehave))
	}
	if os.Getenv(monitorVariable) != "" {
		code, _ := Monitor(os.Args[1:], os.Stderr)
		os.Exit(code)
	}
	os.Exit(m.Run())
}
