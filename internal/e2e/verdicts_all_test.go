//go:build all

package e2e

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

// withoutDatabase returns the environment with only the broker's addresses.
func (s shared) withoutDatabase() []string {
	return slices.DeleteFunc(s.env(), func(pair string) bool { return strings.HasPrefix(pair, "SPILLWAY_POSTGRES=") })
}

// No database is given: if the run needed one, it would start one and report it.
func TestRun_invalidWithoutDatabase(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, call{args: short("--set", "inbox.strategy=none"), env: s.withoutDatabase()}, 5)
	if r.Verdict != result.Invalid {
		t.Errorf("verdict %q, want invalid", r.Verdict)
	}
	if message := r.finding(t, "account"); message != "not audited: this run has no database" {
		t.Errorf("finding %q", message)
	}
	m := r.Messages
	if m.Offered != shortOffers || m.Confirmed != shortOffers || m.Delivered != shortOffers || m.NotAudited != shortOffers || m.Applied != 0 || m.Lost != 0 {
		t.Errorf("account %+v, want all confirmed, delivered, and not audited", m)
	}
	if r.Environment.Postgres.Version != "" || r.Inbox.CommitsPerSecond != nil || r.Signals.PoolWaitSeconds != nil {
		t.Errorf("PostgreSQL %q, %v commits/s, pool wait %v: want none of a database that is not there",
			r.Environment.Postgres.Version, r.Inbox.CommitsPerSecond, r.Signals.PoolWaitSeconds)
	}
}

// The run has real servers and a database; only the schedule is missing. Confirms take 500 ms, so
// that the two confirm windows, which fill immediately, are not refilled thousands of times.
func TestRun_flagsClosedLoopLoad(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, call{args: short("-z", "3s", "-c", "60", "--set", "load.warmup=0s", "--set", "load.mode=closed", "--set", "load.publishers=2",
		"--set", "faults=[{kind: network.delay, target: broker, delay: 500ms, from: 0s, for: 3s}]"), env: s.env()}, 0)
	if r.Run.LoadMode != "closed" || !strings.Contains(r.finding(t, "closed-load"), "no schedule") {
		t.Errorf("load mode %q, findings %v", r.Run.LoadMode, r.Findings)
	}
	m := r.Messages
	if m.Offered < 120 || m.Confirmed != m.Offered || m.Applied != m.Offered || m.Shed != 0 || m.DuplicateEffects != 0 {
		t.Errorf("account %+v, want all that was offered applied", m)
	}
	if r.Signals.CatchUp.Policy != "none" || r.Signals.CatchUp.Late != 0 {
		t.Errorf("catch-up %+v, want none", r.Signals.CatchUp)
	}
}

func TestRun_notAuditedWithoutObservers(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, call{args: short("--observers", "off", "--set", "inbox.strategy=none"), env: s.env()}, 5)
	if message := r.finding(t, "account"); message != "not audited: all messages, because the run had no observers" {
		t.Errorf("finding %q", message)
	}
	m := r.Messages
	if m.Offered != shortOffers || m.Confirmed != shortOffers || m.NotAudited != shortOffers || m.Publishes != shortOffers {
		t.Errorf("account %+v, want all confirmed and not audited", m)
	}
	if r.Latency.Confirm != nil || len(r.Publish.SentEachSecond) != 0 {
		t.Errorf("confirm latency %v, sent each second %v: want none without observers", r.Latency.Confirm, r.Publish.SentEachSecond)
	}
}
