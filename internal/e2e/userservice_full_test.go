//go:build full

package e2e

import (
	"slices"
	"testing"
)

func TestService_survivesAFreeze(t *testing.T) {
	t.Parallel()
	args := slices.Concat(inventoryExample(t), []string{"-r", "50", "-z", "4s"}, set("faults=[{kind: service.freeze, from: 1s, for: 2s}]"))
	r := runProfile(t, call{args: args, env: sharedServers(t).env()}, 0)
	r.noErrors(t)
	if frozen := r.evidence(t, "service.freeze", "processes_frozen"); frozen != 1 || r.Messages.Applied != 200 {
		t.Errorf("%v processes were frozen, and the account is %+v; want 1, and 200 applied", frozen, r.Messages)
	}
}
