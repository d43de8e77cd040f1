//go:build all

package e2e

import (
	"slices"
	"testing"

	"spillway/internal/result"
)

// Each attempt has a new idempotency key, so a refused call that counted would be a duplicate.
func TestDependency_refusedCallsHaveNoEffect(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.env.API={{dependency}}", "service.env.UNTIL_OK=yes",
		"service.dependency={down: 0.2, busy: 0.2, time: 1ms, slots: 1}", "faults=[{kind: dependency.down, from: 0s, for: 2s}]"), 0)
	want := []result.Effects{{Source: "http", Total: 100, Fewest: 1, Most: 1}}
	if f := r.Faults[0]; r.Messages.Applied != 100 || !slices.Equal(r.Service.Effects, want) || f.Evidence["calls_refused"] == 0 || f.Storm.Outcome == "" {
		t.Errorf("account %+v, effects %+v, fault %+v; want one effect each", r.Messages, r.Service.Effects, f)
	}
}
