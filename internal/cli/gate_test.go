package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/gate"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

// gateFixture holds the directories of a baseline with recorded runs, of equivalent runs, and of
// slower runs.
type gateFixture struct{ baseline, same, slowed string }

func newGateFixture(t *testing.T) gateFixture {
	t.Helper()
	dir := t.TempDir()
	g := gateFixture{filepath.Join(dir, "baseline"), filepath.Join(dir, "same"), filepath.Join(dir, "slowed")}
	resulttest.Write(t, g.same, resulttest.Runs(10, 40, 2))
	resulttest.Write(t, g.slowed, resulttest.Runs(10, 44, 3))
	g.accept(t, time.Now(), resulttest.Runs(10, 40, 1))
	return g
}

func (g gateFixture) accept(t *testing.T, at time.Time, runs []*result.Result) {
	t.Helper()
	err := gate.Accept(owned.Dir{Path: g.baseline}, gate.Content{Profile: []byte("name: busy\nload: {rate: 900, duration: 6s}\n"), Runs: runs}, gate.Acceptance{At: at, Until: at.AddDate(0, 0, 90), Reason: "first"})
	must.Do(t, err)
}

// removeOneRun removes one of ten runs.
func removeOneRun(t *testing.T, g gateFixture) {
	t.Helper()
	must.Do(t, os.RemoveAll(filepath.Join(g.same, "01")))
}

func writeTestFile(t *testing.T, path, text string) {
	t.Helper()
	must.Do(t, os.WriteFile(path, []byte(text), 0o600))
}

func TestGate_passesEqualAndFailsSlowerRuns(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	if code, out, errs := runCommand(t, "", "gate", "--baseline", g.baseline, "--results", g.same); code != result.ExitPass || !strings.HasPrefix(out, "PASS  busy") {
		t.Errorf("the same: exit %d\n%s%s", code, out, errs)
	}
	if code, out, errs := runCommand(t, "", "gate", "--against", g.same, "--results", g.slowed); code != result.ExitMissed || !strings.HasPrefix(out, "FAIL  busy: regression; Throughput: ") {
		t.Errorf("the slowed copy against runs of another build: exit %d\n%s%s", code, out, errs)
	}
	files := t.TempDir()
	code, out, errs := runCommand(t, "", "gate", "--baseline", g.baseline, "--results", g.slowed, "--markdown", filepath.Join(files, "a.md"),
		"--junit", filepath.Join(files, "a.xml"), "--bench", filepath.Join(files, "a.txt"), "--csv", filepath.Join(files, "a.csv"))
	if code != result.ExitMissed || !strings.HasPrefix(out, "FAIL  busy: regression; Throughput: 8.5 % lower") {
		t.Errorf("the slowed copy: exit %d\n%s%s", code, out, errs)
	}
	for name, begins := range map[string]string{"a.md": "**FAIL", "a.xml": "<?xml", "a.txt": "Unit rates", "a.csv": "time,revision,status"} {
		if data, err := os.ReadFile(filepath.Join(files, name)); err != nil || !strings.HasPrefix(string(data), begins) {
			t.Errorf("%s: %v, %.40q", name, err, data)
		}
	}
}

// The baseline must work after the profile's directory is gone, also against a moved copy of the
// profile. A different duration and an unreadable file are detected before any run.
func TestAccept_copiesReplayFileIntoBaseline(t *testing.T) {
	t.Parallel()
	home, moved, baseline := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "ci")
	for _, dir := range []string{home, moved} {
		writeTestFile(t, filepath.Join(dir, "p.yaml"), "name: day\nload: {duration: 3s, shape: [{kind: replay, file: day.csv}]}\n")
		writeTestFile(t, filepath.Join(dir, "day.csv"), "1\n2\n")
	}
	if code, out, errs := runCommand(t, "", "gate", "--baseline", baseline, "--accept", "first", filepath.Join(home, "p.yaml")); code != result.ExitPass {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	must.Do(t, os.RemoveAll(home))
	const want = "the baseline has different load settings, load.duration: 3s vs 4s"
	for _, candidate := range [][]string{nil, {filepath.Join(moved, "p.yaml")}} {
		args := append([]string{"gate", "--baseline", baseline, "--set", "load.duration=4s"}, candidate...)
		if code, out, errs := runCommand(t, "", args...); code != result.ExitInvalid || !strings.Contains(errs, want) {
			t.Errorf("%v: exit %d, want %q in\n%s%s", candidate, code, want, out, errs)
		}
	}
}

