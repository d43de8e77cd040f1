package cli

import (
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/experiment/origin"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

var goldenBinary = flag.String("binary", "", "absolute `path` of the spillway that TestGolden runs instead of this build")

// goldenInputs holds what a release stored on real servers, without the files that no output needs:
//
//	run/         a run that passed
//	fault/       a run with a database outage and a missed threshold
//	service/     a run of a user's service whose effects were not checked
//	duplicates/  a run of a user's service that is not idempotent
//	requests/    a run of examples/shop with the defect always-201
//	drills/      three drills of examples/inventory without the unique key of its inbox
//	builtin/     a built-in drill
//	gate/        a gate whose candidate is slower
//	limit/       the search of storedSearch
//	tuning/      the sweep of storedSweep
//	plan/        the answer of a plan
//	comparison/  the answer of a comparison
const goldenInputs = "testdata/releases/16933ef2"

// goldenPlanInputs holds the runs of services from which a later release planned:
//
//	fleet/       examples/inventory with one instance and two, and in an outage that parks messages
//	retries/     examples/nestjs/retries.yaml with a backlog, and in an outage of its dependency
//	scaled/      the same service with two instances
//	fleet-plan/  the answer of storedFleet
//	retry-plan/  the answer of storedRetries
const goldenPlanInputs = "testdata/releases/6a0c850c"

// These commands find all their runs in those directories, so they only judge and render. See adoptRuns.
const (
	storedLoad   = " steady --quiet --set load.warmup=0s --set load.rate=60 --set expect.busy_machine=true"
	storedSearch = "search" + storedLoad + " --set thresholds=[] --set load.duration=8s --set workers.count=1 --set workers.concurrency=4 --set workers.service.mean=40ms -o limit"
	storedSweep  = "sweep" + storedLoad + " --set load.arrivals=constant --set load.duration=2s --vary inbox.batch.linger=1ms,300ms --repeat 1 --pairs 2 -o tuning"
	storedGate   = "gate --against gate/a --results gate/b -o out"
	storedPlan   = "plan --from limit --rate 50 --outage 1m --slo latency_seconds.sojourn.p99<10m -o out"

	storedFleet   = "plan --from fleet --rate 30 --peak 90 --peak-for 2h --slo oldest_age_seconds.unsettled.max<15m -o out"
	largeFleet    = "plan --from fleet --rate 100 --peak 500 --peak-for 2h --slo oldest_age_seconds.unsettled.max<15m -o out"
	storedRetries = "plan --from retries --rate 50 --outage 10m --outage-of dependency --slo oldest_age_seconds.unsettled.max<20m -o out"
	peakAndOutage = " --rate 50 --peak 200 --peak-for 2h --outage 10m --outage-of dependency --slo oldest_age_seconds.unsettled.max<45m -o out"
)

// goldenCase is a command whose output is in testdata/golden/NAME.txt.
type goldenCase struct {
	name  string
	args  string // separated by spaces
	files string // the written files to compare, separated by spaces
}

var goldenCases = []goldenCase{
	{"run-hdr", "report run --format hdr", ""},
	{"run-openmetrics", "report run --format openmetrics", ""},
	{"duplicates-json", "report duplicates --format json", ""},
	{"duplicates-explain-json", "explain duplicates --json", ""},
	{"duplicates-timeline-json", "explain duplicates 14 --json", ""},
	{"requests-json", "report requests --format json", ""},
	{"runs-csv", "report run fault service duplicates requests --format csv", ""},

	{"drills-text", "report drills", ""},
	{"drills-csv", "report drills --format csv", ""},
	{"drills-json", "report drills --format json", ""},
	{"builtin-text", "report builtin", ""},

	{"gate-files", storedGate + " --junit gate.xml --bench gate.bench --csv gate.csv", "gate.xml gate.bench gate.csv"},
	{"gate-json", storedGate + " --json", ""},
	{"gate-pass", "gate --against gate/b --results gate/a -o out --undecided pass --junit gate.xml", "gate.xml"},
	{"gate-broken", "gate --against service --results duplicates -o out --junit gate.xml", "gate.xml"},
	{"compare-other-release", "compare --run steady steady --quiet --pairs 6 -o gate", ""},
	{"gate-report", "report gate", ""},

	{"search-json", storedSearch + " --json", ""},
	{"search-other-release", storedSearch, ""},
	{"search-report", "report limit", ""},

	{"sweep-json", storedSweep + " --json", "tuning/sweep.csv"},
	{"sweep-other-release", storedSweep, ""},
	{"sweep-report", "report tuning", ""},

	{"plan-screen", storedPlan, ""},
	{"plan-verbose", storedPlan + " --verbose", ""},
	{"plan-json", storedPlan + " --json", ""},
	{"plan-backlog", "plan --from limit --backlog 10000 --rate 10 --within 15m -o out", ""},
	{"plan-predict", "plan --from run --predict slow-dependency --verbose", ""},
	{"plan-report", "report plan", ""},

	{"fleet-screen", storedFleet, "out/scaledobject.yaml out/alerts.yaml"},
	{"fleet-verbose", storedFleet + " --verbose", ""},
	{"fleet-json", storedFleet + " --json", ""},
	{"fleet-report", "report fleet-plan", ""},
	{"fleet-extrapolated", largeFleet, ""},
	{"fleet-parks", largeFleet + " --outage 10m", ""},
	{"fleet-day", "plan --from fleet --rate 60 --day 0.3,0.2,0.5,1,0.9,0.6 --slo oldest_age_seconds.unsettled.max<15m -o out", ""},
	{"fleet-outage", "plan --from retries scaled" + peakAndOutage, ""},
	{"fleet-lacks-run", "plan --from retries" + peakAndOutage, ""},

	{"retries-report", "report retry-plan", ""},

	{"compare-json", "compare --paired gate/a gate/b -o out --json", ""},
	{"compare-report", "report comparison", ""},
}

// childVariable makes the test binary act as spillway. A process of its own gives each command its
// working directory and an empty environment.
const childVariable = "GOLDEN_TEST_CHILD"

// TestGolden pins the machine formats, and the reports of earlier releases. The builders in internal/report pin
// the other texts. To record the output of another build, except that of search and sweep:
//
//	go test -tags servers,all ./internal/cli -run 'TestGolden(_long.*)?$' -update -binary /path/to/spillway
func TestGolden(t *testing.T) {
	if os.Getenv(childVariable) != "" {
		os.Exit(Run(t.Context(), flag.Args(), os.Stdout, os.Stderr)) //nolint:forbidigo // this process is the command
	}
	t.Parallel()
	checkGolden(t, goldenCases)
}

func checkGolden(t *testing.T, cases []goldenCase) {
	t.Helper()
	// A search or a sweep starts servers unless it is given addresses, even if it has nothing to run.
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ConnState = func(conn net.Conn, _ http.ConnState) { _ = conn.Close() } // or a client would wait for its timeout
	server.Start()
	t.Cleanup(server.Close)
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			output := c.run(t, server.Listener.Addr().String())
			equalGolden(t, c.name, laterTimeline.ReplaceAllString(output, "${1}…${2}"))
		})
	}
}

