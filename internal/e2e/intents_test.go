//go:build linux && all

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"spillway/internal/testutil/must"
)

// The relay is killed after a call and before recording it. Its replacement claims the remaining
// rows when their lease expires, and the service deduplicates the repeated calls.
func TestIntentRelay_reusesKeyAfterKill(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	dir := filepath.Join(t.TempDir(), "out")
	p := start(t, call{args: short("-z", endless, "--set", "effect={kind: http, via: intent}", "-o", dir), env: s.env()})
	p.awaitValidSample()
	killRelayAfterACall(t, s, p)
	p.signal(syscall.SIGINT)
	r := readRun(t, p.wait(), dir, 130)
	service, deaths := r.Effect.Service, r.Effect.RelayDeaths
	if deaths == nil || *deaths != 1 {
		t.Fatalf("%v relays died, want one", deaths)
	}
	if service.Effects != r.Messages.Offered || service.Duplicates+service.Missing+service.Unapplied != 0 || service.Calls <= service.Effects {
		t.Errorf("%d offered; the service: %+v", r.Messages.Offered, service)
	}
}

// blockNotes makes every update of had_at wait for an advisory lock, which the session that runs it
// keeps. Claims and inserts are not blocked.
const blockNotes = `
select pg_advisory_lock('effect_intent'::regclass::oid::bigint);
create function block_note() returns trigger language plpgsql as $$
begin
    perform pg_advisory_xact_lock_shared(tg_relid::bigint);
    return new;
end $$;
create trigger block_note before update of had_at on effect_intent for each row execute function block_note()`

// blockedNotes selects the backends that wait for that lock.
const blockedNotes = `from pg_locks where locktype = 'advisory' and objid = 'effect_intent'::regclass and not granted`

// killRelayAfterACall kills the relay when it has recorded some effects and is blocked on recording
// another: the service has responded to that call, but the database does not show it.
func killRelayAfterACall(t *testing.T, s shared, p *process) {
	t.Helper()
	db := s.connect(t)
	exec := func(sql string) { must.Get(db.Exec(t.Context(), sql))(t) }
	await := func(what, query string) {
		eventually(t, what, func() (found bool) {
			must.Do(t, db.QueryRow(t.Context(), query).Scan(&found))
			return found
		})
	}
	exec("set search_path to " + pgx.Identifier{"spillway_" + p.capture(runLine.String())}.Sanitize())
	await("noted effects", "select count(had_at) >= 16 from effect_intent")
	exec(blockNotes)
	await("a blocked note", "select count(*) > 0 "+blockedNotes)
	relays := slices.DeleteFunc(descendants(t, p.cmd.Process.Pid), func(child proc) bool { return !strings.HasPrefix(child.arguments, "spillway intents") })
	if len(relays) != 1 {
		t.Fatalf("relays: %v, want one", relays)
	}
	must.Do(t, syscall.Kill(relays[0].pid, syscall.SIGKILL))
	// A backend that waits for a lock does not notice that its client is gone, and would commit the
	// note.
	exec(fmt.Sprintf("select pg_terminate_backend(pid, %d) %s", waitTimeout.Milliseconds(), blockedNotes))
	exec("select pg_advisory_unlock_all()")
}
