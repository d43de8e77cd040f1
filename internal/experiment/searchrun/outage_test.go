package searchrun

import (
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/console"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/run"
	"spillway/internal/testutil/must"
)

func TestAdaptOutage_namesTheInjectedFault(t *testing.T) {
	t.Parallel()
	p := must.Get(loader.Read("outage", nil))(t)
	for postgres, want := range map[string]string{"": profile.FaultPostgresStop, "postgres://127.0.0.1/given": profile.FaultReset} {
		var log strings.Builder
		rn := &experiment.Runner{Panel: console.NewPanel(console.PanelOptions{Out: &log}), Servers: run.Servers{Postgres: postgres}}
		s := search.ForOutage(search.Outage{Profile: p, Fault: p.Faults[0]}, time.Minute)
		adaptOutage(rn, s)
		rn.Panel.Close()
		probe := s.ProfileFor(3)
		if f := probe.Faults[0]; s.Goal.(search.Outage).Fault.Kind != want || !f.IsDatabaseOutage() || f.For != 3*time.Second {
			t.Errorf("on %q, a run has %+v, want %s", postgres, f, want)
		}
		if replaced := postgres != ""; slices.Contains(probe.Adapted, profile.ResetNote) != replaced || strings.Contains(log.String(), profile.ResetNote) != replaced {
			t.Errorf("on %q, the profile notes %q, and the log %q", postgres, probe.Adapted, log.String())
		}
	}
}
