package userservice_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// goldenCase is a question with its runs. If it has verified, the plan is also judged by a run
// that this function fills in.
type goldenCase struct {
	req      plan.Request
	runs     []model.Run
	verified func(*result.Result)
}

// TestGolden pins the screen, the JSON, the next probe and the verification of each kind of plan.
func TestGolden(t *testing.T) {
	t.Parallel()
	for _, cases := range []map[string]goldenCase{steadyCases(t), retryCases(t), fleetCases(t)} {
		for name, c := range cases {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				c.req.Stacks = 1
				c.req.Queues = 1
				golden.Equal(t, name+".txt", transcript(t, c))
			})
		}
	}
}

func steadyCases(t *testing.T) map[string]goldenCase {
	t.Helper()
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 4, 400)}
	quick := plantest.SLO(t, "latency_seconds.sojourn.p99<1s")
	keptUp := func(r *result.Result) { r.Rates.Offered = new(200.0) }
	drained := func(r *result.Result) { r.Backlog = &result.Backlog{DrainSeconds: new(32.0)} }
	locked := func(count int) model.Run {
		return waitingFor(fleetRun(t, count, 33), result.BottleneckLock, "Lock", "advisory")
	}
	return map[string]goldenCase{
		"steady":              {plan.Request{Rate: 200, SLOs: quick}, runs, keptUp},
		"steady-extrapolated": {plan.Request{Rate: 800}, runs, keptUp},
		"steady-backlog":      {plan.Request{Rate: 20, Backlog: 180_000, Within: 15 * time.Minute}, runs, drained},
		"steady-lock":         {plan.Request{Rate: 100}, []model.Run{locked(1), locked(2), again(locked(2))}, nil},
		"steady-one-count":    {plan.Request{Rate: 50}, runs[:1], nil},
	}
}

func retryCases(t *testing.T) map[string]goldenCase {
	t.Helper()
	passing := []string{"service.env.ATTEMPTS='{{retry_attempts}}'", "retry.attempts=4"}
	runs := []model.Run{saturated(t, passing...), shortOutage(t, passing...)}
	ask := func(rate float64, outage time.Duration, age string) plan.Request {
		return plan.Request{Rate: rate, Outage: outage, OutageOf: model.OfDependency, SLOs: plantest.SLO(t, model.OldestPath+"<"+age)}
	}
	tooStrict := ask(20, 100*time.Second, "90s")
	tooStrict.KeysSetByUser = []string{"service.count"}
	flaky := ask(20, 5*time.Second, "1h")
	flaky.StatedRetries = []string{"topology.tiers=[10s, 1m]", "retry.attempts=3"}
	return map[string]goldenCase{
		"retries":                {ask(20, 200*time.Second, "5m"), runs, func(r *result.Result) { r.OldestAge.Unsettled = &result.Age{Max: 45.5} }},
		"retries-more-instances": {ask(250, 20*time.Second, "5m"), runs, nil},
		"retries-missed":         {tooStrict, runs, nil},
		"retries-by-chance":      {flaky, []model.Run{saturated(t, "service.dependency.down=0.01")}, nil},
		"retries-unknown":        {ask(20, 100*time.Second, "5m"), []model.Run{saturated(t)}, nil},
		"retries-unsaturated":    {ask(20, 100*time.Second, "5m"), runs[1:], nil},
	}
}

func fleetCases(t *testing.T) map[string]goldenCase {
	t.Helper()
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800), blocked(t, 20)}
	aged := func(oldest float64) func(*result.Result) {
		return func(r *result.Result) { r.OldestAge.Unsettled = &result.Age{Max: oldest} }
	}
	withoutOutage := blackFriday(t, nil)
	withoutOutage.Outage = 0
	day := plan.Request{Rate: 100, Day: []float64{1, 6, 2}, SLOs: withoutOutage.SLOs}
	delays := blackFriday(t, func(r *plan.Request) { r.StatedRetries = []string{"topology.tiers=[30s]", "retry.attempts=40"} })
	tooFew := blackFriday(t, func(r *plan.Request) { r.StatedRetries = []string{"topology.tiers=[1m]", "retry.attempts=5"} })
	return map[string]goldenCase{
		"fleet":              {blackFriday(t, nil), runs, aged(15)},
		"fleet-extrapolated": {blackFriday(t, nil), []model.Run{fleetRun(t, 1, 10), fleetRun(t, 2, 20), blocked(t, 23)}, aged(30)},
		"fleet-peak":         {withoutOutage, runs[:2], aged(2)},
		"fleet-day":          {day, runs[:2], nil},
		"fleet-delays":       {delays, runs[:2], aged(20)},
		"fleet-missed":       {tooFew, runs[:2], nil},
		"fleet-no-outage":    {blackFriday(t, nil), runs[:2], nil},
	}
}

