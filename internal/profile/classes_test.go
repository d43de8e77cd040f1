package profile

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func withClasses(classes, rest string) Source {
	return Source{Data: []byte("name: a\nload: {rate: 5, duration: 10s, classes: " + classes + "}\n" + rest)}
}

func TestClasses_badInputHasOneProblem(t *testing.T) {
	t.Parallel()
	var many []string
	for i := range maxClasses + 1 {
		many = append(many, fmt.Sprintf("{name: c%d}", i))
	}
	const service = "service: {queue: q, command: [x]}\nmessage: {body: b.json, routing_key: q}\n"
	for _, c := range []struct {
		classes, rest string
		sets          []Set
		want          string
	}{
		{"[" + strings.Join(many, ", ") + "]", "", nil, "load.classes: has 33 items; at most 32"},
		{"[{name: a}, {name: a}]", "", nil, `load.classes.1.name: "a" duplicates item 0`},
		{"[{name: a.b}]", "", nil, "load.classes.0.name: \"a.b\" is invalid"},
		{"[{share: 1}]", "", nil, "load.classes.0.name: is required"},
		{"[{name: a, share: 0, backlog: 5}]", "", nil, "load.classes: every share is 0"},
		{"[{name: a, backlog: 5}]", "", []Set{{Path: "load.aggregates.versions", Value: "3"}}, "load.classes.0.backlog: is not possible with several events"},
		{"[{name: a}, {name: b, backlog: 5}]", "", []Set{{Path: "load.warmup", Value: "1s"}}, "must be 0s with load.classes.1.backlog"},
		{"[{name: a, priority: 32}]", "", nil, "load.classes.0.priority: 32 is out of range"},
		{"[{name: a}, {name: b, priority: 0}, {name: c, priority: 1}]", "broker: kafka\n", nil, "load.classes.1.priority: Kafka has no message priorities"},
		{"[{name: a, service: {mean: 1s, slots: 2}}]", "", nil, "load.classes.0.service.slots: is shared by all classes"},
		{"[{name: a, service: {p50: 2s, p99: 1s}}]", "", nil, "load.classes.0.service.p99: 1s is below p50"},
		{"[{name: a, service: {distribution: uniform, min: 2s, max: 1s}}]", "", nil, "load.classes.0.service.max: 1s is below min"},
		{"[{name: a, fail: {transient: 0.6, permanent: 0.6}}]", "", nil, "load.classes.0.fail: the shares add up to 1.2"},
		{"[{name: a, service: {mean: 1s}}]", service, nil, "load.classes.0.service: applies only to spillway's own workers"},
		{"[{name: a}]", "faults: [{kind: workers.slow, from: 0s, for: 1s, class: b}]\n", nil, `faults.0.class: "b" is no class; load.classes has a`},
		{"[{name: a}]", "faults: [{kind: postgres.stop, from: 0s, for: 1s, class: a}]\n", nil, "faults.0.class: does not apply to postgres.stop"},
	} {
		_, err := Parse(withClasses(c.classes, c.rest), c.sets)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%.60s: got %v, want only %q", c.classes, err, c.want)
		}
	}
}

func TestClasses_surviveSaving(t *testing.T) {
	t.Parallel()
	source := withClasses("[{name: a, priority: 0, fail: {}}, {name: b, service: {p50: 40ms, p99: 300ms}}, {name: c}]", "workers: {fail: {transient: 0.5}}\n")
	p := must.Get(Parse(source, []Set{{Path: "load.classes.2.service.mean", Value: "5ms"}}))(t)
	for name, saved := range map[string][]byte{"YAML": Marshal(p), "JSON": must.Get(json.Marshal(p))(t)} {
		if again := must.Get(Parse(Source{Data: saved}, nil))(t); !reflect.DeepEqual(again.Load, p.Load) {
			t.Errorf("%s gives %+v, want %+v", name, again.Load.Classes, p.Load.Classes)
		}
	}
	if recorded := Recorded(must.Get(json.Marshal(p))(t)); !reflect.DeepEqual(recorded.Load, p.Load) {
		t.Errorf("a result gives %+v", recorded.Load.Classes)
	}
	if !slices.Contains(p.Changes(), Change{"load.classes.2.service.mean", "5ms", "0s"}) {
		t.Errorf("changes %v", p.Changes())
	}
}

func TestClasses_replaceWholeSections(t *testing.T) {
	t.Parallel()
	p := must.Get(Parse(withClasses("[{name: a, share: 3, service: {mean: 10ms}, fail: {}}, {name: b}]",
		"workers: {service: {distribution: exponential, mean: 50ms, slots: 4}, fail: {transient: 0.5}}\n"), nil))(t)
	all := p.WorkersByClass()
	if a := all[0]; a.Service.Distribution != "fixed" || a.Service.Slots != 4 || a.Fail != (Fail{}) || all[1] != p.Workers {
		t.Errorf("workers by class: %+v", all)
	}
	if mean := p.MeanServiceTime(); mean != 20*time.Millisecond {
		t.Errorf("the mean service time is %v, want (3 x 10 + 50) / 4 ms", mean)
	}
}

func TestClasses_inAnotherLoad(t *testing.T) {
	t.Parallel()
	source := withClasses("[{name: a, share: 4}, {name: b, share: 2, priority: 1}, {name: c, share: 0, backlog: 9}]", "")
	base := must.Get(Parse(source, nil))(t).Load
	if mixed := must.Get(Parse(source, base.MixingSets()))(t).Load; mixed.TotalBacklog() != 0 || !slices.Equal(mixed.ClassFractions(), []float64{0.5, 0.25, 0.25}) {
		t.Errorf("mixed: %+v", mixed.Classes)
	}
	change := must.Get(Parse(withClasses("[{name: b, share: 9, priority: 7}]", ""), nil))(t).Load
	if got := base.WithClassSettingsOf(&change); got.Classes[1].Share != 2 || got.PriorityOf(1) != 7 || base.PriorityOf(1) != 1 {
		t.Errorf("want the share of the base and the priority of the change: %+v", got.Classes)
	}
}
