//go:build all

package e2e

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/result"
)

// framework is one set-up of an example.
type framework struct {
	name, example string
	queue         string // the work queue
	sku           string // the path of the field that poison messages lack
	settings      []string
}

// quickJVM leaves out the second JIT compiler, as mvn spring-boot:run does: it takes CPU time that
// a short run does not get back.
const quickJVM = "service.env.JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

var (
	springBoot    = framework{name: "spring", example: "spring", queue: "inventory.orders", sku: "/sku", settings: []string{quickJVM}}
	celeryClassic = framework{name: "celery-classic", example: "celery", queue: "celery", sku: "/1/sku"}
	celeryQuorum  = framework{name: "celery-quorum", example: "celery", queue: "celery", sku: "/1/sku", settings: []string{"service.env.QUEUE_TYPE=quorum"}}
	dramatiq      = framework{name: "dramatiq", example: "dramatiq", queue: "default", sku: "/kwargs/sku"}
	nestJS        = framework{name: "nestjs", example: "nestjs", queue: "orders", sku: "/data/sku"}
	watermill     = framework{name: "watermill", example: "watermill", queue: "orders", sku: "/sku"}
)

// frameworkScenario is what goes wrong while 250 messages are sent.
type frameworkScenario struct {
	name   string
	fault  string
	poison bool
}

const (
	frameworkMessages = 250
	frameworkOutage   = "{kind: network.reset, target: database, from: 2s, for: 2s}"
	frameworkKill     = "{kind: service.kill, from: 2s, for: 1s}"
	frameworkLostAck  = "{kind: service.lost-ack, from: 1s, for: 3s}"
)

// TestFrameworks is the part of TestFrameworkMatrix that every commit has to pass.
func TestFrameworks(t *testing.T) {
	t.Parallel()
	frameworkMatrix(t, []framework{springBoot, celeryClassic, celeryQuorum}, []frameworkScenario{{"outage+poison", frameworkOutage, true}, {"kill", frameworkKill, false}})
}

// frameworkMatrix runs each healthy set-up in each scenario, and logs the table of outcomes.
func frameworkMatrix(t *testing.T, frameworks []framework, scenarios []frameworkScenario) {
	t.Helper()
	rows := make([]string, len(frameworks)*len(scenarios))
	t.Cleanup(func() {
		t.Logf("spillway / the service's log:\n| set-up | scenario | verdict | applied | parked | deliveries | storm peak, 1/s | oldest age, s |\n|%s\n%s",
			strings.Repeat("---|", 8), strings.Join(rows, ""))
	})
	for i, f := range frameworks {
		for j, s := range scenarios {
			t.Run(f.name+"/"+s.name, func(t *testing.T) {
				t.Parallel()
				r := f.run(t, s)
				log := readServiceLog(t, r.dir)
				cells := []string{f.name, s.name, compareAccount(t, r, log, s), compareDeliveries(t, r, log, f.queue), compareStorm(t, r, log), compareAge(t, r, log)}
				rows[i*len(scenarios)+j] = "| " + strings.Join(cells, " | ") + " |\n"
				if t.Failed() {
					t.Log(r.output())
				}
			})
		}
	}
}