func TestGate_runsNothingWithoutMetrics(t *testing.T) {
	t.Parallel()
	home, baseline := t.TempDir(), filepath.Join(t.TempDir(), "ci")
	writeTestFile(t, filepath.Join(home, "p.yaml"), "name: mine\nload: {rate: 10, duration: 3s}\nmessage: {routing_key: q, body: m.json}\nservice: {queue: q}\ntopology: {isolation: predeclared}\n")
	writeTestFile(t, filepath.Join(home, "m.json"), "{}")
	if code, out, errs := runCommand(t, "", "gate", "--baseline", baseline, "--accept", "first", filepath.Join(home, "p.yaml")); code != result.ExitPass {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	const want = "set service.done.sql, event or command in its profile, or choose the metrics to judge with --metric"
	if code, out, errs := runCommand(t, "", "gate", "--baseline", baseline); code != result.ExitInvalid || !strings.Contains(errs, want) {
		t.Errorf("exit %d, want %q in\n%s%s", code, want, out, errs)
	}
}

// The table covers every way in which a comparison or a gate can lack data.
func TestGate_neverPassesWithoutData(t *testing.T) {
	t.Parallel()
	sound := newGateFixture(t) // shared by the rows that corrupt nothing, since they only read
	for name, row := range map[string]struct {
		spoil func(t *testing.T, g gateFixture)
		call  string // upper-case words stand for directories
		code  int
		says  string
	}{
		"too few runs": {func(t *testing.T, g gateFixture) {
			for _, run := range []string{"03", "04", "05", "06", "07", "08", "09", "10"} {
				must.Do(t, os.RemoveAll(filepath.Join(g.same, run)))
			}
		}, "", result.ExitInvalid, "10 and 2 runs are too few for statistical significance"},
		"a candidate whose runs are mostly invalid": {func(t *testing.T, g gateFixture) {
			runs := resulttest.Runs(25, 40, 2)
			for _, r := range runs[10:] {
				r.Verdict = result.Invalid
			}
			resulttest.Write(t, g.same, runs)
		}, "", result.ExitInvalid, "the candidate is invalid in 15 of 25 runs, and in 0 of 10 of the baseline"},
		"a metric without samples": {nil, "gate --baseline BASELINE --results SAME --metric latency_seconds.relay_lag.p99",
			result.ExitInvalid, "Relay lag p99: no samples in 10 of 10 runs of the baseline"},
		"a metric that no result has": {nil, "gate --baseline BASELINE --results SAME --metric latency_seconds.sojurn.p99",
			result.ExitUsage, `did you mean "p99"?`},
		"results of another schema version": {func(t *testing.T, g gateFixture) {
			must.Do(t, os.WriteFile(filepath.Join(g.same, "04", result.FileResult), []byte(`{"schema":"spillway.result/9"}`), 0o600))
		}, "", result.ExitInvalid, `schema is "spillway.result/9", want "spillway.result/1"`},
		"a threshold without samples": {func(t *testing.T, g gateFixture) {
			runs := resulttest.Runs(10, 40, 2)
			for _, r := range runs {
				r.Thresholds = []result.ThresholdOutcome{{Expression: "latency_seconds.relay_lag.p99<1s"}}
			}
			resulttest.Write(t, g.same, runs)
		}, "", result.ExitInvalid, "Relay lag p99 < 1 s: no samples in 10 of 10 runs"},
		"a baseline from other settings": {func(t *testing.T, g gateFixture) {
			runs := resulttest.Runs(10, 40, 1)
			for _, r := range runs {
				r.Profile = []byte(`{"load":{"rate":400}}`)
			}
			g.accept(t, time.Now(), runs)
		}, "", result.ExitInvalid, "the baseline has different settings (load.rate: 400 vs 900"},
		"another load, before anything is run": {nil, "gate --baseline BASELINE --set load.rate=400",
			result.ExitInvalid, "the baseline has different load settings, load.rate: 900 vs 400"},
		"a table that is no history, before anything is run": {func(t *testing.T, g gateFixture) {
			writeTestFile(t, g.same+".csv", "day,orders\n1,2\n")
		}, "gate --baseline BASELINE --csv SAME.csv", result.ExitUsage, "is not the history of a gate"},
		"a report that cannot be written, before anything is run": {nil, "gate --baseline BASELINE --junit SAME", result.ExitEnvironment, "is a directory"},
		"a baseline that has expired": {func(t *testing.T, g gateFixture) {
			g.accept(t, time.Now().AddDate(-1, 0, 0), resulttest.Runs(10, 40, 1))
		}, "", result.ExitInvalid, "has expired; accept a new one"},
		"a baseline without runs":              {func(t *testing.T, g gateFixture) { g.accept(t, time.Now(), nil) }, "", result.ExitInvalid, "holds no result of a run, only a profile"},
		"a wait that may be shorter than none": {nil, "gate --baseline BASELINE --results SAME --min-wait-effect -1ms", result.ExitUsage, "--min-wait-effect"},
		"no baseline":                          {nil, "gate --baseline SAME --results SAME", result.ExitUsage, "holds no baseline; create one with --accept REASON"},
		"a metric that is neither better nor worse": {nil, "gate --baseline BASELINE --results SAME --metric messages.offered",
			result.ExitUsage, "cannot tell whether higher or lower is better"},
		"accepting into no folder":   {nil, "gate --against SAME --results SLOWED --accept slower", result.ExitUsage, "--accept requires --baseline"},
		"accepting without a reason": {nil, "gate --baseline BASELINE --results SAME --accept=", result.ExitUsage, "accepting a baseline requires a reason"},
		"accepting over what is no baseline": {func(t *testing.T, g gateFixture) {
			resulttest.Write(t, filepath.Join(filepath.Dir(g.same), "runs"), resulttest.Runs(1, 40, 1))
		}, "gate --baseline ALL gate --accept first", result.ExitUsage, "is not part of a baseline"},
		"accepting a run that broke a guarantee": {func(t *testing.T, g gateFixture) {
			runs := resulttest.Runs(10, 40, 2)
			runs[3].Verdict, runs[3].Run.ExitCode = result.Fail, result.ExitBroken
			resulttest.Write(t, g.same, runs)
			writeTestFile(t, filepath.Join(g.same, "01", result.FileProfile), "name: busy\nload: {rate: 900, duration: 6s}\n")
		}, "gate --baseline BASELINE --results SAME --accept first", result.ExitUsage, "run run-2-4 cannot serve as a baseline: it broke a guarantee"},
		"accepting a run twice": {func(t *testing.T, g gateFixture) {
			runs := resulttest.Runs(10, 40, 2)
			runs[7].Run.ID = runs[3].Run.ID
			resulttest.Write(t, g.same, runs)
			writeTestFile(t, filepath.Join(g.same, "01", result.FileProfile), "name: busy\nload: {rate: 900, duration: 6s}\n")
		}, "gate --baseline BASELINE --results SAME --accept first", result.ExitUsage, "run run-2-4 cannot serve as a baseline: it is a duplicate"},
		"a folder without runs": {nil, "gate --baseline BASELINE --results ALL",
			result.ExitUsage, "holds no result of a run; specify the directory of a run, or of several runs"},
		"accepting over a baseline of another version": {func(t *testing.T, g gateFixture) {
			writeTestFile(t, filepath.Join(g.baseline, "baseline.json"), `{"schema":"spillway.baseline/7"}`)
		}, "gate --baseline BASELINE gate --accept first", result.ExitInvalid, "or choose another directory"},
		"comparing with a folder that has no runs": {nil, "compare SAME ALL", result.ExitUsage, "holds no result of a run"},
		"comparing by what no run has": {nil, "compare SAME SLOWED --metric oldest_age_seconds.parking.p99",
			result.ExitInvalid, "oldest_age_seconds.parking.p99 cannot be compared: no samples in 10 of 10 runs"},
		"comparing with runs that broke a guarantee": {func(t *testing.T, g gateFixture) {
			runs := resulttest.Runs(10, 40, 2)
			runs[3].Verdict, runs[3].Run.ExitCode = result.Fail, result.ExitBroken
			resulttest.Write(t, g.same, runs)
		}, "compare SLOWED SAME", result.ExitBroken, "broke a guarantee"},
		"pairs that are none": {removeOneRun, "compare --paired SAME SLOWED", result.ExitInvalid, "cannot be paired"},
		"pairs of two builds that are none": {removeOneRun, "gate --against SAME --results SLOWED",
			result.ExitInvalid, "9 runs of the baseline and 10 of the candidate cannot be paired"},
		"runs of one build":                     {nil, "gate --against SAME", result.ExitUsage, "--against requires --results"},
		"runs of another build, and a baseline": {nil, "gate --against SAME --baseline BASELINE --results SLOWED", result.ExitUsage, "cannot be combined with --baseline"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := sound
			if row.spoil != nil {
				g = newGateFixture(t)
				row.spoil(t, g)
			}
			dirs := strings.NewReplacer("BASELINE", g.baseline, "SAME", g.same, "SLOWED", g.slowed, "ALL", filepath.Dir(g.same))
			code, out, errs := runCommand(t, "", strings.Fields(dirs.Replace(cmp.Or(row.call, "gate --baseline BASELINE --results SAME --undecided pass")))...)
			if code != row.code || !strings.Contains(out+errs, row.says) {
				t.Errorf("exit %d, want %d and %q in\n%s%s", code, row.code, row.says, out, errs)
			}
		})
	}
}

