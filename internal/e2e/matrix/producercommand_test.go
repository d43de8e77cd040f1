//go:build all

package matrix

import (
	"os"
	"os/exec"
	"testing"

	"spillway/internal/broker/brokertest"
)

// producerCommand returns the start of a command spillway drill on the shared servers.
func producerCommand(t *testing.T, spillway string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), spillway, "drill")
	cmd.Env = append(os.Environ(), "SPILLWAY_URI="+brokertest.SharedServerURI(t, "SPILLWAY_TEST_URI"),
		"SPILLWAY_POSTGRES="+brokertest.SharedServerURI(t, "SPILLWAY_TEST_POSTGRES"), "SPILLWAY_MANAGEMENT="+os.Getenv("SPILLWAY_TEST_MANAGEMENT"))
	return cmd
}
