//go:build all

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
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
	const twoCommits = "create temporary table if not exists scratch (); " + // it delays the end of a session
		claimSQL + "; if found then commit; " + reserveSQL + "; end if"
	o, end := drillProcedure(t, "lost-commit-response", twoCommits, "{effects: [stock.reserved]}", 4)
	if o.Checks.Named(result.CheckEffects).Status != result.CheckFail || o.Evidence["commits_held"] != 2 {
		t.Errorf("%+v\n%s", o, end.output())
	}
}

func TestCrashAfterCommit_findsCounterThatIsAddedToTwice(t *testing.T) {
	t.Parallel()
	o, end := drillProcedure(t, "crash-after-commit", claimSQL+"; "+reserveSQL, "{effects: [stock.reserved]}", 4)
	if o.Checks.Named(result.CheckDuplicates).Status != result.CheckFail || o.Evidence["commits_held"] != 1 {
		t.Errorf("%+v\n%s", o, end.output())
	}
}
