package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/experiment/sweeprun"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// writeSteadyRun writes the directory of a run of steady, with service times of 5 ms.
func writeSteadyRun(t *testing.T, change func(*result.Result)) string {
	t.Helper()
	dir := t.TempDir()
	writeSteadyRunIn(t, dir, change)
	return dir
}

func writeSteadyRunIn(t *testing.T, dir string, change func(*result.Result), sets ...string) {
	t.Helper()
	writeRun(t, dir, "steady", change, sets...)
}

const exampleService = "../../examples/inventory/spillway.yaml"

func writeRun(t *testing.T, dir, ran string, change func(*result.Result), sets ...string) {
	t.Helper()
	must.Do(t, os.MkdirAll(dir, 0o755))
	p := must.Get(loader.Read(ran, sets))(t)
	r := &result.Result{Verdict: result.Pass}
	r.Run.ID = "20261201t101500-1a2b"
	r.Latency.Service = &result.Latency{Count: 36000, Min: 0.002, Mean: 0.005, P50: 0.0045, P90: 0.008, P95: 0.009, P99: 0.012, P999: 0.02, Max: 0.04}
	r.Latency.Confirm = &result.Latency{Count: 36000, P50: 0.002}
	r.Rates.Applied = result.Number(1200)
	change(r)
	must.Do(t, os.WriteFile(filepath.Join(dir, result.FileProfile), profile.Marshal(p), 0o644))
	must.Do(t, result.Write(dir, r))
}

// A sweep's directory holds its report, and each cell's profile next to that cell's runs.
func TestPlan_startsFromSweepRecommendation(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for cell, concurrency := range []string{"1", "8"} {
		for _, round := range []string{"01", "02"} {
			writeSteadyRunIn(t, filepath.Join(sweeprun.CellDir(dir, cell), round), func(r *result.Result) { r.Run.ID = "run-" + concurrency + "-" + round }, "workers.concurrency="+concurrency)
		}
	}
	must.Do(t, os.WriteFile(filepath.Join(dir, sweeprun.FileJSON), []byte(`{"schema":"spillway.sweep/1","choice":{"best":0,"runner_up":1,"by":0,"final":{"verdict":"better"}},"outcome":"recommended"}`), 0o644))
	link := filepath.Join(t.TempDir(), "latest")
	must.Do(t, os.Symlink(sweeprun.CellDir(dir, 0), link))
	for from, says := range map[string][]string{
		link:                     {"workers.concurrency=1 ", "  run-1-01, run-1-02\n"},
		dir:                      {"workers.concurrency=8 ", "  run-8-01, run-8-02, run-1-01, run-1-02"},
		sweeprun.CellDir(dir, 0): {"workers.concurrency=1 ", "  run-1-01, run-1-02\n"},
	} {
		var stdout, stderr bytes.Buffer
		if code := Run(t.Context(), []string{"plan", "--from", from, "--rate", "50", "--verbose", "-o", t.TempDir()}, &stdout, &stderr); code != result.ExitPass {
			t.Fatalf("exit %d: %s", code, &stderr)
		}
		for _, want := range says {
			if !strings.Contains(stdout.String(), want) {
				t.Errorf("%s: no %q in\n%s", from, want, &stdout)
			}
		}
	}
}

