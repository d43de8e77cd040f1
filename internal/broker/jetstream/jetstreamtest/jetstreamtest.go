//go:build all

// Package jetstreamtest starts NATS servers with custom settings for tests.
package jetstreamtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"spillway/internal/stack"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

var readyLog = regexp.MustCompile(`(?s)client connections on (127\.0\.0\.1:\d+).*Server is ready`)

// Start starts a server that is stopped when the test ends, and returns its host and port.
// jetstreamConfig goes into the jetstream block of the server's configuration, and config at its
// top level; other settings keep their defaults.
func Start(t *testing.T, jetstreamConfig, config string) string {
	t.Helper()
	dir := t.TempDir()
	file, log := filepath.Join(dir, "nats.conf"), filepath.Join(dir, "log")
	text := fmt.Sprintf("listen: \"127.0.0.1:-1\"\nlog_file: %q\njetstream { store_dir: %q, %s }\n%s\n", log, dir, jetstreamConfig, config)
	must.Do(t, os.WriteFile(file, []byte(text), 0o600))
	program := must.Get(stack.Program(stack.SourceAuto, os.Getenv("SPILLWAY_STACK_ROOT"), stack.JetStream))(t)
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), program, "--config", file) // other cleanups still need the server after t.Context is cancelled
	cmd.Stderr = os.Stderr
	ended := must.Get(child.Start(cmd))(t)
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), <-ended })
	for timeout, poll := time.After(time.Minute), time.Tick(10*time.Millisecond); ; {
		logged, _ := os.ReadFile(log) // it may not exist yet
		if found := readyLog.FindSubmatch(logged); found != nil {
			return string(found[1])
		}
		select {
		case <-poll:
		case <-timeout:
			t.Fatalf("NATS is not ready:\n%s", logged)
		}
	}
}
