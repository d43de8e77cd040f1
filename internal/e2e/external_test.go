//go:build servers

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestOutage_refusedIfOtherInstancesBypassTheProxy(t *testing.T) {
	t.Parallel()
	c := sharedServers(t).call(append(outage("outage"), "--work-instances", "1", "-o", filepath.Join(t.TempDir(), "out"))...)
	c.env = append(c.env, "SPILLWAY_TOKEN="+strings.Repeat("0123456789abcdef", 4))
	wantExit(t, spillway(t, c), result.ExitEnvironment, "network.reset cannot replace postgres.stop")
}