func TestPlan_exitCodes(t *testing.T) {
	t.Parallel()
	good := writeSteadyRun(t, func(*result.Result) {})
	slow := writeSteadyRun(t, func(r *result.Result) { r.Rates.Applied = result.Number(120) })
	old := writeSteadyRun(t, func(*result.Result) {})
	data := must.Get(os.ReadFile(filepath.Join(old, result.FileResult)))(t)
	data = bytes.Replace(data, []byte(result.Schema), []byte("spillway.result/0"), 1)
	must.Do(t, os.WriteFile(filepath.Join(old, result.FileResult), data, 0o644))
	empty := writeSteadyRun(t, func(r *result.Result) { r.Latency.Service = nil })
	invalid := writeSteadyRun(t, func(r *result.Result) { r.Verdict = result.Invalid })
	shortened := writeSteadyRun(t, func(r *result.Result) { r.Run.Shortened = &result.Shortened{} })
	service := t.TempDir()
	writeRun(t, service, exampleService, func(r *result.Result) { r.Latency.Service = nil })
	for name, row := range map[string]struct {
		args []string
		code int
		says string
	}{
		"an objective that is met":           {[]string{good, "--backlog", "1000", "--set", "workers.service.mean=1s", "--slo", "age<1h"}, result.ExitPass, ""},
		"an objective that cannot be met":    {[]string{good, "--rate", "100", "--slo", "latency_seconds.sojourn.p99<1ms"}, result.ExitMissed, ""},
		"a result of another schema version": {[]string{old, "--rate", "100"}, result.ExitInvalid, `schema is "spillway.result/0"`},
		"a result without a measure":         {[]string{empty, "--rate", "100"}, result.ExitInvalid, "latency_seconds.service"},
		"an invalid result alone":            {[]string{invalid, "--rate", "100"}, result.ExitInvalid, "its measurement is invalid"},
		"a shortened run alone":              {[]string{shortened, "--rate", "100"}, result.ExitInvalid, "--stop-early=false"},
		"a service at one count":             {[]string{service, "--rate", "100"}, result.ExitInvalid, ""},
		"an outage of something else":        {[]string{service, "--rate", "100", "--outage", "1m", "--outage-of", "broker"}, result.ExitUsage, "want database or dependency"},
		"a service without a dependency":     {[]string{service, "--rate", "100", "--outage", "1m", "--outage-of", "dependency"}, result.ExitUsage, "needs runs with {{dependency}}"},
		"a backlog":                          {[]string{good, "--backlog", "1000", "--set", "workers.service.mean=1s"}, result.ExitPass, ""},
		"--within without a backlog":         {[]string{good, "--rate", "100", "--within", "1m"}, result.ExitUsage, "--within needs --backlog"},
		"an unknown class":                   {[]string{good, "--rate", "100", "--slo", "classes.a.messages.parked==0"}, result.ExitUsage, `"a" is no class`},
		"a class of a service":               {[]string{service, "--rate", "100", "--slo", "classes.a.messages.parked==0"}, result.ExitUsage, "--vary service.count=1,2,4,8 --set load.rate=100 --set 'thresholds=[a.parked==0]'"},
		"a backlog with an objective":        {[]string{good, "--backlog", "1000", "--slo", "latency_seconds.sojourn.p99<1ms"}, result.ExitMissed, ""},
		"a negative backlog":                 {[]string{good, "--backlog", "-1"}, result.ExitUsage, "cannot be planned"},
		"--set of the rate":                  {[]string{good, "--rate", "100", "--set", "load.rate=5"}, result.ExitUsage, "use --rate"},
		"two sizes":                          {[]string{good, "--rate", "100", "--size", "2KB", "--set", "load.size=900"}, result.ExitUsage, "give one of them"},
		"output into a run":                  {[]string{good, "--rate", "100", "-o", good}, result.ExitUsage, "holds a run"},
		"the same beside another":            {[]string{good, service, "--rate", "100"}, result.ExitInvalid, "a service of your own"},
		"a profile for a service":            {[]string{good, "--predict", exampleService}, result.ExitUsage, "profile inventory cannot be planned: it is for a service of your own"},
		"an objective without samples":       {[]string{good, "--rate", "100", "--slo", "messages.lost==0"}, result.ExitInvalid, `"lost"`},
		"a storm without an outage":          {[]string{good, "--rate", "100", "--slo", "retry_storm.recovery_seconds<60s"}, result.ExitInvalid, "there is no retry storm without --outage"},
		"more than was measured":             {[]string{slow, "--rate", "90", "--outage", "20s", "--slo", "retry_storm.recovery_seconds<15s", "--set", "workers.breaker.enabled=true"}, result.ExitInvalid, ""},
		"an objective that is none":          {[]string{good, "--rate", "100", "--slo", "messages.lots==0"}, result.ExitUsage, "did you mean"},
		"no folder of a run":                 {[]string{filepath.Join(good, "x"), "--rate", "100"}, result.ExitUsage, "no result.json found"},
		"no rate":                            {[]string{good}, result.ExitUsage, "--rate"},
		"a folder without runs":              {[]string{t.TempDir(), "--rate", "100"}, result.ExitUsage, "no result.json found"},
		"what --predict does not look at":    {[]string{good, "--predict", "outage", "--slo", "messages.parked==0"}, result.ExitUsage, "--slo cannot be combined with --predict"},
		"a size that is none":                {[]string{good, "--rate", "100", "--size", "2 stone"}, result.ExitUsage, "want bytes above 0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var stdout, stderr bytes.Buffer
			args := append([]string{"plan", "--from"}, row.args...)
			if !slices.Contains(args, "--predict") && !slices.Contains(args, "-o") {
				args = append(args, "-o", t.TempDir())
			}
			code := Run(t.Context(), args, &stdout, &stderr)
			if code != row.code || !strings.Contains(stderr.String(), row.says) {
				t.Errorf("exit %d, want %d, saying %q:\n%s%s", code, row.code, row.says, &stdout, &stderr)
			}
			if lines := strings.Count(withoutProgress(stderr.String()), "\n"); lines > 1 {
				t.Errorf("%d lines for one mistake:\n%s", lines, &stderr)
			}
		})
	}
}

