package profile

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"spillway/internal/secret"
)

// checkSweep decodes each value of each axis separately, as --set would apply it. Combinations of
// values (the sweep's cells) are validated later, when each is parsed.
func checkSweep(v *validator) {
	indexOf := map[string]int{}
	for i, axis := range v.Sweep.Vary {
		path := fmt.Sprintf("sweep.vary.%d", i)
		if !v.valid(path) {
			continue
		}
		if earlier, duplicate := indexOf[axis.Key]; duplicate {
			v.report(path+".key", "%q duplicates item %d", axis.Key, earlier)
			continue
		}
		indexOf[axis.Key] = i
		if section, _, _ := strings.Cut(axis.Key, "."); section == "sweep" {
			v.report(path+".key", "%q cannot be varied: it configures the sweep itself", axis.Key)
			continue
		}
		if isInPlan(axis.Key) {
			v.report(path+".key", "%q cannot be varied: runs ignore the section plan", axis.Key)
			continue
		}
		v.checkAxisValues(axis, path)
	}
}

func (v *validator) checkAxisValues(axis Axis, path string) {
	if len(axis.Values) < 2 {
		v.report(path+".values", "has %d for %s; want two or more values to compare", len(axis.Values), axis.Key)
		return
	}
	seen := map[string]bool{}
	for k, value := range axis.Values {
		valuePath := fmt.Sprintf("%s.values.%d", path, k)
		if seen[value] && !strings.Contains(value, secret.Placeholder) { // two different secrets look the same once masked
			v.report(valuePath, "%s is listed twice", quoteShort(RedactedValue(axis.Key, value)))
		}
		seen[value] = true
		problem := v.d.try(Set{Path: axis.Key, Value: value, Origin: trialSource})
		switch {
		case problem == nil:
		case tableRow(axis.Key) == nil: // the key is unknown, so report it only once
			v.report(path+".key", "%s: %s", axis.Key, problem.Message)
			return
		default:
			v.report(valuePath, "%s: %s", problem.Path, problem.Message)
		}
	}
}

// trialSource is the file name in problems caused by a trial override. It distinguishes them from
// the profile's other problems.
const trialSource = "tried"

// try applies an override to a copy of the tree and returns the first problem that it causes, or
// nil.
func (d *decoder) try(s Set) *Problem {
	trial := newDecoder(d.tree.clone())
	trial.apply(trial.tree, s)
	trial.value(trial.tree, reflect.ValueOf(new(Profile)).Elem(), "")
	for _, p := range trial.problems {
		if p.File == trialSource {
			return &p
		}
	}
	return nil
}

// clone returns a deep copy.
func (n *node) clone() *node {
	out := *n
	out.entries = nil
	out.items = nil
	for _, e := range n.entries {
		e.value = e.value.clone()
		out.entries = append(out.entries, e)
	}
	for _, item := range n.items {
		out.items = append(out.items, item.clone())
	}
	return &out
}

// proxyResolution is the resolution of the network proxy's delay.
const proxyResolution = time.Millisecond

// checkNetworkDelays rejects delays that the proxy cannot apply, or that would miss some workers.
func checkNetworkDelays(v *validator) {
	for _, d := range []struct {
		path  string
		delay time.Duration
	}{{"network.broker_delay", v.Network.BrokerDelay}, {"network.database_delay", v.Network.DatabaseDelay}} {
		if d.delay%proxyResolution != 0 {
			v.report(d.path, "%s is not a whole number of milliseconds, which the network proxy requires", durationText(d.delay))
		}
		if d.delay > 0 && v.Workers.Processes > 0 {
			v.report(d.path, "is not supported with worker processes; set workers.processes to 0")
		}
	}
}
