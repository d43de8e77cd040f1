package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"spillway/internal/analysis/plan"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/plandoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// Resets wait behind a campaign of 100 s.
const campaignProfile = `load:
  rate: 5
  duration: 9s
  classes: [{name: reset, service: {mean: 20ms}}, {name: news, share: 0, backlog: 10, service: {mean: 50ms}}]
workers: {count: 4, concurrency: 4, prefetch: 50}
`

var campaignQuestion = []string{"--rate", "5", "--set", "load.classes.news.backlog=32k", "--slo", "reset.age<2s", "--slo", "news.drain<3min"}

// savedPlan is a plan from a run of a profile.
type savedPlan struct {
	*plan.Plan

	file, dir, screen string
}

func savePlan(t *testing.T, text string, args ...string) savedPlan {
	t.Helper()
	saved := savedPlan{Plan: new(plan.Plan), file: writeProfile(t, text), dir: t.TempDir()}
	runs := t.TempDir()
	writeRun(t, runs, saved.file, func(*result.Result) {})

	code, stdout, stderr := runCommand(t, "", append([]string{"plan", "--from", runs, "-o", saved.dir}, args...)...)
	if code == result.ExitUsage {
		t.Fatalf("%q: %s", args, stderr)
	}
	saved.screen = stdout
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile(filepath.Join(saved.dir, "answer.json")))(t), saved.Plan))
	return saved
}

func (s savedPlan) render(t *testing.T, format string) string {
	t.Helper()
	code, stdout, stderr := runCommand(t, "", "report", s.dir, "--format", format)
	if code != result.ExitPass {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	return stdout
}

func TestPlan_comparesWithTheProfileWithoutGivenSettings(t *testing.T) {
	t.Parallel()
	saved := savePlan(t, campaignProfile, append([]string{"--set", "load.classes.0.priority=9", "--busy-machine"}, campaignQuestion...)...)

	if got := plandoc.Headline(saved.Plan); !strings.HasPrefix(got, "3 workers are enough with priority for reset and the other settings below: the oldest-message age of reset ") {
		t.Errorf("the headline is %q", got)
	}
	if len(saved.Given) != 1 || saved.AllSets()[0] != "load.classes.reset.priority=9" {
		t.Errorf("given are %+v", saved.Given)
	}

	// Without the priority, the first reset waits for 32,000 x 55 ms / 16 handlers. With it, only for the prefetch.
	before := *saved.Before.Simulated.Classes["reset"].OldestAgeMaxSeconds
	current := *saved.Retries[0].Simulated.Classes["reset"].OldestAgeMaxSeconds
	if before < 100 || before > 120 || current > 1 {
		t.Errorf("resets wait %v s before, and %v s with the current settings", before, current)
	}

	highest := func(states []plan.State) (age float64) {
		for _, s := range states {
			age = max(age, s.ClassAges["reset"])
		}
		return age
	}
	if charted := highest(saved.Before.Timeline); charted < 0.9*before || charted > 1.1*before {
		t.Errorf("the chart has %v s, and the tile %v s", charted, before)
	}

	shown := result.DurationText(before)
	wantAll(t, saved.screen, "\n  for 5 msg/s", shown, "--set load.classes.reset.priority=9 --set workers.count=3 ")
	wantAll(t, saved.render(t, "html"), ">"+shown+", missed</b>", "given by you", "Oldest message of reset &lt; 2 s (log scale)", "Oldest message of news</text>", "current settings")
}

func TestPlan_missedHeadlineLeadsWithTheMiss(t *testing.T) {
	t.Parallel()
	saved := savePlan(t, campaignProfile, append([]string{"--set", "workers.count=4"}, campaignQuestion...)...)

	got := plandoc.Headline(saved.Plan)
	if !strings.HasPrefix(got, "With 4 workers, the oldest-message age of reset ") || !strings.Contains(got, " misses its limit of 2 s; priority for reset") {
		t.Errorf("the headline is %q", got)
	}
	if page := saved.render(t, "html"); strings.Contains(page, "What to change") {
		t.Error("the page advises settings that miss")
	}
}

// drawSets returns some settings and conditions, in random order.
func drawSets(source *rand.Rand) (sets []string) {
	for _, choices := range [][]string{
		{"load.classes.reset.priority=9", "load.classes.0.priority=5"},
		{"workers.count=2", "workers.count=6"},
		{"workers.concurrency=2", "workers.concurrency=64"},
		{"workers.prefetch=4", "workers.prefetch=100"},
		{"workers.breaker.enabled=true"},
		{"topology.tiers=[1s, 20s]", "retry.attempts=3", "workers.handler_timeout=1.5s"},
		{"workers.pool_size=10", "workers.rate_limit=600/min"},
		{"topology.queues=[{name: urgent, classes: [reset]}, {name: bulk, workers: {count: 2}}]"},
		{"load.classes.reset.service.mean=0.3s"},
		{"workers.service.mean=30ms", "load.arrivals=constant", "seed=3"},
	} {
		if source.IntN(3) == 0 {
			sets = append(sets, choices[source.IntN(len(choices))])
		}
	}
	source.Shuffle(len(sets), func(i, k int) { sets[i], sets[k] = sets[k], sets[i] })
	return sets
}

func TestPlan_lineToCopyGivesThePlannedSettings(t *testing.T) {
	t.Parallel()
	const text = "load: {rate: 5, duration: 9s, classes: [{name: reset}, {name: news}]}\nworkers: {count: 4, concurrency: 4, prefetch: 50}\n"
	for seed := range uint64(16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			source := rand.New(rand.NewPCG(seed, 0))
			sets := drawSets(source)
			if _, err := loader.Read(writeProfile(t, text), sets); err != nil {
				sets = slices.DeleteFunc(sets, func(set string) bool { return strings.HasPrefix(set, "workers.concurrency") })
			}

			args := [][]string{{"--rate", "5", "--slo", "reset.p99<1s"}, {"--rate", "5", "--outage", "20s"}}[source.IntN(2)]
			for _, set := range sets {
				args = append(args, "--set", set)
			}
			saved := savePlan(t, text, args...)

			conditions := slices.DeleteFunc(slices.Clone(sets), loader.IsWorthSaving)
			planned := must.Get(loader.Read(saved.file, slices.Concat(sets, saved.Sets())))(t)
			copied := must.Get(loader.Read(saved.file, slices.Concat(conditions, saved.AllSets())))(t)
			if !bytes.Equal(profile.Marshal(copied), profile.Marshal(planned)) {
				t.Errorf("after %q, the line %q lacks %q", sets, saved.AllSets(), model.DifferingKeys(planned, copied))
			}

			// The settings that are shown as changes are exactly those that change the user's profile.
			own := must.Get(loader.Read(saved.file, conditions))(t)
			for _, s := range saved.AllSettings() {
				if differs := own.TextAt(s.Key()) != planned.TextAt(s.Key()); s.Queue == "" && differs != saved.Changes(s) {
					t.Errorf("after %q, %s goes from %q to %q, but the plan says from %q", sets, s.Key(), own.TextAt(s.Key()), s.Value, saved.ValueBefore(s))
				}
			}
		})
	}
}

