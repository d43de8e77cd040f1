package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/report/document"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
)

// longText is a user's text that fills half a screen, and tries to clear the terminal.
var longText = strings.Repeat("a long\x1b[2J\ntext ", 40)

const stolen = "the hypervisor took 10.6 % of the machine's CPU time"

// steal makes a run invalid, as a busy hypervisor does.
func steal(r *result.Result) {
	r.Verdict, r.Run.ExitCode = result.Invalid, result.ExitInvalid
	r.Findings = []result.Finding{{Severity: result.Error, Code: "stolen-cpu", What: stolen}}
}

// troubledRuns returns runs with as much to report as possible.
func troubledRuns(n int, handler float64, seed uint64) []*result.Result {
	runs := resulttest.Runs(n, handler, seed)
	for _, r := range runs {
		r.Run.Name, r.Process.OthersShareOfMachine = longText, result.Number(0.9)
		r.Bottleneck = &result.Bottleneck{Name: result.BottleneckPrefetch, Evidence: longText, Advice: longText}
		r.Profile = fmt.Appendf(nil, `{"description":%q,"load":{"rate":900}}`, strings.Repeat(fmt.Sprint(seed, " "), 400))
		for i := range 30 {
			r.Checks = append(r.Checks, result.Check{Name: fmt.Sprint("check ", i), Status: result.CheckUnknown, Evidence: longText})
			r.Thresholds = append(r.Thresholds, result.ThresholdOutcome{Expression: fmt.Sprint("latency_seconds.service.p50<", i), Observed: &handler, OK: handler <= 40})
		}
	}
	return runs
}

// worstSearch tests many values at each load, and ends on an invalid run.
func worstSearch(t *testing.T, loads int) any {
	t.Helper()
	s := &search.Series{}
	for i := range loads {
		p := &profile.Profile{Load: profile.Load{Rate: float64(100 + i), Duration: time.Second}}
		one := search.ForOutage(search.Outage{Profile: p, Fault: profile.Fault{Kind: profile.FaultPostgresStop}}, time.Minute)
		if loads == 1 {
			one = search.ForRate(p, search.Fixed{})
		}
		for k := 1.0; k < search.MaxProbes; k++ {
			one.Probes = append(one.Probes, search.Probe{Value: k, Holds: k < 6, Failure: search.Failure{Code: search.WaitGrows, Detail: longText}, CPUShortage: "own-cpu", P99: new(k * k), Bottleneck: troubledRuns(1, 40, 1)[0].Bottleneck})
		}
		s.Searches = append(s.Searches, one)
	}
	s.Run = func(context.Context, search.Job) (*result.Result, *result.Series, error) {
		r := troubledRuns(1, 40, 1)[0]
		steal(r)
		return r, nil, nil
	}
	if err := s.Go(t.Context()); !s.TooBusy() {
		t.Fatalf("the search ended with %v", err)
	}
	return searchdoc.Answer(s, nil)
}

// sweepOf runs a sweep over axes of two values each. change modifies the runs of a cell.
func sweepOf(t *testing.T, axes int, value string, change func(cell int, r *result.Result)) *sweep.Report {
	t.Helper()
	s := &sweep.Series{Name: value, Repeat: 1, Pairs: 6}
	for i := range axes {
		s.Axes = append(s.Axes, profile.Axis{Key: "retry.KNOB_" + strconv.Itoa(i), Values: []string{"1", value}})
	}
	s.Cells = must.Get(sweep.Cells(s.Axes, 0, 1))(t)
	s.Profiles = slices.Repeat([]*profile.Profile{{}}, len(s.Cells))
	seed := uint64(0)
	s.Run = func(_ context.Context, job sweep.Job) (*result.Result, error) {
		seed++
		r := troubledRuns(1, 40+10*float64(job.Cell), seed)[0]
		change(job.Cell, r)
		return r, nil
	}
	return must.Get(s.Go(t.Context()))(t)
}

func worstSweep(t *testing.T) any {
	t.Helper()
	r := sweepOf(t, 5, longText[:40], func(cell int, r *result.Result) {
		if cell%3 == 1 {
			steal(r)
		} else if cell%3 == 2 {
			r.Verdict, r.Findings = result.Fail, []result.Finding{{Severity: result.Error, What: fmt.Sprint(cell, longText)}}
		}
	})
	r.RealTime, r.LeftOut = longText, 3
	return r
}

