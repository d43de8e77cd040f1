//go:build all

package userservice_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestServiceOutage_verifiesShortened(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 20, Outage: 200 * time.Second, SLOs: plantest.SLO(t, "oldest_age_seconds.unsettled.max<5m")}
	if why := planOutage(t, req, saturated(t), shortOutage(t)).WhyNotRun(); !strings.Contains(why, "{{retry_attempts}}") {
		t.Errorf("a profile that cannot pass more attempts: %q", why)
	}
	passing := []string{"service.env.ATTEMPTS='{{retry_attempts}}'", "retry.attempts=4"}
	for measuredAge, want := range map[float64]string{45.5: "MET", 60: "MISSED"} {
		made := planOutage(t, req, saturated(t, passing...), shortOutage(t, passing...))
		check := must.Get(made.NewCheck(0))(t)
		for _, set := range []string{"topology.time_scale=0.18", "faults=[{kind: dependency.down, from: 2s, for: 36s}]", "retry.attempts=6"} {
			if !slices.Contains(check.Sets, set) {
				t.Fatalf("no %s in %q", set, check.Sets)
			}
		}
		r := retrying(t, "verify", 20, 20, append(passing, check.Sets...)...).Result
		r.Faults, r.OldestAge.Unsettled = []result.Fault{{Kind: profile.FaultDependencyDown, EndSeconds: 36}}, &result.Age{Max: measuredAge}
		check.Judge(r, "verify-01")
		age := made.Verification.Rows[0]
		plantest.Near(t, "measured, in production time", *age.Measured, measuredAge/0.18, 0.001)
		plantest.Near(t, "predicted, in production time", *age.Predicted, 250, 0.01)
		plantest.WantText(t, made.Plan, "in the run", result.DurationText(measuredAge/0.18))
		if made.Verdict() != want {
			t.Errorf("want %s:\n%s", want, plantest.Text(made.Plan))
		}
	}
}

func TestServiceOutage_anEasierQuestionIsNotMissed(t *testing.T) {
	t.Parallel()
	source, met := rand.New(rand.NewPCG(1, 2)), 0
	between := func(low, high float64) float64 { return low + (high-low)*source.Float64() }
	ask := func(rate, outage, age float64) *userservice.Answer {
		return planOutage(t, plan.Request{
			Rate: rate, Outage: time.Duration(outage * float64(time.Second)), SLOs: plantest.SLO(t, fmt.Sprintf("oldest_age_seconds.unsettled.max<%.1fs", age)),
			StatedRetries: []string{"topology.tiers=[3s, 30s, 3m]", "retry.attempts=4"}, KeysSetByUser: []string{"service.count"},
		}, saturated(t, "service.dependency.down=0.02"))
	}
	for range 12 {
		rate, outage := between(2, 20), between(10, 40)
		age := outage + between(2, 40)
		if !ask(rate, outage, age).Met {
			continue
		}
		met++
		for _, easier := range [][3]float64{{rate, outage, age * between(1, 3)}, {rate, outage * between(0.1, 1), age}, {rate * between(0.2, 1), outage, age}} {
			if made := ask(easier[0], easier[1], easier[2]); !made.Met {
				t.Errorf("%v is met, but not %v:\n%s", [3]float64{rate, outage, age}, easier, plantest.Text(made.Plan))
			}
		}
	}
	if met < 6 {
		t.Errorf("only %d questions were met", met)
	}
}
