package builtin_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/report/plantest"
)

// question is a plan for workers whose calls fail at times, so that a message can reach a long tier after the outage.
type question struct {
	rate           float64
	outage, maxAge time.Duration
	setByUser      []string
}

func (q question) plan(t *testing.T) *plan.Plan {
	t.Helper()
	p := settings(t, "topology.tiers=[3s, 30s, 3m]", "workers.fail.transient=0.02", "retry.attempts=5")
	c := from(t, p, "one")
	c.Ceiling = 150
	return planned(t, plan.Request{Rate: q.rate, Outage: q.outage, KeysSetByUser: q.setByUser, SLOs: plantest.SLO(t, fmt.Sprintf("oldest_age_seconds.unsettled.max<%v", q.maxAge))}, p, c)
}

// The tier of 30 s fits after the outage once, but not twice.
func TestPlan_triesShorterTiersAfterItsFirstGuess(t *testing.T) {
	t.Parallel()
	made := question{rate: 20, outage: time.Minute, maxAge: 102 * time.Second, setByUser: []string{"workers.breaker.enabled"}}.plan(t)
	if !made.Met || !slices.Contains(made.Sets(), "topology.tiers=[3s, 10s]") {
		t.Errorf("met: %t, with %v\n%s", made.Met, made.Sets(), plantest.Text(made))
	}
}

func TestPlan_anEasierQuestionIsMetToo(t *testing.T) {
	t.Parallel()
	checkEasierQuestions(t, 0)
}

// checkEasierQuestions draws a question that is met, and three easier ones.
func checkEasierQuestions(t *testing.T, seed uint64) {
	t.Helper()
	source := rand.New(rand.NewPCG(seed, 76))
	times := func(d time.Duration, low, high float64) time.Duration {
		return time.Duration(float64(d) * (low + (high-low)*source.Float64())).Round(time.Second)
	}
	q := question{rate: float64(5 + source.IntN(10)), outage: times(time.Minute, 0.3, 1)}
	q.maxAge = q.outage + times(time.Minute, 0.3, 0.8)
	if made := q.plan(t); !made.Met {
		t.Fatalf("%+v leaves time for several of the shortest delays:\n%s", q, plantest.Text(made))
	}
	for _, easier := range []question{
		{q.rate, q.outage, times(q.maxAge, 1, 3), nil}, {q.rate, times(q.outage, 0, 1), q.maxAge, nil}, {q.rate * (0.2 + 0.8*source.Float64()), q.outage, q.maxAge, nil},
	} {
		if made := easier.plan(t); !made.Met {
			t.Errorf("%+v is met, but not %+v:\n%s", q, easier, plantest.Text(made))
		}
	}
}