// A saved profile has ack_batch and concurrency written out, above the prefetch that is set.
func TestPlan_keepsSetPrefetchAndSavesAnswer(t *testing.T) {
	t.Parallel()
	var stdout, stderr bytes.Buffer
	from, out := writeSteadyRun(t, func(*result.Result) {}), t.TempDir()
	if code := Run(t.Context(), []string{"plan", "--from", from, "--rate", "20", "--set", "workers.prefetch=1", "--verbose", "-o", out}, &stdout, &stderr); code != result.ExitPass {
		t.Fatalf("exit %d: %s", code, &stderr)
	}
	next := "spillway plan --from " + profile.ShellWord(from) + " --rate 20 --set " + profile.ShellWord("workers.prefetch=1") + " --verify"
	for _, want := range []string{"--set workers.prefetch=1 ", "--set workers.ack_batch=1\n", "these settings have not been run", next + "\n"} {
		if !strings.Contains(stdout.String(), want) {
			t.Errorf("no %q in\n%s", want, &stdout)
		}
	}
	if answer := string(must.Get(os.ReadFile(filepath.Join(out, "answer.json")))(t)); !strings.Contains(answer, `"command": "plan"`) {
		t.Errorf("answer.json is %s", answer)
	}
}

func TestPlan_treatsTheClassesOfAServiceAsOneMix(t *testing.T) {
	t.Parallel()
	from := t.TempDir()
	writeRun(t, from, exampleService, func(*result.Result) {})
	_, stdout, _ := runCommand(t, "", "plan", "--from", from, "--rate", "20", "--json", "-o", t.TempDir(), "--set", "load.classes=[{name: a}, {name: b}]")
	if !strings.Contains(stdout, "the classes a, b are treated as one mix") {
		t.Errorf("got\n%s", stdout)
	}
}

func TestPlan_namesTheRunThatAServiceLacks(t *testing.T) {
	t.Parallel()
	var stdout, stderr bytes.Buffer
	from, out := t.TempDir(), t.TempDir()
	writeRun(t, from, exampleService, func(*result.Result) {})
	Run(t.Context(), []string{"plan", "--from", from, "--rate", "20", "--verify", "-o", out}, &stdout, &stderr)
	_, masked, _ := runCommand(t, "", "plan", "--from", from, "--rate", "20", "--json", "-o", out, "--set", `service.command=[x, --password, "it's Zq81LeakMe77"]`)
	if strings.Contains(masked, "LeakMe") || !strings.Contains(masked, "--password") {
		t.Errorf("the next command has the password, or lacks its --set:\n%s", masked)
	}
	for _, want := range []string{"profile.yaml --set service.count=2 ", " --set load.rate=3600 ", "--from " + from + " " + filepath.Join(out, "run") + " --rate 20 --verify\n"} {
		if !strings.Contains(stdout.String(), want) {
			t.Errorf("no %q in\n%s%s", want, &stdout, &stderr)
		}
	}
}

func TestPlan_nextKeepsFlags(t *testing.T) {
	t.Parallel()
	from := t.TempDir()
	writeRun(t, from, exampleService, func(*result.Result) {})
	_, stdout, stderr := runCommand(t, "", "plan", "--from", from, "--rate", "20", "--json", "-o", t.TempDir(), "--slo", "messages.parked==0", "--label", "team=shop",
		"--uri", "amqp://app:Zq81LeakMe77@localhost", "--set", "expect.busy_machine=true", "--set", "service.env.PREFETCH=77", "--verify-for", "3s")
	var answer struct{ Next []struct{ Command string } }
	if err := json.Unmarshal([]byte(stdout), &answer); err != nil || len(answer.Next) != 2 || strings.Contains(stdout, "LeakMe") {
		t.Fatalf("want two commands without the password (%v):\n%s%s", err, stdout, stderr)
	}
	for flag, want := range map[string][2]bool{ // in the run, and in the next plan
		"--uri ": {true, true}, "--label team=shop": {true, true}, "--busy-machine": {true, true},
		"--slo ": {false, true}, "--verify-for 3s": {false, true}, "--rate 20": {false, true},
		"PREFETCH=77": {false, true}, // the plan would exclude such a run
	} {
		for i, next := range answer.Next {
			if strings.Contains(next.Command, flag) != want[i] {
				t.Errorf("%q is in %q: %v", flag, next.Command, !want[i])
			}
		}
	}
}