// run runs the example's own profile with exampleQueries, whatever its exit code.
func (f framework) run(t *testing.T, s frameworkScenario, settings ...string) run {
	t.Helper()
	settings = slices.Concat(byQueries, f.settings, settings, []string{prebuilt, "faults=[" + s.fault + "]"})
	if s.poison {
		settings = append(settings, "load.bad=[{kind: missing-field, field: "+f.sku+", share: 0.04}]")
	}
	out := filepath.Join(t.TempDir(), "out")
	c := sharedServers(t).call(slices.Concat([]string{"run", "examples/" + f.example + "/spillway.yaml", "-r", "50", "-z", "5s", "-o", out, "--quiet", "--keep=false"}, busy, set(settings...))...)
	c.dir = buildFramework(t, f.example)
	c.env = append(c.env, "PATH="+filepath.Join(c.dir, "venv", "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	end := spillway(t, c)
	return readRun(t, end, out, end.code)
}

// prebuilt keeps a command from building what buildFramework has built.
const prebuilt = "service.build=[]"

// frameworkBuilds allows one build at a time, since they share a virtual environment.
var frameworkBuilds sync.Mutex

// buildFramework builds an example unless it is up to date, and returns the directory to run it from.
func buildFramework(t *testing.T, example string) string {
	t.Helper()
	takeSlot(t, false) // a build takes CPU time, as a run does
	frameworkBuilds.Lock()
	defer frameworkBuilds.Unlock()
	if output, err := exec.Command(filepath.Join(suite.repository, "tools", "examples.sh"), "build", example).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return cmp.Or(os.Getenv("SPILLWAY_TEST_EXAMPLES"), filepath.Join(suite.repository, "bin", "frameworks"))
}

// compareAccount checks that a healthy service passes without a diagnosis, and that the account
// matches its log.
func compareAccount(t *testing.T, r run, log serviceLog, s frameworkScenario) (cells string) {
	t.Helper()
	m := r.Messages
	if r.code != 0 {
		t.Errorf("exit %d for a sound service", r.code)
	}
	for _, f := range r.Findings {
		if result.IsDiagnosis(f.Code) {
			t.Errorf("diagnosis %s for a sound service: %s", f.Code, f.Message())
		}
	}
	if m.Applied != log.applied || m.Parked != log.parked || m.Applied+m.Parked != frameworkMessages || s.poison != (m.Parked > 0) {
		t.Errorf("%d applied and %d parked; the log has %d and %d of %d", m.Applied, m.Parked, log.applied, log.parked, frameworkMessages)
	}
	return fmt.Sprintf("%s | %d / %d | %d / %d", r.Verdict, m.Applied, log.applied, m.Parked, log.parked)
}

// compareDeliveries checks the deliveries from the work queue. The log has one line for each,
// whatever the retries inside the process. The counts are equal unless a process was killed: of the
// deliveries that it had not acked, some were only prefetched, and never logged.
func compareDeliveries(t *testing.T, r run, log serviceLog, queue string) (cell string) {
	t.Helper()
	i := slices.IndexFunc(r.Service.Consumers, func(c result.ServiceConsumer) bool { return c.Queue == queue })
	if i < 0 {
		t.Fatalf("no consumer of %s in %+v\n%s", queue, r.Service, r.output())
	}
	c := r.Service.Consumers[i]
	if unlogged := c.Deliveries - log.deliveries; unlogged < 0 || unlogged > c.Released || r.Messages.Delivered != c.Deliveries {
		t.Errorf("%d deliveries, %+v; the log has %d", r.Messages.Delivered, c, log.deliveries)
	}
	cell = fmt.Sprintf("%d / %d", r.Messages.Delivered, log.deliveries)
	if c.Released > 0 {
		cell += fmt.Sprintf(" (%d unacked at the kill)", c.Released)
	}
	return cell
}

// compareStorm checks the peak rate of returns to within 5 %. The service logs a delivery a little
// after the proxy saw it, so one at the edge of a bin may count on either side. Messages that were
// unacked at a kill may differ, too: the log has no first delivery of those that were only
// prefetched, and the new process logs them after they have waited in its prefetch buffer.
func compareStorm(t *testing.T, r run, log serviceLog) (cell string) {
	t.Helper()
	const bin = time.Second
	margin := 50 * time.Millisecond
	if r.onBusyMachine() {
		margin = busyMargin
	}
	if r.RetryStorm.SizePerSecond == nil {
		t.Error("the storm size is null")
		return "null"
	}
	got := *r.RetryStorm.SizePerSecond
	released := 0.0
	for _, c := range r.Service.Consumers {
		released += float64(c.Released)
	}
	if low, high := 0.95*log.peakReturns(bin, -margin)-released, 1.05*log.peakReturns(bin, margin)+released; got < low || got > high {
		t.Errorf("storm peak %v/s, want %.1f to %.1f", got, low, high)
	}
	return fmt.Sprintf("%.0f / %.0f", got, log.peakReturns(bin, 0))
}

// compareAge checks the oldest age to within 0.15 s.
func compareAge(t *testing.T, r run, log serviceLog) (cell string) {
	t.Helper()
	margin, note := 150*time.Millisecond, ""
	if r.onBusyMachine() {
		margin, note = busyMargin, " (busy machine)"
	}
	got := r.OldestAge.Unsettled.Max
	if math.Abs(got-log.oldest.Seconds()) > margin.Seconds() {
		t.Errorf("oldest age %.3f s, want %v ± %v", got, log.oldest, margin)
	}
	return fmt.Sprintf("%.2f / %.2f%s", got, log.oldest.Seconds(), note)
}

// busyMargin is how far two processes may disagree about a time on a busy machine. It is the
// validity limit of the gap between two samples of ages.
const busyMargin = 2 * time.Second

// onBusyMachine reports whether other programs, such as parallel tests, may have delayed spillway
// or the service.
func (r run) onBusyMachine() bool {
	others := r.Process.OthersShareOfMachine
	return others == nil || *others > 0.25 || slices.ContainsFunc(r.Findings, result.Finding.IsHostIssue)
}
