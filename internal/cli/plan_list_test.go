package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// podsProfile has four workers that handle 10 msg/s each.
const podsProfile = `load: {rate: 20, duration: 9s}
workers: {count: 4, concurrency: 1, prefetch: 2, service: {mean: 95ms}}
thresholds: [p99<2s]
plan:
  set: [retry.attempts=9]
  outage_calls: fail
  scenarios:
    - {name: day}
    - {name: surge, peak: 60/s, peak_for: 1m, slo: [age<10s]}
    - {name: outage, outage: 5s, rate: 10, slo: [parked=0]}
`

// planOfFile plans from a stored run with other settings than those of the file.
func planOfFile(t *testing.T, file string, args ...string) (answer *plan.Plan, code int, stderr string) {
	t.Helper()
	runs := t.TempDir()
	writeRun(t, runs, writeProfile(t, "load: {rate: 1200, duration: 9s}"), func(*result.Result) {})
	code, stdout, stderr := runCommand(t, "", append([]string{"plan", file, "--from", runs, "--json", "-o", t.TempDir()}, args...)...)
	answer = new(plan.Plan)
	if err := json.Unmarshal([]byte(stdout), answer); err != nil && code != result.ExitUsage {
		t.Fatalf("exit %d: %s%s", code, stdout, stderr)
	}
	return answer, code, stderr
}

func TestCheck_judgesTheFileAndWritesItsReports(t *testing.T) {
	t.Parallel()
	file := writeProfile(t, podsProfile)
	junit, markdown := filepath.Join(t.TempDir(), "check.xml"), filepath.Join(t.TempDir(), "check.md")
	answer, code, _ := planOfFile(t, file, "--check", "--junit", junit, "--markdown", markdown)
	if missed := answer.ScenarioNames((*plan.Plan).IsMissed); code != result.ExitMissed || !slices.Equal(missed, []string{"surge"}) {
		t.Fatalf("exit %d, and %v are missed", code, missed)
	}

	day, outage := answer.Scenarios[0], answer.Scenarios[2]
	if objectivesOf(day) != "p99<2s" || day.Asked.RatePerSecond != 20 || outage.Asked.OutageOf != "dependency" || outage.Retries[0].Attempts == 9 {
		t.Errorf("the day asks %s of %+v; the outage is %+v with %d attempts", objectivesOf(day), day.Asked, outage.Asked, outage.Retries[0].Attempts)
	}
	if text := string(must.Get(os.ReadFile(junit))(t)); !strings.Contains(text, `tests="3" failures="1"`) {
		t.Errorf("JUnit:\n%s", text)
	}
	if text := string(must.Get(os.ReadFile(markdown))(t)); !strings.HasPrefix(text, "**MISSED** The settings miss 1 of 3") {
		t.Errorf("Markdown:\n%s", text)
	}

	next := strings.Fields(answer.Next[0].Command)[1:]
	if code, stdout, stderr := runCommand(t, "", append(next, "-o", t.TempDir())...); code != result.ExitPass {
		t.Errorf("%v: exit %d\n%s%s", next, code, stdout, stderr)
	}
	if text := string(must.Get(os.ReadFile(file))(t)); text != podsProfile {
		t.Errorf("the check has changed the profile:\n%s", text)
	}
}

func TestScenario_selectsSome(t *testing.T) {
	t.Parallel()
	file := writeProfile(t, podsProfile)
	if answer, code, _ := planOfFile(t, file, "--check", "--scenario", "day,outage"); code != result.ExitPass || len(answer.Scenarios) != 2 {
		t.Errorf("exit %d with %d scenarios", code, len(answer.Scenarios))
	}
	if answer, _, _ := planOfFile(t, file, "--scenario", "surge", "--peak", "50"); len(answer.Scenarios) > 0 || !strings.Contains(answer.Scenario.Traffic, "50 msg/s") {
		t.Errorf("one scenario gives %+v", answer.Scenario)
	}
}

func TestScenarios_refuseWithThePlace(t *testing.T) {
	t.Parallel()
	for items, want := range map[string]string{
		"{name: a}, {name: a}":                          `:7:38: plan.scenarios.1.name: "a" is also the name of item 0`,
		"{name: a, set: [workers.count=3]}":             ":7:36: plan.scenarios.0.set.0: workers.count is no condition",
		"{name: a, set: [workers.service.mean=1s]}":     "is a handler time, which a scenario cannot replace; multiply it, as in slower: 2",
		"{name: a, set: [load.classes.bulk.share=1]}":   `"bulk" is no class`,
		"{name: a, slower: 2, slower_class: bulk}":      `plan.scenarios.0.slower_class: "bulk" is no class`,
		"{name: a, slo: [p99]}":                         "plan.scenarios.0.slo.0",
		"{rate: 5}":                                     "plan.scenarios.0.name: is required",
		"{name: a}, {name: b, peak: 1, peak_for: 1m}":   "scenario b: cannot be planned: --peak 1 must be from --rate 5",
		"{name: a}, {name: b, outage_calls: hang}":      "(set in the scenario b of",
		strings.Repeat("{name: a}, ", 32) + "{name: b}": "plan.scenarios: has 33 items; at most 32 are allowed",
	} {
		code, _, stderr := runCommand(t, "", "plan", writeProfile(t, mailProfile+"plan: {scenarios: ["+items+"]}"), "-o", t.TempDir())
		if code != result.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%.60s: exit %d with %s, want %s", items, code, stderr, want)
		}
	}

	for args, want := range map[string]string{"--rate 5": "--rate would apply to 3 scenarios", "--scenario night": "the profile has day, surge, outage"} {
		if _, code, stderr := planOfFile(t, writeProfile(t, podsProfile), strings.Fields(args)...); code != result.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d with %s", args, code, stderr)
		}
	}
}
