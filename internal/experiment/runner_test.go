package experiment

import (
	"errors"
	"io"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

func TestMergeRequirements_returnsUnion(t *testing.T) {
	t.Parallel()
	cluster := &profile.Profile{Inbox: profile.Inbox{Strategy: profile.InboxNone}, Topology: profile.Topology{Nodes: 3, Management: "full"}}
	database := &profile.Profile{Inbox: profile.Inbox{Strategy: "batch"}, Topology: profile.Topology{Nodes: 1, Management: "none"}}
	for _, union := range []*profile.Profile{mergeRequirements(cluster, database), mergeRequirements(database, cluster)} {
		if union.Topology.Nodes != 3 || !union.NeedsDatabase() || union.Topology.Management != "full" {
			t.Errorf("%d nodes, database %v, management %s", union.Topology.Nodes, union.NeedsDatabase(), union.Topology.Management)
		}
	}
	if cluster.NeedsDatabase() || database.Topology.Nodes != 1 {
		t.Error("a profile was changed")
	}
}

// The directory was moved to a larger machine.
func TestCheckSameMachine_rejectsRunsOfAnotherHost(t *testing.T) {
	t.Parallel()
	runs := resulttest.Runs(3, 40, 1)
	rn := &Runner{}
	runs[2].Environment.Host.CPUs = 8
	must.Do(t, errors.Join(rn.checkSameMachine(runs[0]), rn.checkSameMachine(runs[1])))
	if err := rn.checkSameMachine(runs[2]); exit.Code(err) != result.ExitUsage || !strings.Contains(err.Error(), "choose another directory with -o: host.cpus: 2 vs 8") {
		t.Errorf("%v", err)
	}
}

func TestBuild_refusesToOverwrite(t *testing.T) {
	t.Parallel()
	built := func(flag string) *profile.Profile {
		return &profile.Profile{Service: profile.UserService{Build: []string{"make", flag}, Command: []string{"./service"}}}
	}
	if err := new(Builder).Build(t.Context(), io.Discard, built("FAST=1"), built("FAST=0")); !errors.Is(err, errTwoBuilds) {
		t.Error(err)
	}
}
