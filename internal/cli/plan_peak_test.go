package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

const p99Objective = "latency_seconds.sojourn.p99<400ms"

func TestPlan_plansAPeakWithAPercentileAsAConstantRate(t *testing.T) {
	t.Parallel()
	for name, from := range map[string]string{
		"built-in workers": writeSteadyRun(t, func(*result.Result) {}),
		"a service":        filepath.Join(goldenPlanInputs, "fleet"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := t.TempDir()
			ask := func(load ...string) (answer plan.Plan) {
				_, stdout, stderr := runCommand(t, "", append([]string{"plan", "--from", from, "--slo", p99Objective, "--json", "-o", out}, load...)...)
				if err := json.Unmarshal([]byte(stdout), &answer); err != nil {
					t.Fatalf("%v: %s", err, stderr)
				}
				return answer
			}
			constant := ask("--rate", "90")
			peak := ask("--rate", "15", "--peak", "90", "--peak-for", "1h")
			if !reflect.DeepEqual(peak.Settings, constant.Settings) || len(peak.Settings) == 0 || peak.Verdict() != constant.Verdict() {
				t.Errorf("the peak is %s with %v, and the constant rate %s with %v", peak.Verdict(), peak.Sets(), constant.Verdict(), constant.Sets())
			}
			if peak.Asked.RatePerSecond != 90 || peak.Asked.ConstantPeakSeconds != 3600 || constant.Asked.ConstantPeakSeconds != 0 {
				t.Errorf("the peak was asked as %+v, and the constant rate as %+v", peak.Asked, constant.Asked)
			}
			page := string(must.Get(os.ReadFile(filepath.Join(out, "report.html")))(t))
			for _, want := range []string{"a peak of 90 msg/s", "planned as a constant rate", "for a peak that never ends"} {
				if !strings.Contains(page, want) {
					t.Errorf("no %q in the report", want)
				}
			}
		})
	}
}

func TestPlan_refusesAPercentileWithAWayForward(t *testing.T) {
	t.Parallel()
	for load, want := range map[string]struct {
		code int
		says string
	}{
		"--rate 15 --day 1,3,2":                         {result.ExitUsage, "for the constant --rate 45"},
		"--rate 15 --peak 45 --peak-for 1h --outage 1m": {result.ExitUsage, "for the constant --rate 45"},
		"--rate 15 --peak 5 --peak-for 1h":              {result.ExitUsage, "must be from --rate 15"},
		"--rate 45 --outage 1m":                         {result.ExitInvalid, "plan that objective without --outage"},
	} {
		args := []string{"plan", "--from", filepath.Join(goldenPlanInputs, "fleet"), "--slo", p99Objective, "-o", t.TempDir()}
		code, _, stderr := runCommand(t, "", append(args, strings.Fields(load)...)...)
		if code != want.code || !strings.Contains(stderr, want.says) {
			t.Errorf("%s: exit %d, want %d and %q in %s", load, code, want.code, want.says, stderr)
		}
	}
}
