//go:build all

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// defectiveCall calls a command with the profile of the defective service, whose commits show what it has done.
func defectiveCall(t *testing.T, command string, args ...string) call {
	t.Helper()
	profile := filepath.Join(suite.repository, defectiveService, "spillway.yaml")
	c := sharedServers(t).call(slices.Concat([]string{command, profile}, set("service.done={}"), args)...)
	c.env = append(c.env, "TMPDIR="+t.TempDir()) // with a lock of its own
	return c
}

// The service handles at most 10 msg/s, and its queue stays empty.
func TestSearch_seesABacklogInsideTheService(t *testing.T) {
	t.Parallel()
	settings := set("service.command=["+must.Get(defectiveBinary())(t)+", auto-ack, slow]", "load.rate=25", "load.duration=8s", "drain.timeout=2s")
	end := spillway(t, defectiveCall(t, "search", slices.Concat(settings, busy, []string{"-o", t.TempDir()})...))
	if end.code != result.ExitMissed || !strings.Contains(end.stdout, "No tested rate was sustained (the lowest was 25 msg/s)") {
		t.Errorf("exit %d:\n%s", end.code, end.output())
	}
}

// twoQueues gives a tenth of the load to a process that handles at most 10 msg/s.
func twoQueues(t *testing.T) []string {
	t.Helper()
	binary := must.Get(defectiveBinary())(t)
	return set("load.classes=[{name: orders, share: 9}, {name: reports}]", "message.routing_key={{class}}",
		"service.command=["+binary+"]", "service.also={reporter: [env, QUEUE=reports, "+binary+", declares, slow]}")
}

func TestService_namesTheQueueThatFallsBehind(t *testing.T) {
	t.Parallel()
	r := runProfile(t, defectiveCall(t, "run", append(twoQueues(t), set("load.rate=200", "load.duration=8s")...)...), 0)

	if !slices.Contains(r.ClassesBehind(), "reports") || strings.Contains(r.stdout, "kept up") {
		t.Errorf("behind: %v\n%s", r.ClassesBehind(), r.stdout)
	}
	if b := r.Bottleneck; b.Queue != "reports" || len(b.Set) > 0 || len(r.Classes["reports"].Bottleneck.Set) > 0 {
		t.Errorf("the run has %+v, and the class %+v", b, r.Classes["reports"].Bottleneck)
	}
	if queue := r.Service.QueueBeyondCount("orders"); queue == nil || queue.Queue != "reports" || queue.ProcessesText() != "service.also.reporter" {
		t.Errorf("consumers: %+v", r.Service.Consumers)
	}
}

func TestPlan_refusesAQueueThatNoInstanceConsumes(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "out")
	end := spillway(t, defectiveCall(t, "plan", slices.Concat(twoQueues(t), busy, []string{"-o", dir})...))
	if end.code != result.ExitUsage || !strings.Contains(end.stderr, `the queue "reports" is consumed by service.also.reporter`) {
		t.Errorf("exit %d:\n%s", end.code, end.output())
	}
	if runs := must.Get(filepath.Glob(filepath.Join(dir, "*", result.FileSeries)))(t); len(runs) > 0 {
		t.Errorf("it was refused after its load: %v", runs)
	}
}
