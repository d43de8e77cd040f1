//go:build all

package e2e

import (
	"slices"
	"testing"
)

// TestLostAcks_duplicateOnlyWithoutIdempotence gives the service one message at a time, so each
// closed connection causes exactly one redelivery.
func TestLostAcks_duplicateOnlyWithoutIdempotence(t *testing.T) {
	t.Parallel()
	const dropped = 3
	for name, row := range map[string]struct {
		changes []change
		exit    int
		doubles int64
	}{
		"idempotent":    {},
		"no unique key": {[]change{{"schema.sql", "text PRIMARY KEY,\n    processed_at", "text NOT NULL,\n    processed_at"}}, 4, dropped},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := sharedServers(t)
			args := slices.Concat(inventoryExample(t, row.changes...), []string{"-r", "30", "-z", "5s"},
				set("service.env.WORKERS=1", "service.env.PREFETCH=1", "faults=[{kind: service.lost-ack, from: 500ms, for: 2s, times: 3}]"))
			r := runProfile(t, call{args: args, env: s.env()}, row.exit)
			if row.exit != 0 {
				s.discard(t, r.Run.ID)
			}
			if acks, rounds := r.evidence(t, "service.lost-ack", "acks_dropped"), r.evidence(t, "service.lost-ack", "rounds"); acks != dropped || rounds != dropped {
				t.Errorf("%v acks dropped in %v rounds, want %d", acks, rounds, dropped)
			}
			if m := r.Messages; m.Applied != 150 || m.Delivered != 150+dropped || m.DuplicateEffects != row.doubles {
				t.Errorf("account %+v, want 150 applied, %d more deliveries and %d duplicate effects", m, dropped, row.doubles)
			}
		})
	}
}
