package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// procedureService returns a run of a service without service.done that runs a PL/pgSQL block for each
// message, with its id in m.
func procedureService(t *testing.T, block string, settings ...string) call {
	t.Helper()
	schema := "id text primary key, at timestamptz default now()); create table stock as select 0 reserved; create table audit (entry text); " +
		"create procedure handle(m text) language plpgsql as $$ begin " + block + "; end $$; select (1"
	return declaringService(t, schema, arrayBody, slices.Concat([]string{"service.done={}", "service.env.INSERT=call handle($1)"}, settings)...)
}

const (
	claimSQL   = "insert into orders values (m) on conflict do nothing"
	reserveSQL = "update stock set reserved = reserved + 2"
)

func TestCommits_endTheLatency(t *testing.T) {
	t.Parallel()
	long(t)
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
	long(t)
	for block, settled := range map[string]int64{reserveSQL: 100, "if m not like '%000000000a' then " + claimSQL + "; end if": 1} {
		r := runProfile(t, procedureService(t, block), 0)
		if r.Known("messages.lost") || r.Checks.Named(result.CheckLoss).Status != result.CheckUnknown || r.Messages.Settled != settled {
			t.Errorf("%s: checks %+v, account %+v; want loss unknown, and %d settled", block, r.Checks, r.Messages, settled)
		}
	}
}

func TestCommits_showAnEarlyAck(t *testing.T) {
	t.Parallel()
	long(t)
	for ackFirst, want := range map[string]bool{"yes": true, "no": false} {
		r := runProfile(t, procedureService(t, claimSQL+"; perform pg_sleep(0.01)", "service.env.ACK_FIRST="+ackFirst), 0)
		if got := slices.ContainsFunc(r.Findings, func(f result.Finding) bool { return f.Code == result.CodeAckBeforeCommit }); got != want {
			t.Errorf("ACK_FIRST=%s: findings %+v", ackFirst, r.Findings)
		}
	}
}

func TestBacklog_drainsDespiteUnnamedMessage(t *testing.T) {
	t.Parallel()
	long(t)
	r := runProfile(t, procedureService(t, "if m not like '%000000000a' then "+claimSQL+"; end if", "load={backlog: 100, rate: 0, duration: 5m}"), 0)
	if r.Backlog.DrainSeconds == nil || r.Messages.Applied != 99 {
		t.Errorf("backlog %+v, account %+v; want a drain time, and 99 applied", r.Backlog, r.Messages)
	}
}

func TestCommits_surviveRestartOfTheDatabase(t *testing.T) {
	t.Parallel()
	long(t)
	c := procedureService(t, claimSQL, "load={rate: 25, duration: 4s}", "faults=[{kind: postgres.stop, from: 1s, for: 500ms}]")
	c.env = takeStack(t).env()
	if r := runProfile(t, c, 0); r.Messages.Applied != 100 || r.Commits() == nil || r.Commits().Count != 100 {
		t.Errorf("account %+v, commits %+v; want each of 100 once", r.Messages, r.Commits())
	}
}

// drillProcedure runs one drill of a procedureService on servers of spillway's own.
func drillProcedure(t *testing.T, name, block, writes string, want int) (drill.Result, exitResult) {
	t.Helper()
	c, dir := procedureService(t, block, "service.writes="+writes, "load.rate=30"), t.TempDir()
	c.args[0], c.env = "drill", takeStack(t).env()
	c.args = append(c.args, "--only", name, "-o", filepath.Join(dir, "out"), "--json", filepath.Join(dir, "drills.json"))
	end := spillway(t, c)
	var document struct{ Drills []drill.Result }
	if end.code != want || json.Unmarshal(must.Get(os.ReadFile(filepath.Join(dir, "drills.json")))(t), &document) != nil {
		t.Fatalf("exit %d, want %d\n%s", end.code, want, end.output())
	}
	return document.Drills[0], end
}

func TestLostCommitResponse_findsClaimAndEffectInTwoCommits(t *testing.T) {
	t.Parallel()
	long(t)
	const twoCommits = "create temporary table if not exists scratch (); " + // it delays the end of a session
		claimSQL + "; if found then commit; " + reserveSQL + "; end if"
	o, end := drillProcedure(t, "lost-commit-response", twoCommits, "{effects: [stock.reserved]}", 4)
	if o.Checks.Named(result.CheckEffects).Status != result.CheckFail || o.Evidence["commits_held"] != 2 {
		t.Errorf("%+v\n%s", o, end.output())
	}
}

func TestCrashAfterCommit_findsCounterThatIsAddedToTwice(t *testing.T) {
	t.Parallel()
	long(t)
	o, end := drillProcedure(t, "crash-after-commit", claimSQL+"; "+reserveSQL, "{effects: [stock.reserved]}", 4)
	if o.Checks.Named(result.CheckDuplicates).Status != result.CheckFail || o.Evidence["commits_held"] != 1 {
		t.Errorf("%+v\n%s", o, end.output())
	}
}

// No row of this service names a message, so the series goes on only if the counter is listed as an effect.
func TestDuplicateDelivery_findsListedCounterWithoutIDs(t *testing.T) {
	t.Parallel()
	long(t)
	o, end := drillProcedure(t, "duplicate-delivery", reserveSQL, "{effects: [stock.reserved]}", 4)
	if o.Checks.Named(result.CheckDuplicates).Status != result.CheckFail {
		t.Errorf("%+v\n%s", o, end.output())
	}
}

func TestDrill_stopsAtUnlistedCounterWithoutIDs(t *testing.T) {
	t.Parallel()
	long(t)
	if _, end := drillProcedure(t, "duplicate-delivery", reserveSQL, "{}", 5); !strings.Contains(end.stdout, "duplicate delivery  not run") {
		t.Errorf("the series did not stop\n%s", end.output())
	}
}

func TestDrill_asksAboutRepeatedWrite(t *testing.T) {
	t.Parallel()
	long(t)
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
	long(t)
	_, end := drillProcedure(t, "steady-load", "insert into audit values ('got ' || m); "+claimSQL, "{}", 0)
	if want := "put it under service: writes: {effects: [audit"; !strings.Contains(end.stdout, want) {
		t.Errorf("no %q in\n%s", want, end.stdout)
	}
}