func TestPlan_keepsAGivenSecretOutOfItsAnswer(t *testing.T) {
	t.Parallel()
	after := must.Get(loader.Read("../../examples/nestjs/capacity.yaml", []string{"service.env.API_TOKEN=s3cr3t-value", "service.env.PREFETCH=7"}))(t)
	given, _ := loader.GivenSettings(after, []string{"service.env.API_TOKEN=s3cr3t-value", "service.env.PREFETCH=7"},
		func(sets []string) (*profile.Profile, error) {
			return loader.Read("../../examples/nestjs/capacity.yaml", sets)
		})
	if len(given) != 1 || given[0].Words() != "PREFETCH=7" {
		t.Errorf("given are %+v", given)
	}
}

// manyClasses returns a profile with 32 classes in 20 queues, and an objective for each class.
func manyClasses(limit string) (text string, objectives []string) {
	var classes, queues []string
	for i := range 32 {
		classes = append(classes, fmt.Sprintf("{name: class%d, service: {mean: %dms}}", i, 100+10*i))
		objectives = append(objectives, "--slo", fmt.Sprintf("class%d.age<%s", i, limit))
	}
	for i := range 19 {
		queues = append(queues, fmt.Sprintf("{name: queue%d, classes: [class%d]}", i, i))
	}
	return "load: {rate: 5, duration: 9s, classes: [" + strings.Join(classes, ", ") + "]}\n" +
		"topology: {queues: [" + strings.Join(queues, ", ") + ", {name: rest}]}\n", objectives
}

func TestPlan_withManyClassesAndQueuesFits(t *testing.T) {
	t.Parallel()
	for limit, wants := range map[string][]string{
		"1min":  {"MET  ", "the oldest-message age of class31 "},
		"200ms": {"MISSED  With ", "the oldest-message age of class31 ", "age of class30 ", "age of class29 "},
	} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			text, objectives := manyClasses(limit)
			saved := savePlan(t, text, append(objectives, "--rate", "8")...)

			wantAll(t, strings.Join(strings.Fields(strings.Replace(saved.screen, "  ", "_", 1)), " "), strings.Replace(wants[0], "  ", "_", 1))
			wantAll(t, strings.Join(strings.Fields(saved.screen), " "), wants[1:]...)
			if headline, _, _ := strings.Cut(saved.screen, "\n"); utf8.RuneCountInString(headline) > 160 || strings.Count(saved.screen, "\n") > document.ScreenLines+strings.Count(saved.screen, " missed") {
				t.Errorf("it does not fit:\n%s", saved.screen)
			}

			page := saved.render(t, "html")
			if panels := strings.Count(page, ">Oldest message of "); panels != plan.ChartedClasses {
				t.Errorf("%d panels", panels)
			}
			if lines := strings.Count(saved.render(t, "markdown"), "\n"); lines > 200 {
				t.Errorf("%d lines of Markdown", lines)
			}
		})
	}
}

func TestPlan_namesMomentsOfRecordedTrafficByTheirDates(t *testing.T) {
	t.Parallel()
	rows := "time,msg/s\n"
	for hour := range 72 {
		rate := 5
		if hour == 62 {
			rate = 50
		}
		rows += fmt.Sprintf("2026-03-%02d %02d:00,%d\n", 2+hour/24, hour%24, rate)
	}
	file := filepath.Join(t.TempDir(), "orders.csv")
	must.Do(t, os.WriteFile(file, []byte(rows), 0o644))

	saved := savePlan(t, mailProfile, "--traffic", file, "--outage", "1min", "--slo", "age<15min")
	page := saved.render(t, "html")
	wantAll(t, page, `<li class="key">from `, " Mar 2026 ", "worst moment, Wed 4 Mar 2026 14:00.")
	if strings.Contains(page, "into the traffic") {
		t.Error("the page has an offset")
	}
}
