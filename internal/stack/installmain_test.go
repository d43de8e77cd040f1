//go:build linux

package stack

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

// machineVariable makes the test binary install Prometheus. Its value replaces sharedDir, because
// the real one may already contain servers.
const machineVariable = "SPILLWAY_TEST_SHARED_DIR"

// installMain is the main function in that mode. Its argument is "try", "install", "optional" for
// JetStream with an optional Prometheus, or a root to install from.
func installMain() int {
	sharedDir = os.Getenv(machineVariable)
	syscall.Umask(0o077)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	o, do := Options{Services: []string{Prometheus}, Source: SourceRoot, Progress: os.Stdout}, Install
	switch os.Args[1] {
	case "try":
		do = TryInstall
	case "optional":
		o.Services = []string{JetStream, Prometheus}
		o.OptionalPrometheus = true
	}
	if err := do(ctx, o); err != nil {
		fmt.Fprintln(o.Progress, err)
		return 1
	}
	picked, err := Pick(ctx, o)
	fmt.Fprintln(o.Progress, picked, err)
	return 0
}

// openTempDir returns a temporary directory that is accessible to servers started by root.
func openTempDir(t *testing.T) string {
	t.Helper()
	dir := shortTempDir(t)
	must.Do(t, os.Chmod(dir, 0o755))
	return dir
}
