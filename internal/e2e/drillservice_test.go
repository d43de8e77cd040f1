//go:build all

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/report"
	"spillway/internal/testutil/must"
)

// drillExample runs drills on the example service, and returns their outcomes and directory.
func drillExample(t *testing.T, env []string, want int, changes []change, flags ...string) (outcomes []drill.Result, dir string) {
	t.Helper()
	example, dir := inventoryExample(t, changes...)[1], t.TempDir()
	file := filepath.Join(dir, "drills.json")
	args := slices.Concat([]string{"drill", example, "--quiet", "-o", dir, "--json", file}, flags, set("service.command=["+filepath.Join(filepath.Dir(example), "service")+"]"))
	p := start(t, call{args: args, env: env})
	<-p.done // a suite may take longer than one run; each of its steps has a timeout
	end := p.wait()
	t.Log(end.stdout)
	if end.code != want {
		t.Fatalf("exit %d, want %d\n%s", end.code, want, end.output())
	}
	var document struct{ Drills []drill.Result }
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile(file))(t), &document))
	return document.Drills, dir
}

func TestDrill_passesOnHealthyService(t *testing.T) {
	t.Parallel()
	outcomes, dir := drillExample(t, sharedServers(t).env(), 0, nil, "--only", "crash-before-ack,broker-restart,retry-queue-unavailable")
	page := string(must.Get(os.ReadFile(filepath.Join(dir, report.FileSuite)))(t))
	for i, want := range []drill.Status{drill.Pass, drill.Skipped, drill.Pass} { // the broker is given by address
		o := outcomes[i]
		_, err := os.Stat(filepath.Join(dir, o.Name, "report.html"))
		linked := err == nil && strings.Contains(page, o.Name+"/report.html")
		if o.Status != want || linked != (want == drill.Pass) {
			t.Errorf("%s: %s (%s), want %s; report linked: %v", o.Name, o.Status, o.Line(), want, linked)
		}
	}
}

func TestDrill_reportsDefectWithWorkingCommands(t *testing.T) {
	t.Parallel()
	env := sharedServers(t).env()
	noUniqueKey := change{"schema.sql", "text PRIMARY KEY,\n    processed_at", "text NOT NULL,\n    processed_at"}
	outcomes, _ := drillExample(t, env, 4, []change{noUniqueKey}, "--only", "duplicate-delivery")
	o := outcomes[0]
	if o.Status != drill.Fail || !strings.Contains(o.Summary, "idempotent") || o.Details == "" {
		t.Fatalf("outcome %+v, want the diagnosis and a message to explain", o)
	}
	details := strings.Fields(o.Details)[1:]
	if end := spillway(t, call{args: details}); end.code != 0 || !strings.Contains(end.stdout, details[2]) {
		t.Errorf("%s: exit %d\n%s", o.Details, end.code, end.output())
	}
	again := runProfile(t, call{args: strings.Fields(o.Reproduce)[1:], env: env}, 4)
	sharedServers(t).discard(t, again.Run.ID)
}

// The service locks a file, as another would bind a port, so it cannot start beside a second one.
func TestDrill_parallelBlamesNoClashOnService(t *testing.T) {
	t.Parallel()
	example, dir := inventoryExample(t)[1], t.TempDir()
	env, source := withoutStack(t)
	command := "service.command=[flock, --nonblock, " + filepath.Join(dir, "lock") + ", " + filepath.Join(filepath.Dir(example), "service") + "]"
	end := spillway(t, call{env: env, args: slices.Concat(
		[]string{"drill", example, "--parallel", "2", "--only", "duplicate-delivery,serialization-failure", "-o", filepath.Join(dir, "out")}, source, set(command))})
	if end.code != 0 || !strings.Contains(end.stdout, "2 of 2 drills passed") || strings.Count(end.stdout, drill.RepeatedAlone) != 1 {
		t.Errorf("exit %d, want two passes, one of them alone\n%s", end.code, end.output())
	}
}
