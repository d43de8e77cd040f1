package builtin_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
)

func TestPlan_oneWorkerFewerMissesAnObjectiveOrTheMargin(t *testing.T) {
	t.Parallel()
	checkDrawnCounts(t, 0)
}

// checkDrawnCounts draws each kind of question. The handlers are slow, so that many workers have few messages to simulate.
func checkDrawnCounts(t *testing.T, seed uint64) {
	t.Helper()
	source := rand.New(rand.NewPCG(seed, 8))
	rate := float64(3 + source.IntN(5))
	within := func(path string, seconds int) string {
		return fmt.Sprintf("%s<%ds", path, seconds+source.IntN(seconds/2))
	}
	traffic := &model.Traffic{Averaged: true}
	for range 4 {
		traffic.Add(rate*(1+2*source.Float64()), 120)
	}
	for name, question := range map[string]struct {
		req  plan.Request
		slo  string
		sets []string
	}{
		"a rate":           {req: plan.Request{Rate: rate}},
		"a percentile":     {req: plan.Request{Rate: rate}, slo: within(model.P99Path, 4)},
		"a backlog":        {req: plan.Request{Rate: rate, Backlog: int64(1000 + source.IntN(2000)), Within: 3 * time.Minute}},
		"an outage":        {req: plan.Request{Rate: rate, Outage: 20 * time.Second}, slo: within(model.OldestPath, 50)},
		"a peak":           {req: plan.Request{Rate: rate, Peak: 3 * rate, PeakFor: 5 * time.Minute}, slo: within(model.OldestPath, 40)},
		"a day":            {req: plan.Request{Rate: rate / 4, Day: []float64{0.1, 1, 0.1}}},
		"recorded traffic": {req: plan.Request{Rate: traffic.Mean(), Traffic: traffic}, slo: within(model.OldestPath, 40)},
		"a campaign": {
			req: plan.Request{Rate: rate, KeysSetByUser: []string{"load.classes.1.backlog"}}, slo: within(mailDrain, 120),
			sets: []string{"load.classes=[{name: reset}, {name: mail, share: 0, backlog: 1000}]"},
		},
		"classes with their own queues": {
			req: plan.Request{Rate: rate}, slo: within("classes.reset."+model.P99Path, 4),
			sets: []string{"load.classes=[{name: reset}, {name: mail}]", ownQueues},
		},
	} {
		t.Run(fmt.Sprint(name, ", seed ", seed), func(t *testing.T) {
			t.Parallel()
			if question.slo != "" {
				question.req.SLOs = plantest.SLO(t, question.slo)
			}
			p := settings(t, append(question.sets, "workers.concurrency=1", "workers.service.mean=2s", "inbox.strategy=transaction")...)
			checkOneWorkerFewer(t, planned(t, question.req, p, from(t, p, "one", "two")), max(1, len(p.Topology.Queues)))
		})
	}
}

func checkOneWorkerFewer(t *testing.T, made *plan.Plan, counts int) {
	t.Helper()
	for _, fewer := range made.Variants {
		if strings.HasPrefix(fewer.Name, "with one worker fewer") && fewer.Met == strings.Contains(fewer.Outcome, "but if 10 % slower, ") {
			counts--
		}
	}
	if counts != 0 {
		t.Errorf("%d counts have no reason for their last worker in\n%s", counts, plantest.Text(made))
	}
}