func transcript(t *testing.T, c goldenCase) string {
	t.Helper()
	var out strings.Builder
	base := c.runs[0].Profile
	made := must.Get(userservice.Build(c.req, base, c.runs))(t)
	fmt.Fprintf(&out, "%s\n%s", plantest.Screen(made.Plan, 100), jsonLines(t, made))
	if probe := userservice.NextProbe(base, c.runs, made); probe != nil {
		fmt.Fprintf(&out, "\nNext probe: %s\n%s\n", probe.Purpose, strings.Join(probe.Sets, "\n"))
	}
	if why := made.WhyNotRun(); why != "" {
		fmt.Fprintf(&out, "\nNo verification: %s\n", why)
	}
	if c.verified == nil {
		return out.String()
	}
	check := must.Get(made.NewCheck(0))(t)
	r := verificationRun(t, base, check.Sets)
	c.verified(r)
	check.Judge(r, "verify-01")
	fmt.Fprintf(&out, "\nVerification:\n%s\n\n", strings.Join(check.Sets, "\n"))
	fmt.Fprintf(&out, "%s\n%s", plantest.Screen(made.Plan, 100), jsonLines(t, made, "met", "undecided", "objectives", "certainty", "misses", "drain", "verification", "assumption"))
	return out.String()
}

// verificationRun returns a run with the given settings, whose faults lasted as planned.
func verificationRun(t *testing.T, base *profile.Profile, overrides []string) *result.Result {
	t.Helper()
	var sets []profile.Set
	for _, set := range overrides {
		sets = append(sets, must.Get(profile.ParseSet(set))(t))
	}
	p := must.Get(profile.Parse(profile.Source{Name: base.Name, Data: profile.Marshal(base)}, sets))(t)
	r := retrying(t, "verify", 200, 200).Result
	r.Profile = must.Get(p.MarshalJSON())(t)
	for _, f := range p.Faults {
		start := (p.Load.Warmup + f.From).Seconds()
		r.Faults = append(r.Faults, result.Fault{Kind: f.Kind, StartSeconds: start, EndSeconds: start + f.For.Seconds()})
	}
	r.Dir = t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(r.Dir, result.FileSeries), []byte("elapsed_seconds,oldest_unsettled_seconds\n15,10\n113,2\n114,0\n"), 0o644))
	return r
}

// jsonLines returns a line for each key of a plan's JSON, or for the given keys. It keeps every 30th
// moment of a timeline, and rounds numbers, whose last digits depend on the processor.
func jsonLines(t *testing.T, made *userservice.Answer, only ...string) string {
	t.Helper()
	var document map[string]any
	must.Do(t, json.Unmarshal(must.Get(json.Marshal(made))(t), &document))
	if fleet, ok := document["fleet"].(map[string]any); ok {
		var kept []any
		for moments := range slices.Chunk(fleet["timeline"].([]any), 30) {
			kept = append(kept, moments[0])
		}
		fleet["timeline"] = kept
	}
	var out strings.Builder
	for _, key := range slices.Sorted(maps.Keys(document)) {
		if len(only) == 0 || slices.Contains(only, key) {
			fmt.Fprintf(&out, "%s: %s\n", key, must.Get(json.Marshal(document[key]))(t))
		}
	}
	return longDecimals.ReplaceAllStringFunc(out.String(), func(number string) string {
		return strconv.FormatFloat(must.Get(strconv.ParseFloat(number, 64))(t), 'g', 6, 64)
	})
}

var longDecimals = regexp.MustCompile(`\d+\.\d{5,}(e-\d+)?`)
