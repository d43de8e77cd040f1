package bottleneck_test

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/bottleneck"
)

// twoQueues returns a run in which 1 % of the messages wait 5 s for the one handler of their queue. The mean wait of
// all messages is only 50 ms.
func twoQueues(t *testing.T) (*result.Result, *profile.Profile) {
	t.Helper()
	p := must.Get(profile.Parse(profile.Source{Data: []byte(`
name: a
load: {rate: 1000, duration: 10s, classes: [{name: many, share: 99}, {name: few, service: {mean: 200ms}}]}
workers: {pool_size: 4}
topology: {queues: [{name: big}, {name: small, classes: [few], workers: {count: 1, concurrency: 1}}]}`)}, nil))(t)
	class := func(offered, applied, ready, work float64) *result.Class {
		return &result.Class{
			Messages: result.ClassMessages{Applied: new(int64(10 * applied))}, Rates: result.ClassRates{Offered: &offered, Applied: &applied},
			Stages:  &result.Stages{Messages: int64(10 * applied), Total: new(ready + work), Ready: &ready, Handler: &work},
			Latency: result.ClassLatencies{Service: &result.Latency{Count: int64(10 * applied), Mean: work, Min: work}},
		}
	}
	queue := func(busy, depth float64) *result.Queue {
		return &result.Queue{Depth: &result.QueueDepth{Mean: depth}, Utilization: result.QueueUtilization{Handlers: &busy, Admission: new(0.0)}}
	}
	r := &result.Result{
		Rates:       result.Rates{Offered: new(1000.0), Confirmed: new(1000.0), Applied: new(995.0)},
		Latency:     result.Latencies{Service: &result.Latency{Mean: 0.002, Min: 0.001}, Confirm: &result.Latency{Mean: 0.001, P50: 0.001}},
		Utilization: &result.Utilization{Handlers: new(0.12), ReadyMean: new(25.0)},
		Classes:     map[string]*result.Class{"many": class(990, 990, 0, 0.001), "few": class(10, 5, 5, 0.2)},
		Queues:      map[string]*result.Queue{"big": queue(0.06, 0), "small": queue(1, 25)},
	}
	r.Stages = result.MeanStages([]*result.Stages{r.Classes["many"].Stages, r.Classes["few"].Stages})
	return r, p
}

func TestFind_namesTheQueueThatSuffers(t *testing.T) {
	t.Parallel()
	r, p := twoQueues(t)
	r.Bottleneck = bottleneck.Find(r, p)
	bottleneck.FindForClasses(r, p)
	want := []string{"topology.queues.1.workers.concurrency=3"}
	if b := r.Bottleneck; b.Name != result.BottleneckConcurrency || !strings.HasPrefix(b.Evidence, "Queue small: ") || !slices.Equal(b.Set, want) {
		t.Errorf("the run has %+v", b)
	}
	if b := r.Classes["few"].Bottleneck; b.Name != result.BottleneckOwnClass || !slices.Equal(b.Set, want) {
		t.Errorf("the class has %+v", b)
	}
	if b := r.Queues["big"].Bottleneck; b.Name != result.BottleneckNone {
		t.Errorf("the other queue has %+v", b)
	}
}

func TestFind_blamesNoQueueForASharedPool(t *testing.T) {
	t.Parallel()
	r, p := twoQueues(t)
	u := r.Utilization
	u.Pool, u.PoolWait, u.Database, u.DatabaseWaits = new(1.0), new(0.3), new(0.7), []result.DatabaseWait{}
	r.Latency.Service = &result.Latency{Mean: 0.006, Min: 0.004}
	r.Bottleneck = bottleneck.Find(r, p)
	bottleneck.FindForClasses(r, p)
	if b := r.Bottleneck; b.Name != result.BottleneckPool || len(b.Set) != 1 || !strings.HasPrefix(b.Set[0], "workers.pool_size=") {
		t.Errorf("the run has %+v", b)
	}
	if b := r.Classes["few"].Bottleneck; b.Name != result.BottleneckUnclear {
		t.Errorf("the class has %+v", b)
	}
}
