//go:build linux && servers

package e2e

import (
	"regexp"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

func TestDrill_passesAndCleansUp(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	end := spillway(t, call{args: append([]string{"drill", "poison", "-o", t.TempDir()}, set("load.duration=4s")...), env: env})
	if end.code != 0 || !regexp.MustCompile(`(?im)^.*(poison.*\bpass|\bpass.*poison)`).MatchString(end.stdout) {
		t.Errorf("exit %d, want 0 and a pass\n%s", end.code, end.output())
	}
	s := stackServers(t, env)
	if left := append(s.vhosts(t), s.schemas(t, "spillway_")...); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// vhosts returns the virtual hosts that runs created.
func (s shared) vhosts(t *testing.T) []string {
	t.Helper()
	return must.Get(s.api(t).ListVhosts(t.Context(), rabbit.VhostPrefix))(t)
}
