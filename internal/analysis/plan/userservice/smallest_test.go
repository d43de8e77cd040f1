package userservice_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
)

// drawnQuestion draws the sizes of a question.
type drawnQuestion struct {
	t      *testing.T
	source *rand.Rand
}

func (q drawnQuestion) between(low, high float64) float64 {
	return float64(int(low + (high-low)*q.source.Float64()))
}

func (q drawnQuestion) seconds(low, high float64) time.Duration {
	return time.Duration(q.between(low, high)) * time.Second
}

// withAge adds an objective on the oldest age, from low to high seconds beyond the outage.
func (q drawnQuestion) withAge(req plan.Request, low, high float64) plan.Request {
	req.SLOs = plantest.SLO(q.t, fmt.Sprintf("%s<%v", model.OldestPath, req.Outage+q.seconds(low, high)))
	return req
}

func (q drawnQuestion) peak(outage time.Duration) plan.Request {
	rate := q.between(50, 2000)
	return q.withAge(plan.Request{Rate: rate, Peak: rate * q.between(2, 6), PeakFor: q.seconds(600, 3600), Outage: outage}, 200, 600)
}

func (q drawnQuestion) retries() plan.Request {
	req := plan.Request{Rate: q.between(10, 30), Outage: q.seconds(200, 300), StatedRetries: []string{"topology.tiers=[1m]", "retry.attempts=30"}}
	return q.withAge(req, 800, 1000)
}

// countQuestions has every kind of question whose answer is a number of instances.
var countQuestions = map[string]func(drawnQuestion) plan.Request{
	"a rate": func(q drawnQuestion) plan.Request { return plan.Request{Rate: q.between(5, 5000)} },
	"a backlog": func(q drawnQuestion) plan.Request {
		return plan.Request{Rate: q.between(0, 500), Backlog: int64(q.between(1e4, 1e6)), Within: q.seconds(60, 1500)}
	},
	"a peak":               func(q drawnQuestion) plan.Request { return q.peak(0) },
	"a peak and an outage": func(q drawnQuestion) plan.Request { return q.peak(q.seconds(60, 300)) },
	"a day": func(q drawnQuestion) plan.Request {
		return q.withAge(plan.Request{Rate: q.between(10, 200), Day: []float64{1, q.between(2, 6), 2}}, 1800, 3600)
	},
	"recorded traffic": func(q drawnQuestion) plan.Request {
		traffic := &model.Traffic{Averaged: true}
		for range 6 {
			traffic.Add(q.between(100, 2000), 600)
		}
		return q.withAge(plan.Request{Rate: traffic.Mean(), Traffic: traffic}, 200, 600)
	},
	"an outage without retry delays": func(q drawnQuestion) plan.Request {
		return q.withAge(plan.Request{Rate: q.between(50, 5000), Outage: q.seconds(60, 300)}, 30, 300)
	},
	"an outage with retry delays": drawnQuestion.retries,
}

func planDrawn(t *testing.T, req plan.Request) *userservice.Answer {
	t.Helper()
	req.Stacks = 1
	req.Queues = 1
	if req.StatedRetries != nil { // slow instances, so that a large fleet has few messages to simulate one by one
		const failsAtTimes = "service.dependency.down=0.02"
		return planFleet(t, req, fleetRun(t, 1, 0.25, failsAtTimes), fleetRun(t, 8, 2, failsAtTimes))
	}
	return planFleet(t, req, fleetRun(t, 1, 6), fleetRun(t, 8, 48), blocked(t, 20))
}

func recommendedCount(t *testing.T, made *userservice.Answer) int {
	t.Helper()
	for _, set := range made.Sets() {
		if n, err := strconv.Atoi(strings.TrimPrefix(set, "service.count=")); err == nil {
			return n
		}
	}
	t.Fatalf("no count in\n%s", plantest.Text(made.Plan))
	return 0
}

func TestPlan_oneInstanceFewerMissesAnObjectiveOrTheMargin(t *testing.T) {
	t.Parallel()
	checkOneInstanceFewer(t, 0)
}

func checkOneInstanceFewer(t *testing.T, seed uint64) {
	t.Helper()
	for name, draw := range countQuestions {
		t.Run(fmt.Sprint(name, ", seed ", seed), func(t *testing.T) {
			t.Parallel()
			req := draw(drawnQuestion{t, rand.New(rand.NewPCG(seed, 8))})
			made := planDrawn(t, req)
			if recommendedCount(t, made) < 2 || len(made.Variants) == 0 {
				t.Fatalf("no instance can be spared in\n%s", plantest.Text(made.Plan))
			}
			fewer := made.Variants[0]
			missesMargin := strings.Contains(fewer.Outcome, "but at the margin (10 % slower), ")
			if fewer.Met != missesMargin || !strings.HasPrefix(fewer.Outcome, "at the pessimistic end (4 % slower), ") {
				t.Errorf("the last instance has no reason in\n%s", plantest.Text(made.Plan))
			}
			if made.ChoosesServiceRetries() {
				checkConstantDay(t, req, made)
			}
		})
	}
}

// checkConstantDay asks again with --day 1. Shorter delays would save a few instances, but not a tenth.
func checkConstantDay(t *testing.T, req plan.Request, constant *userservice.Answer) {
	t.Helper()
	req.Day = []float64{1}
	if day := planDrawn(t, req); recommendedCount(t, day) != recommendedCount(t, constant) {
		t.Errorf("a constant rate has %v, and a day %v", constant.Sets(), day.Sets())
	}
}

// The golden files have the other reasons.
func TestScaler_namesTheEverydayWaitIfThatDecidesItsMinimum(t *testing.T) {
	t.Parallel()
	traffic := &model.Traffic{Averaged: true}
	traffic.Add(30, 600)
	traffic.Add(60, 3000)
	rule := planDrawn(t, plan.Request{Rate: traffic.Mean(), Traffic: traffic, SLOs: plantest.SLO(t, model.OldestPath+"<2m")}).Fleet.Scaler
	const reason = "with one fewer, and instances that are 10 % slower, the everyday wait exceeds 12.0 s, a tenth of the objective"
	if rule.Min != 10 || rule.MinReason != reason {
		t.Errorf("the rule is %+v", rule)
	}
}

func TestHeadroom_followsTheLoadTests(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 40, Stacks: 1, Queues: 1, SLOs: plantest.SLO(t, model.P99Path+"<2s")}
	searched, _ := search(t, req, 1000, 8, 0)
	onlyRun := planFleet(t, req, serviceRun(t, 1, 500, 10), serviceRun(t, 8, 500, 80), serviceRun(t, 8, 40, 40))
	for want, made := range map[string]*userservice.Answer{
		"in a run of 7 instances, p99<2s is missed": searched,
		"no run has met the objectives with so few": onlyRun,
	} {
		if fewer := made.Variants[0]; recommendedCount(t, made) != 8 || fewer.Met || !strings.Contains(fewer.Outcome, want) {
			t.Errorf("want %q in\n%s", want, plantest.Text(made.Plan))
		}
	}
}