func TestAnswer_fitsAScreen(t *testing.T) {
	t.Parallel()
	texts := map[string]any{"Maximum": worstSearch(t, 1), "Longest": worstSearch(t, 40), "RECOMMENDED": worstSweep(t)}
	for word, answer := range texts {
		d := doctest.Document(t, answer)
		for _, runes := range []int{20, 130, 400, 3000} {
			command := "spillway " + strings.Repeat("x", runes)
			const page = "results/gate-20261201t101500-1a2b/report.html"
			d.Next = []series.Next{{Why: "why", Command: command}, {Why: "why", Command: command}}
			got, lines := document.Terminal{Columns: 80, Page: page}.Screen(d), 0
			for line := range strings.Lines(got) {
				width := utf8.RuneCountInString(line) - 1
				if lines += max(1, (width+79)/80); width > 80 && !strings.Contains(line, " --set ") && !strings.HasSuffix(line, " "+command+"\n") {
					t.Errorf("%s: a line of %d columns in\n%s", word, width, got)
				}
			}
			if lines > document.ScreenLines || !strings.HasPrefix(got, word) || !strings.HasSuffix(got, " "+page+"\n") || strings.Contains(got, "\x1b") {
				t.Errorf("%s, with commands of %d runes: %d lines\n%s", word, runes, lines, got)
			}
		}
	}
}

func TestBusyMachine_answerHasCauseAndRemedy(t *testing.T) {
	t.Parallel()
	g, runs, markdown := newGateFixture(t), resulttest.Runs(10, 40, 2), filepath.Join(t.TempDir(), "gate.md")
	for _, r := range runs {
		steal(r)
	}
	resulttest.Write(t, g.same, runs)
	answers := map[string]string{}
	for _, args := range [][]string{
		{"gate", "--against", g.same, "--results", g.slowed, "--markdown", markdown},
		{"gate", "--against", g.slowed, "--results", g.same, "--verbose"},
		{"compare", g.same, g.slowed},
		{"plan", "--from", writeSteadyRun(t, steal), "--rate", "10"},
	} {
		code, out, errs := runCommand(t, "", args...)
		if answers[fmt.Sprint(args)] = out + errs; code != result.ExitInvalid {
			t.Errorf("%v: exit %d", args, code)
		}
	}
	answers["markdown"] = strings.ReplaceAll(string(must.Get(os.ReadFile(markdown))(t)), `\`, "")
	answers["sweep"] = doctest.Screen(t, sweepOf(t, 1, "2", func(_ int, r *result.Result) { steal(r) }))
	answers["search"] = doctest.Screen(t, worstSearch(t, 1))
	for name, answer := range answers {
		words := strings.Join(strings.Fields(answer), " ")
		if !strings.Contains(words, stolen) || !strings.Contains(words, "--busy-machine") {
			t.Errorf("%s lacks cause or remedy:\n%s", name, answer)
		}
		if name != "search" && strings.Contains(words, "worse by") {
			t.Errorf("%s has a table without values:\n%s", name, answer)
		}
	}
}

func TestGate_busyMachineAppliesToBothSides(t *testing.T) {
	t.Parallel()
	a := &app{stderr: io.Discard, getenv: func(string) string { return "" }}
	cmd := newGate(a)
	f := &gateFlags{baseline: newGateFixture(t).baseline, sets: []string{"workers.count=7", compare.SetBusyMachine}}
	f.pairs.servers.flags = cmd.Flags()

	profiles := must.Get(openBaselineGate(a, cmd, nil, f))(t).Profiles
	if baseline := profiles[compare.A]; !baseline.Expect.BusyMachine || baseline.Workers.Count == 7 || !profiles[compare.B].Expect.BusyMachine {
		t.Errorf("the baseline has busy_machine %t and %d workers", baseline.Expect.BusyMachine, baseline.Workers.Count)
	}
}

func TestReport_printsWhatVerbosePrints(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	for _, args := range [][]string{
		{"gate", "--against", g.same, "--results", g.slowed},
		{"plan", "--from", writeSteadyRun(t, func(*result.Result) {}), "--rate", "10"},
	} {
		dir := t.TempDir()
		_, want, _ := runCommand(t, "", append(args, "--verbose", "-o", dir)...)
		if _, got, errs := runCommand(t, "", "report", dir); got != want || strings.Count(got, "\n") <= document.ScreenLines/2 {
			t.Errorf("%s%s\nwant\n%s", got, errs, want)
		}
	}
	var want strings.Builder
	a, dir := &app{stdout: &want}, t.TempDir()
	must.Do(t, printSweep(t.Context(), a, sweepOf(t, 2, "2", func(int, *result.Result) {}), dir, commandLine{}, &sweepFlags{verbose: true}))
	if _, got, errs := runCommand(t, "", "report", dir); got != want.String() || !strings.Contains(got, "97 % interval") {
		t.Errorf("%s%s\nwant\n%s", got, errs, &want)
	}
}

func TestScreen_masksSecretsBeforeWrapping(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	secrets, token := &secret.Set{}, strings.Repeat("Zq81LeakMe77", 10)
	secrets.Add(token)
	d := &document.Document{Verdict: "PASS"}
	d.Section("").Note(document.Important, "Changed", "argument "+token)
	must.Do(t, printDocument(secrets.Documents(&out), d, false, ""))
	if got := out.String(); strings.Contains(got, "LeakMe") || !strings.Contains(got, "argument ") {
		t.Errorf("the token, or not the text around it, is in\n%s", got)
	}
}
