//go:build all

package e2e

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

// The broker restarts, which must neither lose nor duplicate an event.
func TestService_doneByEvents(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	args := append(inventoryExample(t), "-z", "3s", "--set", "service.done={event: {exchange: inventory}}", "--set", "load.shed_after=3m",
		"--set", "faults=[{kind: broker.restart, from: 1s, for: 1s}]")
	schema := filepath.Join(suite.repository, exampleDir, "schema.sql")
	events := filepath.Join(suite.repository, "internal/e2e/testdata/inventory/reserved-events.sql")
	r := runProfile(t, call{args: append(args, set("setup.sql=["+schema+", "+events+"]")...), env: env}, 0)
	r.noErrors(t)
	if m := r.Messages; m.Offered != 300 || m.Applied != 300 || m.DuplicateEffects != 0 || r.Latency.Sojourn == nil || r.Latency.Sojourn.Count != 300 {
		t.Errorf("account %+v, sojourn %+v; want 300 applied", m, r.Latency.Sojourn)
	}
}

// The service is already running, and the run has no database. A second run subscribes to its
// events and is killed.
func TestService_uncheckedWithoutDoneSignal(t *testing.T) {
	t.Parallel()
	u, dir := setUpInUse(t), filepath.Join(t.TempDir(), "load")
	env := []string{"SPILLWAY_URI=" + u.uri, "SPILLWAY_MANAGEMENT=" + u.management}
	if end := spillway(t, call{args: []string{"init", "--running", "--queue", "inventory.orders", dir}, env: env}); end.code != 0 {
		t.Fatalf("exit %d: %s", end.code, end.output())
	}
	must.Do(t, os.Rename(filepath.Join(u.example, "order.json"), filepath.Join(dir, "message.json")))
	u.serve(t)
	args := []string{"run", filepath.Join(dir, "spillway.yaml"), "-r", "50", "-z", "6s", "--set", someParked} // rates need several polls, one per second
	r := runProfile(t, call{args: args, env: env}, 0)
	r.finding(t, "effects-not-checked")
	if m := r.Messages; m.Settled+m.Parked != 300 || m.Parked < 36 || m.Applied != 0 || r.Rates.Applied != nil || r.Rates.Settled == nil {
		t.Errorf("account %+v and rates %+v; want 300 settled or parked, the latter one in four", m, r.Rates)
	}
	if strings.Contains(r.stdout, "accounted for") || !strings.Contains(r.stdout, "left the queues, and their effects were not checked") {
		t.Errorf("it says\n%s", r.stdout)
	}

	p := start(t, call{args: append(args, "-z", "5m", "--set", "service.done={event: {exchange: inventory}}"), env: env})
	p.awaitOutput("s load ")
	ofRuns := func() []string {
		return must.Get(u.api(t).ListNames(t.Context(), rabbit.KindQueues, path.Base(u.uri), "spillway-"))(t)
	}
	if names := ofRuns(); len(names) != 1 {
		t.Errorf("queues %v are the run's, want one for events", names)
	}
	p.signal(syscall.SIGKILL)
	eventually(t, "the end of its queue", func() bool { return len(ofRuns()) == 0 })
}
