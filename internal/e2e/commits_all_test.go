//go:build all

package e2e

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestCommits_endTheLatency(t *testing.T) {
	t.Parallel()
	for _, done := range []string{"{}", `{sql: "select id, at from orders"}`} {
		r := runProfile(t, procedureService(t, claimSQL+"; perform pg_sleep(0.015)", "service.done="+done), 0)
		if r.Service.LatencyEnd != result.EndCommit || r.Messages.Applied != 100 || r.Checks.Named(result.CheckLoss).Status != result.CheckPass {
			t.Errorf("service.done=%s: latency ends at %q, account %+v", done, r.Service.LatencyEnd, r.Messages)
		}
		if inside := r.Stages.Unseen; inside == nil || *inside < 0.015 {
			t.Errorf("service.done=%s: stages %+v, want the 15 ms of the transaction", done, r.Stages)
		}
	}
}

func TestCommits_proveNoLossOfUnnamedMessages(t *testing.T) {
	t.Parallel()
	for block, settled := range map[string]int64{reserveSQL: 100, "if m not like '%000000000a' then " + claimSQL + "; end if": 1} {
		r := runProfile(t, procedureService(t, block), 0)
		if r.Known("messages.lost") || r.Checks.Named(result.CheckLoss).Status != result.CheckUnknown || r.Messages.Settled != settled {
			t.Errorf("%s: checks %+v, account %+v; want loss unknown, and %d settled", block, r.Checks, r.Messages, settled)
		}
	}
}

func TestCommits_showAnEarlyAck(t *testing.T) {
	t.Parallel()
	for ackFirst, want := range map[string]bool{"yes": true, "no": false} {
		r := runProfile(t, procedureService(t, claimSQL+"; perform pg_sleep(0.01)", "service.env.ACK_FIRST="+ackFirst), 0)
		if got := slices.ContainsFunc(r.Findings, func(f result.Finding) bool { return f.Code == result.CodeAckBeforeCommit }); got != want {
			t.Errorf("ACK_FIRST=%s: findings %+v", ackFirst, r.Findings)
		}
	}
}

func TestBacklog_drainsDespiteUnnamedMessage(t *testing.T) {
	t.Parallel()
	r := runProfile(t, procedureService(t, "if m not like '%000000000a' then "+claimSQL+"; end if", "load={backlog: 100, rate: 0, duration: 5m}"), 0)
	if r.Backlog.DrainSeconds == nil || r.Messages.Applied != 99 {
		t.Errorf("backlog %+v, account %+v; want a drain time, and 99 applied", r.Backlog, r.Messages)
	}
}

func TestCommits_surviveRestartOfTheDatabase(t *testing.T) {
	t.Parallel()
	c := procedureService(t, claimSQL, "load={rate: 25, duration: 4s}", "faults=[{kind: postgres.stop, from: 1s, for: 500ms}]")
	c.env = takeStack(t).env()
	if r := runProfile(t, c, 0); r.Messages.Applied != 100 || r.Commits() == nil || r.Commits().Count != 100 {
		t.Errorf("account %+v, commits %+v; want each of 100 once", r.Messages, r.Commits())
	}
}

// No row of this service names a message, so the series goes on only if the counter is listed as an effect.
func TestDuplicateDelivery_findsListedCounterWithoutIDs(t *testing.T) {
	t.Parallel()
	o, end := drillProcedure(t, "duplicate-delivery", reserveSQL, "{effects: [stock.reserved]}", 4)
	if o.Checks.Named(result.CheckDuplicates).Status != result.CheckFail {
		t.Errorf("%+v\n%s", o, end.output())
	}
}

func TestDrill_passesOnEqualCounters(t *testing.T) {
	t.Parallel()
	o, end := drillProcedure(t, "serialization-failure", reserveSQL, "{effects: [stock.reserved]}", 0)
	if !strings.Contains(o.Summary, "equal counters") || !strings.Contains(o.Checks.Named(result.CheckLoss).Evidence, "a loss and a duplicate could cancel out") {
		t.Errorf("%+v\n%s", o, end.output())
	}
}

func TestDrill_failsACounterThatMissesAMessage(t *testing.T) {
	t.Parallel()
	o, end := drillProcedure(t, "deadlock", reserveSQL+"; exception when deadlock_detected then null", "{effects: [stock.reserved]}", 4)
	if o.Checks.Named(result.CheckEffects).Status != result.CheckFail {
		t.Errorf("%+v\n%s", o, end.output())
	}
}

func TestDrill_asksOnceAndGoesOn(t *testing.T) {
	t.Parallel()
	const countsDeliveries = "insert into audit values ('got ' || m); commit; " + claimSQL
	_, end := drillProcedure(t, "duplicate-delivery,serialization-failure,deadlock", countsDeliveries, "{effects: [orders]}", 5)
	if strings.Count(end.stdout, "does not say whether that is an effect") != 1 || !strings.Contains(strings.Join(strings.Fields(end.stdout), " "), "2 drills nothing else was found") {
		t.Errorf("want one question, and one row for the other drills\n%s", end.output())
	}
}

func TestDrill_stopsAtUnlistedCounterWithoutIDs(t *testing.T) {
	t.Parallel()
	if _, end := drillProcedure(t, "duplicate-delivery", reserveSQL, "{}", 5); !strings.Contains(end.stdout, "duplicate delivery  not run") {
		t.Errorf("the series did not stop\n%s", end.output())
	}
}

func TestDrill_asksAboutRepeatedWrite(t *testing.T) {
	t.Parallel()
	o, end := drillProcedure(t, "duplicate-delivery", "insert into audit values ('got ' || m); "+claimSQL, "{}", 5)
	for _, want := range []string{"more than in a reference run", "]: 2 rows, reference 1 row", "writes: {effects: [audit]}", "writes: {ignore: [audit]}"} {
		if !strings.Contains(end.stdout, want) {
			t.Errorf("no %q in\n%s", want, end.stdout)
		}
	}
	timeline := spillway(t, call{args: strings.Fields(o.Details)[1:]}).stdout
	if strings.Count(timeline, "audit (insert)") != 2 || strings.Contains(timeline, "got ") {
		t.Errorf("want both commits, and no value of a row:\n%s", timeline)
	}
}

func TestDrill_draftsWrites(t *testing.T) {
	t.Parallel()
	_, end := drillProcedure(t, "steady-load", "insert into audit values ('got ' || m); "+claimSQL, "{}", 0)
	if want := "put it under service: writes: {effects: [audit"; !strings.Contains(end.stdout, want) {
		t.Errorf("no %q in\n%s", want, end.stdout)
	}
}
