package run

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

func TestJournal_warnsOfUnsavedTimelines(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "missing")
	r := &run{servers: serversOf(&Options{Profile: steady(t, "100"), Dir: dir, RunID: "id"}), outputDir: outputDir{dir: dir}, clock: event.NewClock(), secrets: &secret.Set{}}
	must.Do(t, r.addJournal())
	j := r.parts[0].(*journalPart)
	j.Arrived(event.Arrival{Seq: 7})
	var f validate.Findings
	f.Broken("lost", "lost")
	j.Report(&lifecycle.Facts{Exceptions: slices.Values([]account.Exception{{Seq: 7, Problems: account.Lost}})}, &result.Result{Dir: dir}, &f)
	all := f.All()
	if len(all) != 2 || !strings.HasSuffix(all[0].Message(), journal.IDSuffix("id", 7)) || all[1].Severity != result.Warning || all[1].Code != result.CodeTimelinesUnsaved {
		t.Errorf("findings %+v, want the id without a command, and a warning", all)
	}
}

func TestJournal_isOffWithoutObservers(t *testing.T) {
	t.Parallel()
	r := &run{servers: servers{Env: envOf(&Options{Unobserved: true})}}
	if err := r.addJournal(); err != nil || len(r.parts) > 0 {
		t.Errorf("parts %v, %v", r.parts, err)
	}
}
