package userservice_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/report/plantest"
	"spillway/internal/testutil/must"
)

func TestRetries_oneInstanceFewerMissesAnObjective(t *testing.T) {
	t.Parallel()
	passing := []string{"service.env.ATTEMPTS='{{retry_attempts}}'", "retry.attempts=4"}
	runs := []plan.Run{saturated(t, passing...), shortOutage(t, passing...)}
	for seed := range uint64(2) {
		source := rand.New(rand.NewPCG(seed, 8))
		req := plan.Request{
			Rate: float64(1500 + source.IntN(1000)), Outage: 20 * time.Second, OutageOf: plan.OfDependency, Stacks: 1, Queues: 1,
			SLOs: plantest.SLO(t, fmt.Sprintf("%s<%ds", plan.OldestPath, 38+source.IntN(4))),
		}
		made := must.Get(userservice.Build(req, runs[0].Profile, runs))(t).Plan
		keepsUp := int(req.Rate/200/plan.MaxUtilisation) + 1
		if n := made.Retries[len(made.Retries)-1].Instances; n <= keepsUp || len(made.Variants) == 0 || made.Variants[0].Met {
			t.Errorf("seed %d: %d instances keep up, and the plan is\n%s", seed, keepsUp, plantest.Text(t, made))
		}
	}
}
