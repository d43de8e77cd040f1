//go:build linux && all

package e2e

import (
	"context"
	"crypto/rand"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestVerdict_passRequiresCompletedWork(t *testing.T) {
	t.Parallel()
	const noEffects = "service.done.effects=select message_id, count(*) from reservations where false group by 1"
	for name, row := range map[string]workCase{
		"a threshold allows parking": {
			changes: []change{unreadableOrder}, sets: []string{"thresholds=[messages.parked<=120]"}, line: "PASS  inventory: " + allAccounted + "; 120 parked",
		},
		"invalid messages are parked": {
			sets: []string{"load.bad=[{kind: bad-json, share: 1}]"}, line: "PASS  inventory: " + allAccounted + "; 120 parked",
		},
		"it acks late": {
			variant: "acks-late", sets: []string{"service.env.PREFETCH=1000"}, line: "PASS  inventory: " + allAccounted,
		},
		"it never acks": {
			variant: "never-acks", sets: []string{"service.env.PREFETCH=1000"},
			exit: 3, line: "FAIL  inventory: 120 applied messages were never acked and returned to the work queue when the service stopped",
		},
		"it handles messages without an effect": {
			sets: []string{noEffects, "expect.without_effect=3"},
			exit: 3, line: "FAIL  inventory: 120 messages were recorded as handled without an effect",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row.check(t)
		})
	}
}

func TestLead_rejectsMemberOnOtherServers(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	refused := func(t *testing.T, role, variable, want string, args ...string) {
		workers := map[string]int{"work": 1}[role]
		x := startLead(t, s, 1-workers, workers, short(args...)...)
		member, lead := x.join(role, "stray", variable).wait(), x.lead.wait()
		if lead.code != 6 || member.code != 6 || !strings.Contains(lead.stderr, want) {
			t.Errorf("the lead ended with %d and the member with %d, want 6 and %q:\n%s%s", lead.code, member.code, want, lead.output(), member.output())
		}
		s.checkCleanedUp(t, x.lead.capture(`run (\S+):`))
	}
	t.Run("another database", func(t *testing.T) {
		refused(t, "work", "SPILLWAY_POSTGRES="+s.emptyDatabase(t).postgres, "stray: database: the run's schema is missing")
	})
	t.Run("another broker", func(t *testing.T) {
		other := "SPILLWAY_URI=" + stackServers(t, takeStack(t).env()).uri
		refused(t, "load", other, "stray: broker: ")                                      // it lacks the virtual host
		refused(t, "load", other, "stray: broker: ", set("topology.isolation=prefix")...) // it lacks the queue
	})
}

// emptyDatabase returns the servers with a new database in the address.
func (s shared) emptyDatabase(t *testing.T) shared {
	t.Helper()
	name, conn := "e2e_"+strings.ToLower(rand.Text()), s.connect(t)
	must.Get(conn.Exec(t.Context(), "create database "+name))(t)
	t.Cleanup(func() { must.Get(conn.Exec(context.Background(), "drop database "+name+" with (force)"))(t) })
	return s.database(t, name)
}
