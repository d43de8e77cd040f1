package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/plan"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plandoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// planFrom plans from a run of mailProfile with further lines.
func planFrom(t *testing.T, lines string, args ...string) (answer *plan.Plan, code int, stderr string) {
	t.Helper()
	dir := t.TempDir()
	writeRun(t, dir, writeProfile(t, mailProfile+lines), func(*result.Result) {})
	code, stdout, stderr := runCommand(t, "", append([]string{"plan", "--from", dir, "--json", "-o", t.TempDir()}, args...)...)
	answer = new(plan.Plan)
	if err := json.Unmarshal([]byte(stdout), answer); err != nil && code != result.ExitUsage {
		t.Fatalf("exit %d: %s%s", code, stdout, stderr)
	}
	return answer, code, stderr
}

func objectivesOf(p *plan.Plan) string {
	var texts []string
	for _, o := range p.Objectives {
		texts = append(texts, profile.WithShortNames(o.Expression))
	}
	return strings.Join(texts, " ")
}

func TestPlanSection_holdsTheQuestion(t *testing.T) {
	t.Parallel()
	const section = "plan: {set: [load.classes.news.backlog=2k], outage: 1min, outage_class: news, outage_calls: hang, slo: [reset.age<1h, news.drain<2h]}"
	answer, _, _ := planFrom(t, section, "--slo", "news.drain<3s", "--set", "load.classes.news.backlog=1k")

	asked := answer.Asked
	if asked.RatePerSecond != 5 || asked.OutageSeconds != 60 || asked.OutageOf != model.OfDependency || asked.Campaigns[0].Messages != 1000 {
		t.Errorf("the question is %+v", asked)
	}
	if got := objectivesOf(answer); got != "reset.age<1h news.drain<3s" {
		t.Errorf("the objectives are %s", got)
	}
	if got := answer.Scenario.Outage; !strings.Contains(got, "hangs") || !strings.Contains(got, "only for news") {
		t.Errorf("in the outage, %s", got)
	}
}

// The profile has 5 msg/s. A backlog would seem to drain sooner without them.
func TestPlan_drainsABacklogBesideTheRateOfTheProfile(t *testing.T) {
	t.Parallel()
	file := writeProfile(t, mailProfile)
	for name, row := range map[string]struct {
		section string
		args    []string
		want    float64
	}{
		"a section":              {"plan: {backlog: 1000}", nil, 5},
		"a profile and a flag":   {"", []string{file, "--backlog", "1000"}, 5},
		"a key of 0":             {"plan: {backlog: 1000, rate: 0}", nil, 0},
		"a flag of 0":            {"plan: {backlog: 1000}", []string{"--rate", "0"}, 0},
		"runs without a profile": {"", []string{"--backlog", "1000"}, 0},
	} {
		answer, code, stderr := planFrom(t, row.section, row.args...)
		if asked := answer.Asked; asked.Backlog != 1000 || asked.RatePerSecond != row.want {
			t.Errorf("%s: exit %d, the question is %+v, want %g msg/s; %s", name, code, asked, row.want, stderr)
		}
	}
}

func TestPlan_limitsTheStormByItsShortName(t *testing.T) {
	t.Parallel()
	answer, _, _ := planFrom(t, "", "--rate", "5", "--outage", "1min", "--outage-calls", "fail", "--slo", "storm<1k/s")
	if o := answer.Objectives[0]; objectivesOf(answer) != "storm<1k/s" || o.Observed == nil || *o.Observed != *answer.Simulated.PeakReturnsPerSecond {
		t.Errorf("the objective is %+v", o)
	}
}

func TestPlanSection_takesThresholdsAsObjectives(t *testing.T) {
	t.Parallel()
	const thresholds = "thresholds: [p99<1ms, duplicates=0, age<1h]\n"
	answer, code, _ := planFrom(t, thresholds+"plan: {}")
	if got := objectivesOf(answer); code != result.ExitMissed || got != "p99<1ms age<1h" || !strings.Contains(strings.Join(answer.Notes, "\n"), "duplicate_effects==0") {
		t.Errorf("exit %d with the objectives %s and the notes %q", code, got, answer.Notes)
	}

	answer, code, _ = planFrom(t, thresholds, "--rate", "5")
	isSaid := strings.HasSuffix(plandoc.Headline(answer), "; 1 threshold of the profile would be missed")
	if code != result.ExitPass || len(answer.Objectives) > 0 || !isSaid || len(answer.MissedThresholds) != 1 {
		t.Errorf("without the section, exit %d with %s", code, plandoc.Headline(answer))
	}
}