// run returns the command's exit code, what it printed and the files that it wrote.
func (c goldenCase) run(t *testing.T, serverAddress string) string {
	t.Helper()
	args := strings.Fields(c.args)
	dir := copyGoldenInputs(t, args)
	if !strings.HasSuffix(c.name, "-other-release") && (args[0] == "search" || args[0] == "sweep") {
		adoptRuns(t, dir)
		if args[0] == "search" {
			preventGuess(t, filepath.Join(dir, "limit", "60", "01", result.FileResult))
		}
	}
	if *goldenBinary == "" {
		args = append([]string{"-test.run=^TestGolden$", "--"}, args...)
	}
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), cmp.Or(*goldenBinary, must.Get(os.Executable())(t)), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &stdout, &stderr
	cmd.Env = []string{
		childVariable + "=1", "HOME=" + dir, "TMPDIR=" + dir, "TZ=UTC", "GORACE=atexit_sleep_ms=0",
		"SPILLWAY_URI=amqp://" + serverAddress,
		"SPILLWAY_MANAGEMENT=http://" + serverAddress,
		"SPILLWAY_POSTGRES=postgres://" + serverAddress,
		"SPILLWAY_METRICS_ADDR=127.0.0.1:0",
	}
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}

	var output strings.Builder
	fmt.Fprintf(&output, "$ spillway %s\nexit code %d\n", c.args, cmd.ProcessState.ExitCode())
	if strings.HasPrefix(c.name, "gate-") && c.files != "" { // the golden files of gatedoc have the screen
		stdout.Reset()
	}
	fmt.Fprintf(&output, "-- stdout --\n%s-- stderr --\n%s", &stdout, withoutProgress(stderr.String()))
	for name := range strings.FieldsSeq(c.files) {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatalf("%v, after\n%s", err, &output)
		}
		fmt.Fprintf(&output, "-- %s --\n%s", name, text)
	}
	return output.String()
}

