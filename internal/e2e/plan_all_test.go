//go:build all

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// The peak is so low that one instance is enough on any machine. A second instance starts only after the first could
// have shown a level rate.
//
//nolint:paralleltest // its saturated runs starve other tests, whose load in turn keeps its rate from levelling
func TestPlan_measuresAProfile(t *testing.T) {
	args, out := inventoryExample(t), t.TempDir()
	late := filepath.Join(t.TempDir(), "late.sh")
	const script = `mkdir "$0.$(echo "$AMQP_URL" | cksum)" 2>/dev/null || sleep 20; exec "$1"`
	must.Do(t, os.WriteFile(late, []byte(script), 0o644))
	args = append(args, set("service.command=[sh, "+late+", "+filepath.Join(filepath.Dir(args[1]), "service")+"]")...)
	c := sharedServers(t).call(slices.Concat([]string{"plan", args[1]}, args[slices.Index(args, "--set"):], busy,
		[]string{"--rate", "1", "--peak", "2", "--peak-for", "1h", "--slo", model.OldestPath + "<15m", "--json", "-o", out})...)
	c.env = append(c.env, "TMPDIR="+t.TempDir()) // for a machine lock of its own
	c.timeout = 12 * time.Minute                 // on a noisy machine, each of its runs may take two minutes
	end := spillway(t, c)
	var answer plan.Plan
	if err := json.Unmarshal([]byte(end.stdout), &answer); err != nil || end.code != 0 || answer.Fleet.Size().Instances != 1 {
		t.Fatalf("exit %d, %v; want one instance:\n%s", end.code, err, end.output())
	}
	if q := answer.Fleet.Queues; q.Work != "inventory.orders" || q.Parking == "" || *answer.Fleet.Prefetch != 16 || answer.Connections == nil || answer.Demand.PerMessage.Commits == nil {
		t.Errorf("the runs did not show the queues, the prefetch or the demand:\n%s", end.stdout)
	}
	first := must.Get(upgrade.ReadResult(filepath.Join(out, "run-01")))(t)
	if first.Service.Path.Limits == nil {
		t.Error("the run did not record the limits of the work queue")
	}
	if b := first.Backlog; !b.ToppedUp || b.Messages <= 55 {
		t.Errorf("its backlog of 55 messages was not topped up: %+v", b)
	}
	if second := must.Get(upgrade.ReadResult(filepath.Join(out, "run-02")))(t); *second.Service.Connections <= *first.Service.Connections {
		t.Error("the run of two instances did not wait for the second")
	}
	for _, name := range []string{"run-01/result.json", "scaledobject.yaml", "alerts.yaml", "report.html"} {
		must.Get(os.Stat(filepath.Join(out, name)))(t)
	}
}