func TestGate_undecidedPassesOnlyOnRequest(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	args := []string{"gate", "--baseline", g.baseline, "--results", g.same, "--max-noise", "0.1%"}
	if code, out, _ := runCommand(t, "", args...); code != result.ExitInvalid || !strings.HasPrefix(out, "UNDECIDED") {
		t.Errorf("exit %d, want %d\n%s", code, result.ExitInvalid, out)
	}
	if code, out, _ := runCommand(t, "", append(args, "--undecided", "pass")...); code != result.ExitPass || !strings.HasPrefix(out, "UNDECIDED") {
		t.Errorf("exit %d, want a pass that says so\n%s", code, out)
	}
}

func TestGate_writeErrorDoesNotHideFailure(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	args := []string{"gate", "--baseline", g.baseline, "--junit", "/dev/full", "--results"}
	if code, _, errs := runCommand(t, "", append(args, g.slowed)...); code != result.ExitMissed || !strings.Contains(errs, "/dev/full") {
		t.Errorf("a failed gate: exit %d, %s", code, errs)
	}
	if code, _, errs := runCommand(t, "", append(args, g.same)...); code != result.ExitEnvironment || !strings.Contains(errs, "/dev/full") {
		t.Errorf("a passed gate: exit %d, %s", code, errs)
	}
}