// adoptRuns records the runs below dir as those of an interrupted command of this build, on servers that did not say their version.
func adoptRuns(t *testing.T, dir string) {
	t.Helper()
	adopted := origin.Origin{Build: buildinfo.ID(), Code: origin.Code{IsKnown: true}, Unfinished: true}
	must.Do(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != result.FileResult {
			return err
		}
		return adopted.Write(filepath.Dir(filepath.Dir(path)))
	}))
}

// preventGuess removes the confirm latency from the first run of a search, so that no model can be calibrated from it. The
// search then tests the rates that the release has stored.
func preventGuess(t *testing.T, path string) {
	t.Helper()
	stored := must.Get(os.ReadFile(path))(t)
	must.Do(t, os.WriteFile(path, regexp.MustCompile(`"confirm":{[^{}]*}`).ReplaceAll(stored, []byte(`"confirm":null`)), 0o644))
}

// withoutProgress removes the lines that a simulation prints on a slow machine.
func withoutProgress(stderr string) string {
	return regexp.MustCompile(`(?m)^simulating .* so far\)\n`).ReplaceAllString(stderr, "")
}

// copyGoldenInputs returns a new directory with the stored directories that a command's arguments name.
func copyGoldenInputs(t *testing.T, args []string) string {
	t.Helper()
	dir := t.TempDir()
	for _, arg := range args[1:] {
		for _, release := range []string{goldenInputs, goldenPlanInputs} {
			stored := filepath.Join(release, arg)
			if _, err := os.Stat(stored); err == nil {
				must.Do(t, os.CopyFS(filepath.Join(dir, arg), os.DirFS(stored)))
				owned.Dir{Path: filepath.Join(dir, arg)}.Record(report.FileAnswer) // so that replacing it needs no backup
				break
			}
		}
	}
	return dir
}

// laterTimeline matches the timeline of the workers' plan after its first moment. The groups are kept.
var laterTimeline = regexp.MustCompile(`(?s)("capacity_per_second".*?"timeline": \[.*?\n      },).*?(\n    \])`)

// equalGolden compares output with a golden file, or writes that file with -update. It shows only the
// first line that differs, because a file may have thousands.
func equalGolden(t *testing.T, name, output string) {
	t.Helper()
	path := filepath.Join("testdata", "golden", name+".txt")
	if golden.IsUpdating() {
		must.Do(t, os.WriteFile(path, []byte(output), 0o644))
	}
	got := strings.SplitAfter(output, "\n")
	want := strings.SplitAfter(string(must.Get(os.ReadFile(path))(t)), "\n")
	for i := range min(len(got), len(want)) { // only a last element lacks the newline, so a shorter text differs there
		if got[i] != want[i] {
			t.Errorf("%s:%d has changed; if that is intended, run with -update\n got %q\nwant %q", path, i+1, got[i], want[i])
			return
		}
	}
}
