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

// serviceWithTwoQueues returns a run in which the queue "long" gets 2.4 msg/s, and these processes handle 2.
func serviceWithTwoQueues(t *testing.T, processes ...string) (*result.Result, *profile.Profile) {
	t.Helper()
	p := must.Get(profile.Parse(profile.Source{Data: []byte(`
name: a
load: {rate: 48, duration: 50s, classes: [{name: short, share: 95}, {name: long, share: 5}]}
message: {body: b.json, routing_key: "{{class}}"}
service: {queue: short, command: [x], also: {reports: [y]}}`)}, nil))(t)
	class := func(offered, applied, ready, inService, work, growth float64) *result.Class {
		return &result.Class{
			Messages: result.ClassMessages{Applied: new(int64(50 * applied))}, Rates: result.ClassRates{Offered: &offered, Applied: &applied},
			Stages:  &result.Stages{Messages: int64(50 * applied), Total: new(ready + inService), Ready: &ready, Unseen: &inService},
			Latency: result.ClassLatencies{Sojourn: &result.Latency{Min: work}}, UnfinishedGrowth: &growth,
		}
	}

	r := &result.Result{
		Rates:       result.Rates{Offered: new(48.0), Confirmed: new(48.0), Applied: new(47.6)},
		Latency:     result.Latencies{Sojourn: &result.Latency{Min: 0.02}, Confirm: &result.Latency{Min: 0.001, Mean: 0.001, P50: 0.001}},
		Utilization: &result.Utilization{ReadyMean: new(3.0), DatabaseWaits: []result.DatabaseWait{}},
		Classes:     map[string]*result.Class{"short": class(45.6, 45.6, 0.001, 0.021, 0.02, 0), "long": class(2.4, 2, 1.7, 3.6, 1, 0.17)},
		Service: &result.UserService{Consumers: []result.ServiceConsumer{
			{Queue: "long", Prefetch: 8, Classes: []string{"long"}, Processes: processes},
			{Queue: "short", Prefetch: 4, Classes: []string{"short"}, Processes: []string{profile.ProcessMain}},
		}},
	}
	r.Stages = result.MeanStages([]*result.Stages{r.Classes["short"].Stages, r.Classes["long"].Stages})
	return r, p
}

func TestFind_namesTheQueueOfAServiceThatFallsBehind(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		processes, set []string
		says           string
	}{
		"a further process": {[]string{"reports"}, []string{}, "It gets 2.40 msg/s, and service.also.reports handles 2."},
		"the instances":     {[]string{profile.ProcessMain}, []string{"service.count=2"}, "service.command handles 2."},
		"unseen processes":  {nil, []string{}, "a process that was not identified"},
	} {
		r, p := serviceWithTwoQueues(t, row.processes...)
		r.Bottleneck = bottleneck.Find(r, p)
		bottleneck.FindForClasses(r, p)

		b := r.Bottleneck
		if b.Name != result.BottleneckConcurrency || b.Queue != "long" || !slices.Equal(b.Set, row.set) || !strings.Contains(b.Evidence, row.says) {
			t.Errorf("%s: the run has %+v", name, b)
		}
		if b := r.Classes["long"].Bottleneck; b.Name != result.BottleneckOwnClass || !slices.Equal(b.Set, row.set) {
			t.Errorf("%s: the class has %+v", name, b)
		}
		if refuses := r.Service.QueueBeyondCount("short") != nil; refuses != (len(row.set) == 0) {
			t.Errorf("%s: a plan is refused: %t", name, refuses)
		}
	}
}

func TestFindForClasses_advisesAPriorityOnlyWithinOneQueue(t *testing.T) {
	t.Parallel()
	for _, isShared := range []bool{false, true} {
		r, p := serviceWithTwoQueues(t, "reports")
		r.Classes["long"].UnfinishedGrowth = new(0.0)
		if isShared {
			r.Service.Consumers = []result.ServiceConsumer{{Queue: "short", Prefetch: 4, Classes: []string{"long", "short"}}}
		}
		r.Bottleneck = bottleneck.Find(r, p)
		bottleneck.FindForClasses(r, p)

		if b := r.Classes["long"].Bottleneck; slices.Contains(b.Set, "load.classes.1.priority=5") != isShared {
			t.Errorf("one queue %t: %+v", isShared, b)
		}
	}
}

func TestFind_advisesNoInstancesThatDoNotConsume(t *testing.T) {
	t.Parallel()
	for process, want := range map[string]int{profile.ProcessMain: 1, "reports": 0} {
		r, p := serviceWithTwoQueues(t)
		r.Service.Consumers = []result.ServiceConsumer{{Queue: "short", Prefetch: 4, Processes: []string{process}}}
		r.Caps = &result.Caps{}
		if b := bottleneck.Find(r, p); len(b.Set) != want {
			t.Errorf("consumed by %s: %+v", process, b)
		}
	}
}