func TestGate_reportsBrokenGuaranteeWithoutComparableRuns(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	was, now := resulttest.Runs(10, 40, 2), resulttest.Runs(10, 40, 3)
	for i := range was {
		was[i].Verdict, was[i].Run.ExitCode = result.Invalid, result.ExitInvalid
	}
	resulttest.Write(t, g.same, was)
	args := []string{"gate", "--against", g.same, "--results", g.slowed, "--undecided", "pass"}
	if code, out, errs := runCommand(t, "", args...); code != result.ExitInvalid || !strings.HasPrefix(out, "INVALID  busy: cannot be judged; the baseline has no valid run") {
		t.Errorf("nothing broke: exit %d\n%s%s", code, out, errs)
	}
	turned := []string{"gate", "--against", g.slowed, "--results", filepath.Join(g.same, "01")}
	now[6].Verdict, now[6].Run.ExitCode = result.Fail, result.ExitBroken
	resulttest.Write(t, g.slowed, now)
	if code, out, errs := runCommand(t, "", turned...); code != result.ExitInvalid || !strings.Contains(errs, "10 runs of the baseline and 1 of the candidate cannot be paired") {
		t.Errorf("the baseline broke one, and the runs are no pairs: exit %d\n%s%s", code, out, errs)
	}
	if code, out, errs := runCommand(t, "", args...); code != result.ExitBroken || !strings.Contains(out, "broken guarantee; see its exit code (run run-3-7)") {
		t.Errorf("a run broke a guarantee: exit %d\n%s%s", code, out, errs)
	}
	must.Do(t, os.RemoveAll(filepath.Join(g.same, "03")))
	if code, out, errs := runCommand(t, "", args...); code != result.ExitBroken || !strings.Contains(out, "cannot be paired") {
		t.Errorf("a run broke a guarantee, and the runs are no pairs: exit %d\n%s%s", code, out, errs)
	}
}