func TestPlanSection_refusesWithThePlace(t *testing.T) {
	t.Parallel()
	for section, want := range map[string]string{
		"{slo: [rest.age<2s]}":                      `:7:14: plan.slo.0: "rest" is no class; load.classes has reset, news; did you mean "reset.age"?`,
		"{outage: 1m, outage_class: bulk}":          `plan.outage_class: "bulk" is no class`,
		"{set: [load.classes.bulk.backlog=1k]}":     `:7:14: plan.set.0: load.classes.bulk: "bulk" is no class`,
		"{set: [workers.count]}":                    "is not key=value",
		"{rate: 100/fortnight}":                     `:7:14: plan.rate: "100/fortnight" is not a rate`,
		"{outage_calls: hang}":                      "mail.yaml: outage_calls)",
		"{outage_of: database, outage_class: news}": "describe an outage of the dependency",
	} {
		code, _, stderr := runCommand(t, "", "plan", writeProfile(t, mailProfile+"plan: "+section), "-o", t.TempDir())
		if code != result.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d with %s, want %s", section, code, stderr, want)
		}
	}
}

// mergedFlags returns the flags of a plan once it has read its section.
func mergedFlags(t *testing.T, file string, environment map[string]string, args ...string) *planFlags {
	t.Helper()
	a := &app{stderr: t.Output(), getenv: func(name string) string { return environment[name] }}
	f := &planFlags{profile: file}
	cmd := &cobra.Command{Use: "plan"}
	f.addFlags(cmd, a.getenv)
	must.Do(t, cmd.ParseFlags(args))
	must.Do(t, applyEnvironment(cmd, a.getenv))
	must.Do(t, readSection(a, f))
	return must.Get(f.selectScenarios())(t)[0]
}

func TestPlanSection_precedence(t *testing.T) {
	t.Parallel()
	file := writeProfile(t, mailProfile+"plan: {rate: 60/min, brokers: 2, traffic: day.csv, outage: 1m, outage_calls: hang, set: [seed=1], slo: [lost=0]}")
	environment := map[string]string{
		"SPILLWAY_RATE": "7", "SPILLWAY_BROKERS": "3", "SPILLWAY_QUEUES": "5", "SPILLWAY_SET": "seed=2", "SPILLWAY_SLO": "parked=0",
	}

	f := mergedFlags(t, file, environment, "--brokers", "4")
	got := []any{f.rate, f.brokers, f.queues, f.allSets(), len(f.slos), f.traffic, f.outageCalls}
	if want := []any{1.0, 4, 5, []string{"seed=2", "seed=1"}, 0, filepath.Join(filepath.Dir(file), "day.csv"), "hang"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	f = mergedFlags(t, file, environment, "--set", "seed=3", "--day", "1", "--outage-of", "database")
	if got, want := []any{f.allSets(), f.traffic, f.outageCalls}, []any{[]string{"seed=1", "seed=3"}, "", ""}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPlanSection_hasAKeyForEachFlag(t *testing.T) {
	t.Parallel()
	values := map[string]string{"day": "[1]", "traffic": "t.csv", "outage_of": "dependency", "outage_class": "news", "outage_calls": "fail"}
	var keys, flags []string
	for _, group := range commandFlagGroups["spillway plan"] {
		if group.title == "Load and objectives" || group.title == "Capacity" {
			flags = append(flags, strings.Fields(strings.TrimSuffix(group.names, " slo"))...)
		}
	}
	for _, flag := range flags {
		key := strings.ReplaceAll(flag, "-", "_")
		keys = append(keys, key+": "+cmp.Or(values[key], "1"))
	}

	taken := mergedFlags(t, writeProfile(t, mailProfile+"plan: {"+strings.Join(keys, ", ")+"}"), nil).takenKeys
	if slices.Sort(taken); len(flags) < 18 || !slices.Equal(taken, slices.Sorted(slices.Values(flags))) {
		t.Errorf("the section sets %v of %v", taken, flags)
	}
}

func TestPlanSection_isIgnoredByRunsAndMasked(t *testing.T) {
	t.Parallel()
	file := writeProfile(t, mailProfile+"plan: {slo: [reset.age<1s], set: [service.env.DB_PASSWORD=Zq81LeakMe77]}")
	p := must.Get(loader.Read(file, []string{"load.classes=[]"}))(t)
	if stored := profile.Marshal(p); bytes.Contains(stored, []byte("LeakMe")) || !strings.Contains(p.Plan.Set[0], "LeakMe") {
		t.Errorf("the section is %v, and is stored as\n%s", p.Plan.Set, stored)
	}
	if !profile.Equivalent(must.Get(os.ReadFile(file))(t), []byte(mailProfile)) {
		t.Error("the runs of a profile cannot be resumed once it has the section")
	}
}
