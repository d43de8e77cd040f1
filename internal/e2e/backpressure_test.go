//go:build all

package e2e

import "testing"

func TestSlowDependency_breakerParksNothing(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for name, row := range map[string]struct {
		args []string
		code int
	}{
		"in a process, without a breaker": {set("workers.processes=1"), 3},
		"with a breaker":                  {[]string{"--breaker"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			skipSlot(t) // 50 messages a second
			r := runProfile(t, call{args: append([]string{"run", "slow-dependency"}, row.args...), env: s.env()}, row.code)
			if (r.Messages.Parked == 0) != (row.code == 0) || r.Faults[0].Evidence["calls_slowed"] == 0 {
				t.Errorf("%d parked, with the evidence %v", r.Messages.Parked, r.Faults[0].Evidence)
			}
			if row.code != 0 {
				s.discard(t, r.Run.ID)
			}
		})
	}
}
