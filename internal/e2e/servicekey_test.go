package e2e

import (
	"testing"
)

// TestABusinessKeyFindsDoubleEffects has a table with nothing but an integer order id, and a service that is not idempotent.
func TestABusinessKeyFindsDoubleEffects(t *testing.T) {
	t.Parallel()
	long(t)
	r := runProfile(t, declaringService(t, "id integer", `[[{{seq}}, 1], {}, {}]`,
		`service.done={sql: select id from orders, key: "{{seq}}"}`, "publish.replay={share: 0.2, after: 200ms}"), 4)
	r.finding(t, "duplicate-effects")
	if m := r.Messages; m.Applied != 100 || m.Lost != 0 || m.DuplicateEffects == 0 {
		t.Errorf("account %+v, want 100 applied, some of them twice", m)
	}
	sharedServers(t).discard(t, r.Run.ID)
}