func TestAccept_storesRunsWithTheirProfile(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	must.Do(t, os.WriteFile(filepath.Join(g.slowed, "01", result.FileProfile), []byte("name: busy\nload: {rate: 900, duration: 6s}\n"), 0o600))
	if code, out, errs := runCommand(t, "", "gate", "--baseline", g.baseline, "--results", g.slowed, "--accept", "safer, and slower"); code != result.ExitPass || !strings.Contains(out, "with 10 recorded runs") {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	if code, out, errs := runCommand(t, "", "gate", "--baseline", g.baseline, "--results", g.slowed); code != result.ExitInvalid || !strings.Contains(errs, "a run cannot be compared with itself") {
		t.Errorf("what was accepted, against itself: exit %d\n%s%s", code, out, errs)
	}
	resulttest.Write(t, g.slowed, resulttest.Runs(10, 44, 7))
	if code, out, errs := runCommand(t, "", "gate", "--baseline", g.baseline, "--results", g.slowed); code != result.ExitPass {
		t.Errorf("runs like those that were accepted: exit %d\n%s%s", code, out, errs)
	}
}

func TestCompare_comparesFirstDirectoryWithEachOther(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	code, out, errs := runCommand(t, "", "compare", g.same, g.slowed, filepath.Join(g.slowed, "03"))
	if code != result.ExitInvalid || strings.Count(out, "\n  B  ") != 2 || !strings.Contains(out, "  worse  ") || !strings.Contains(out, "10 and 1 runs are too few") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}

func TestGate_acceptsServiceWhoseCommitsAreRead(t *testing.T) {
	t.Parallel()
	home, baseline := t.TempDir(), filepath.Join(t.TempDir(), "ci")
	writeTestFile(t, filepath.Join(home, "p.yaml"), "name: mine\nload: {rate: 10, duration: 3s}\nmessage: {routing_key: q, body: m.json}\n"+
		"service: {queue: q, command: [sh], env: {AMQP_URL: '{{amqp}}', DATABASE_URL: '{{postgres}}'}}\n")
	writeTestFile(t, filepath.Join(home, "m.json"), "{}")
	if code, out, errs := runCommand(t, "", "gate", "--baseline", baseline, "--accept", "first", filepath.Join(home, "p.yaml")); code != result.ExitPass {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }, files: traffic.Files{}}
	must.Get(openBaselineGate(a, a.newRoot(), nil, &gateFlags{baseline: baseline}))(t)
}

func TestGate_refusesAMisspeltClassBeforeAnyRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	baseline, out := filepath.Join(dir, "baseline"), filepath.Join(dir, "out")
	if code, _, errs := runCommand(t, "", "gate", "--baseline", baseline, "--accept", "first", "priority"); code != result.ExitPass {
		t.Fatalf("exit %d\n%s", code, errs)
	}
	code, _, errs := runCommand(t, "", "gate", "--baseline", baseline, "--metric", "rest.p99", "-o", out)
	if _, err := os.Stat(out); code != result.ExitUsage || !strings.Contains(errs, `--metric rest.p99: "rest" is no class; load.classes has `) || err == nil {
		t.Errorf("exit %d, output directory: %v\n%s", code, err, errs)
	}
}
