package profile

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func withQueues(queues string, sets ...string) (*Profile, error) {
	var all []Set
	for _, text := range sets {
		path, value, _ := strings.Cut(text, "=")
		all = append(all, Set{Path: path, Value: value})
	}
	return Parse(withClasses("[{name: a}, {name: b}]", "topology: {queues: "+queues+"}\n"), all)
}

func TestQueues_badInputHasOneProblem(t *testing.T) {
	t.Parallel()
	const sound = "[{name: x, classes: [a]}, {name: y}]"
	for _, c := range []struct {
		queues string
		sets   []string
		want   string
	}{
		{"[{name: x, classes: [a]}]", nil, `load.classes.1.name: "b" is in no queue`},
		{"[{name: x, classes: [a, b]}, {name: y, classes: [b]}]", nil, `topology.queues.1.classes.0: "b" is also in queue x`},
		{"[{name: x, classes: [c]}, {name: y}]", nil, `topology.queues.0.classes.0: "c" is no class`},
		{"[{name: x}, {name: y}]", nil, "topology.queues.1: queue y gets no message"},
		{"[{name: x}, {name: y}]", []string{"load.classes=[]"}, "topology.queues.1: queue y gets no message"},
		{"[{name: x, classes: [a]}, {name: x}]", nil, `topology.queues.1.name: "x" duplicates item 0`},
		{"[{name: x, workers: {prefetch: 2, concurrency: 3}}]", nil, "topology.queues.0.workers.concurrency: 3 is above the item's prefetch"},
		{"[{name: x, count: 1001}]", nil, "topology.queues.0.count: 1001 is out of range"},
		{"[{name: x, count: 700, workers: {count: 3}}]", nil, "has 2100 workers in all; at most 2000"},
		{sound, []string{"workers.count=1", "topology.queues.1.count=1000"}, "has 1001 queues in all; at most 1000"},
		{sound, []string{"load.classes.0.share=0"}, "topology.queues.0: queue x gets no message"},
		{sound, []string{"order.policy=sharded", "load.aggregates.versions=3"}, "order.policy: conflicts with topology.queues"},
		{sound, []string{"topology.isolation=predeclared"}, "topology.isolation: conflicts with topology.queues"},
		{sound, []string{"topology.delivery_limit_to=retry", "expect.lost=1"}, "topology.delivery_limit_to: conflicts with topology.queues"},
		{sound, []string{"workers.scale.most=9"}, "workers.scale.most: conflicts with topology.queues"},
		{sound, []string{"workers.processes=5"}, "workers.processes: 5 is above the 4 workers"},
		{sound, []string{"broker=kafka"}, "topology.queues: is not supported on Kafka"},
	} {
		_, err := withQueues(c.queues, c.sets...)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s %v: got %v, want only %q", c.queues, c.sets, err, c.want)
		}
	}
}

const unlikeQueues = "[{name: x, classes: [b], workers: {count: 1, prefetch: 4, breaker: {enabled: true, window: 2s}}}, {name: y, count: 3, workers: {concurrency: 20}}]"

func TestQueues_inheritFromTheTopLevel(t *testing.T) {
	t.Parallel()
	p := must.Get(withQueues(unlikeQueues, "workers.breaker.open_for=7s", "workers.rate_limit=9", "workers.processes=7"))(t)
	all := p.WorkersByQueue()
	x, y := all[0], all[1]
	if x.Count != 1 || x.Concurrency != 4 || x.AckBatch != 4 || x.RateLimit != 0 || x.Breaker.Window != 2*time.Second || x.Breaker.OpenFor != 7*time.Second {
		t.Errorf("x has %+v", x)
	}
	if y.Count != 6 || y.Prefetch != 50 || y.Breaker.Enabled || p.TotalHandlers() != 124 || !p.HasBreaker() || !slices.Equal(p.QueueByClass(), []int{1, 0}) {
		t.Errorf("y has %+v, of %d handlers, and the classes go to %v", y, p.TotalHandlers(), p.QueueByClass())
	}
}

func TestQueues_flagNotesTheItems(t *testing.T) {
	t.Parallel()
	notes := must.Get(withQueues(unlikeQueues, "workers.prefetch=16"))(t).AdjustmentNotes()
	want := []string{
		"workers.prefetch is 16, so topology.queues.1.workers.concurrency is lowered from 20 to 16",
		"workers.prefetch is 16, except where topology.queues has its own value: x",
	}
	if !slices.Equal(notes, want) {
		t.Errorf("got %q", notes)
	}
}

func TestQueues_surviveSaving(t *testing.T) {
	t.Parallel()
	p := must.Get(withQueues(unlikeQueues))(t)
	recorded := must.Get(json.Marshal(p))(t)
	for name, again := range map[string]*Profile{"YAML": must.Get(Parse(Source{Data: Marshal(p)}, nil))(t), "a result": Recorded(recorded)} {
		if !reflect.DeepEqual(again.Topology, p.Topology) {
			t.Errorf("%s gives %+v, want %+v", name, again.Topology.Queues, p.Topology.Queues)
		}
	}
}
