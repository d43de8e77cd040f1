package planrun

import (
	"encoding/json"
	"runtime"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/report/plantest"
	"spillway/internal/testutil/must"
)

// The tests of this package have the race detector, unlike those of the planner.
func TestPlan_isTheSameOnAnyNumberOfCPUs(t *testing.T) { //nolint:paralleltest // it sets GOMAXPROCS
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	p := must.Get(model.WithSets(model.DefaultProfile(), []string{"workers.count=1", "workers.concurrency=1", "workers.service.mean=95ms", "topology.tiers=[1s, 5s]"}))(t)
	c := must.Get(workermodel.Calibrate([]model.Run{plantest.FastRun(p)}))(t)
	req := plan.Request{Rate: 5, Outage: 20 * time.Second, SLOs: plantest.SLO(t, "age<24s"), Stacks: 1, Queues: 1, Before: p}

	var answers []string
	for _, cpus := range []int{1, 8} {
		runtime.GOMAXPROCS(cpus)
		answers = append(answers, string(must.Get(json.Marshal(must.Get(builtin.Build(req, p, c))(t)))(t)))
	}
	if answers[0] != answers[1] {
		t.Errorf("on 1 CPU:\n%s\non 8:\n%s", answers[0], answers[1])
	}
}
