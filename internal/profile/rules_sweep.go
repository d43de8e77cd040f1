package profile

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"spillway/internal/input/secret"
)

// sweepFits tries every value of every axis, by itself, as --set would put it into this profile. Whether values of several axes go
// together is known when a cell is parsed.
func sweepFits(j *ruleContext) {
	first := map[string]int{}
	for i, axis := range j.Sweep.Vary {
		path := fmt.Sprintf("sweep.vary.%d", i)
		if !j.sound(path) {
			continue
		}
		key := firstName(axis.Key)
		if before, twice := first[key]; twice {
			j.report(path+".key", "%q is there already, as item %d", axis.Key, before)
			continue
		}
		first[key] = i
		if section, _, _ := strings.Cut(axis.Key, "."); section == "sweep" {
			j.report(path+".key", "%q is no setting of a run", axis.Key)
			continue
		}
		j.valuesFit(axis, path)
	}
}

func (j *ruleContext) valuesFit(axis Axis, path string) {
	if len(axis.Values) < 2 {
		j.report(path+".values", "%d for %s; want two or more, to hold against each other", len(axis.Values), axis.Key)
		return
	}
	known := map[string]bool{}
	for k, value := range axis.Values {
		at := fmt.Sprintf("%s.values.%d", path, k)
		if known[value] && !strings.Contains(value, secret.Placeholder) { // a saved profile has lost the difference
			j.report(at, "%s is there twice", shown(value))
		}
		known[value] = true
		problem := j.d.try(Set{Path: axis.Key, Value: value, Words: tried})
		switch {
		case problem == nil:
		case field(firstName(axis.Key)) == nil: // the key's own, which every value would repeat
			j.report(path+".key", "%s: %s", axis.Key, problem.Message)
			return
		default:
			j.report(at, "%s: %s", problem.Path, problem.Message)
		}
	}
}

// tried stands where a problem has the file, and tells those of a setting that is only tried from all others.
const tried = "tried"

// try returns what is wrong with a setting over the profile as it is decoded; nil for nothing.
func (d *decoder) try(s Set) *Problem {
	trial := newDecoder(d.tree.clone())
	trial.apply(trial.tree, s)
	trial.value(trial.tree, reflect.ValueOf(new(Profile)).Elem(), "")
	for _, p := range trial.problems {
		if p.File == tried {
			return &p
		}
	}
	return nil
}

// clone returns a copy that can be changed.
func (n *node) clone() *node {
	out := *n
	out.entries, out.items = nil, nil
	for _, e := range n.entries {
		e.value = e.value.clone()
		out.entries = append(out.entries, e)
	}
	for _, item := range n.items {
		out.items = append(out.items, item.clone())
	}
	return &out
}

// minDelay is the unit of the proxy that delays.
const minDelay = time.Millisecond

// delaysCanBe refuses delays that would not be, or not for everybody.
func delaysCanBe(j *ruleContext) {
	for _, d := range []struct {
		path  string
		delay time.Duration
	}{{"network.broker_delay", j.Network.BrokerDelay}, {"network.database_delay", j.Network.DatabaseDelay}} {
		if d.delay%minDelay != 0 {
			j.report(d.path, "%s is not in whole milliseconds, and the network's proxy counts in them", durationText(d.delay))
		}
		if d.delay > 0 && j.Workers.Processes > 0 {
			j.report(d.path, "does not reach workers in processes of their own; set workers.processes to 0")
		}
	}
}
