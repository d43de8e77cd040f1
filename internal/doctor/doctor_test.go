package doctor

import (
	"path/filepath"
	"testing"
	"time"

	"spillway/internal/broker/drivers"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/run"
	"spillway/internal/run/serverset"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
	"spillway/profiles"
)

func TestLeftovers_onlyOldRuns(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	for name, want := range map[string]bool{
		"20260304t050506-ab12":  true,
		"20260304t050507-ab12":  true,
		"20260304t050508-ab12":  false, // less than a minute old
		"20260304t050600-ab12":  false,
		"20260399t050506-ab12":  false, // no date
		"production":            false,
		"20260304t050506-ab12x": false,
		"":                      false,
	} {
		if got := isOldRun(name, now); got != want {
			t.Errorf("%q: %v, want %v", name, got, want)
		}
	}
	if id := experiment.NewRunID(now); !isOldRun(id, now.Add(time.Hour)) {
		t.Errorf("%q, as runs are named, is not known for one", id)
	}
}

func TestDoctor_checksDiskOfNearestExistingDir(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if got := nearestExistingDir(filepath.Join(dir, "a", "b")); got != dir {
		t.Errorf("got %q, want %q", got, dir)
	}
	if got := nearestExistingDir("not/there"); got != "." {
		t.Errorf("got %q, want the current folder", got)
	}
}

func TestExamine_requiresOnlyTheFaultsOfTheProfile(t *testing.T) {
	t.Parallel()
	closed := porttest.Closed(t)
	servers := &serverset.Spec{External: run.Servers{
		Broker:   drivers.Address{Broker: profile.BrokerRabbitMQ, URIs: []string{"amqp://" + closed + "/"}, Management: []string{"http://" + closed}},
		Postgres: "postgres://" + closed + "/d",
	}}
	processes := []profile.Set{{Path: "workers.processes", Value: "1"}} // they bypass the proxy, so nothing can replace postgres.stop
	for name, want := range map[string]string{"outage": Missing, "steady": Note} {
		p := must.Get(profile.Parse(must.Get(profiles.Resolve(name))(t), processes))(t)
		checks := must.Get(Examine(t.Context(), Options{Profile: p, Servers: servers}))(t)
		conditions := map[string]string{}
		for _, c := range checks {
			conditions[c.Area+": "+c.Name] = c.Condition
		}
		if conditions["faults: postgres.stop"] != want || conditions["database: answers"] != Missing || Ready(checks) {
			t.Errorf("%s: want postgres.stop to be %s, and no database, in %v", name, want, conditions)
		}
	}
}
