package cli

import (
	"errors"
	"io"
	"testing"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/run"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
)

func TestClaim_keepsStopsApartFromResets(t *testing.T) {
	t.Parallel()
	a := &app{stdout: io.Discard, stderr: io.Discard, getenv: func(string) string { return "" }}
	outage := must.Get(loader.Read("outage", nil))(t)
	dir := t.TempDir()
	given := run.Servers{Postgres: "postgres://127.0.0.1/given"}
	must.Do(t, claim(t.Context(), a, given, dir, outage))
	must.Do(t, claim(t.Context(), a, given, dir, outage)) // the same command continues
	if err := claim(t.Context(), a, run.Servers{}, dir, outage); !errors.Is(err, compare.ErrOtherProfile) {
		t.Errorf("runs that stop the database get the error %v", err)
	}
}

func TestGate_baselineOfRunsOnAGivenDatabase(t *testing.T) {
	t.Parallel()
	recorded := must.Get(must.Get(loader.Read("outage", nil))(t).ForExternalDatabase())(t)
	dir := t.TempDir()
	now := time.Now()
	must.Do(t, gate.Accept(owned.Dir{Path: dir}, gate.Content{Profile: profile.Marshal(recorded)}, gate.Acceptance{At: now, Until: now.AddDate(0, 0, 1), Reason: "first"}))
	a := &app{stderr: io.Discard, getenv: func(string) string { return "" }}
	cmd := newGate(a)
	f := &gateFlags{baseline: dir}
	f.pairs.servers.flags = cmd.Flags()
	for side, p := range must.Get(openBaselineGate(a, cmd, []string{"outage"}, f))(t).Profiles {
		if kind := p.Faults[0].Kind; kind != profile.FaultReset {
			t.Errorf("side %s has the fault %s", side, kind)
		}
	}
}