func TestPlan_predictsRun(t *testing.T) {
	t.Parallel()
	var stdout, stderr bytes.Buffer
	good := writeSteadyRun(t, func(*result.Result) {})
	if code := Run(t.Context(), []string{"plan", "--from", good, "--predict", "outage", "--json"}, &stdout, &stderr); code != result.ExitPass {
		t.Fatalf("exit %d: %s", code, &stderr)
	}
	if !strings.Contains(stdout.String(), `"path": "retry_storm.recovery_seconds"`) {
		t.Errorf("no recovery in %s", &stdout)
	}
}

func TestPlan_savesPrediction(t *testing.T) {
	t.Parallel()
	from := writeSteadyRun(t, func(*result.Result) {})
	out := t.TempDir()
	_, verbose, _ := runCommand(t, "", "plan", "--from", from, "--predict", "slow-dependency", "--verbose", "-o", out)
	if code, saved, stderr := runCommand(t, "", "report", out); code != result.ExitPass || saved != verbose || !strings.Contains(saved, "messages.parked ") {
		t.Errorf("exit %d with\n%s%s\nwant\n%s", code, saved, stderr, verbose)
	}
	if code, _, stderr := runCommand(t, "", "plan", "--from", from, "--predict", "steady", "-o", from); code != result.ExitUsage {
		t.Errorf("exit %d for the directory of a run: %s", code, stderr)
	}
}

func TestPlan_takesTheOutageFromAFault(t *testing.T) {
	t.Parallel()
	const slowdown = "faults=[{kind: workers.slow, from: 0s, for: 1s, delay: %s}]"
	calm := writeSteadyRun(t, func(*result.Result) {})
	hung := t.TempDir()
	writeSteadyRunIn(t, hung, func(r *result.Result) { r.Run.ID = "hung" }, fmt.Sprintf(slowdown, "1m"))
	for want, from := range map[string][]string{
		"every call fails at once (assumed": {calm},
		"hangs until its timeout of 10 s":   {calm, hung},
		"every call takes 2 s longer":       {calm, hung, "--set", fmt.Sprintf(slowdown, "2s")},
	} {
		args := []string{"plan", "--rate", "5", "--outage", "20s", "--outage-of", "dependency", "-o", t.TempDir(), "--from"}
		if _, stdout, stderr := runCommand(t, "", append(args, from...)...); !strings.Contains(stdout, want) {
			t.Errorf("no %q in\n%s%s", want, stdout, stderr)
		}
	}
}

func TestPlan_argumentIsAProfileUnlessItIsAResult(t *testing.T) {
	t.Parallel()
	run := writeSteadyRun(t, func(*result.Result) {})
	for name, row := range map[string]struct {
		flags   planFlags
		args    []string
		profile string
	}{
		"a file":             {args: []string{exampleService}, profile: exampleService},
		"a built-in profile": {args: []string{"steady"}, profile: "steady"},
		"a run":              {args: []string{run}},
		"its result":         {args: []string{filepath.Join(run, result.FileResult)}},
		"with --from":        {flags: planFlags{from: []string{run}}, args: []string{exampleService}, profile: exampleService},
	} {
		wantsRuns := row.profile == "" || len(row.flags.from) > 0
		if row.flags.takeArguments(row.args); row.flags.profile != row.profile || wantsRuns != (len(row.flags.from) > 0) {
			t.Errorf("%s: profile %q, from %q", name, row.flags.profile, row.flags.from)
		}
	}
}

func TestPlan_callsATruncatedSeriesDamaged(t *testing.T) {
	t.Parallel()
	dir := copyGoldenInputs(t, []string{"plan", "fleet"})
	path := filepath.Join(dir, "fleet", "run-01", result.FileSeries)
	rows := strings.SplitAfter(string(must.Get(os.ReadFile(path))(t)), "\n")
	must.Do(t, os.WriteFile(path, []byte(strings.Join(rows[:5], "")), 0o644))

	code, _, stderr := runCommand(t, "", "plan", "--from", filepath.Join(dir, "fleet"), "--rate", "30", "-o", t.TempDir())
	if code != result.ExitEnvironment || !strings.Contains(stderr, "run-01: series.csv is damaged") {
		t.Errorf("exit %d: %s", code, stderr)
	}
}
