package profile

import (
	"fmt"
	"reflect"
	"slices"
	"time"
)

func tiersRise(j *ruleContext) {
	if n := len(j.Topology.Tiers); n > maxTiers {
		j.report("topology.tiers", "%d tiers; at most %d are possible", n, maxTiers)
	}
	tiers := j.Topology.Tiers
	if len(tiers) == 0 {
		j.report("topology.tiers", "is empty; a retry needs a tier to wait in")
	}
	for i := 1; i < len(tiers); i++ {
		if tiers[i] <= tiers[i-1] {
			j.report(fmt.Sprintf("topology.tiers.%d", i), "%s does not rise above the tier before it, %s",
				durationText(tiers[i]), durationText(tiers[i-1]))
		}
	}
}

// tiersLastAMillisecond holds because the broker counts TTLs in whole milliseconds, and one of 0 expires a message
// before any consumer can take it.
func tiersLastAMillisecond(j *ruleContext) {
	for i, tier := range j.Topology.Tiers {
		if d := j.Topology.Delays(i)[0]; d < time.Millisecond {
			j.report(fmt.Sprintf("topology.tiers.%d", i), "%s becomes %s after time_scale %v and jitter; the broker's least is 1ms",
				durationText(tier), d, j.Topology.TimeScale)
		}
	}
}

func deliveryLimitActs(j *ruleContext) {
	if j.Topology.DeliveryLimit == 0 {
		j.report("topology.delivery_limit", "0 would take a message away at its first return; want 1 or more, or -1 for no limit")
	}
}

// noLosingCycle refuses work queue -> (delivery limit) -> tier -> (TTL) -> work queue: no step of it is a rejection, and
// the broker drops a message from such a cycle at once with at-most-once, and holds it for ever with at-least-once
// (run on RabbitMQ 3.10.8 and 4.3.6). Who declares a loss may see it.
func noLosingCycle(j *ruleContext) {
	if j.Topology.DeliveryLimitTo == "retry" && j.Expect.Lost == 0 {
		j.report("topology.delivery_limit_to", "retry makes a cycle that loses messages: the delivery limit and the tier's TTL "+
			"dead-letter back to the work queue without a rejection, and the broker drops what goes round; want parking, or declare the loss by expect.lost to see it")
	}
}

// somethingIsDeclared holds declare none and isolation predeclared together: a fresh virtual host or prefix is empty.
func somethingIsDeclared(j *ruleContext) {
	none, predeclared := j.Topology.Declare == "none", j.Topology.Isolation == "predeclared"
	if none && !predeclared {
		j.report("topology.declare", "none leaves isolation %s without queues; set isolation to predeclared, or declare to policy or arguments", j.Topology.Isolation)
	}
	if predeclared && !none {
		j.report("topology.declare", "%s would change what isolation predeclared takes as it is; set declare to none", j.Topology.Declare)
	}
}

// managementSuffices refuses what only the management API can do, without it.
func managementSuffices(j *ruleContext) {
	t := &j.Topology
	is := ", but management is " + t.Management + "; "
	j.refuse("", []refusal{
		{"topology.declare", t.Declare == "policy" && t.Management != "full",
			"policy needs the management API to set policies" + is + "set management to full, or declare to arguments"},
		{"topology.isolation", t.Isolation == "vhost" && t.Management != "full",
			"vhost needs the management API to make a virtual host" + is + "set management to full, or isolation to prefix"},
		{"topology.nodes", t.Nodes > 1 && t.Management == "none",
			"only the management API says how many nodes there are" + is + "set management to read or full"},
	})
}

// faultsFit checks each fault by itself: inside the measured load, with shares exactly when its kind takes them.
func faultsFit(j *ruleContext) {
	for i := range j.Faults {
		if path := fmt.Sprintf("faults.%d", i); j.sound(path) {
			j.faultFits(&j.Faults[i], path)
		}
	}
}

func (j *ruleContext) faultFits(f *Fault, path string) {
	if end := f.From + f.For; j.sound("load.duration") && end > j.Load.Duration {
		j.report(path+".for", "the fault ends %s into the load, after the load's end at %s", durationText(end), durationText(j.Load.Duration))
	}
	kind, _ := faultKind(f.Kind)
	var usual Fault
	defaults(&usual, "faults.0")
	j.keysFit(f, &usual, append([]string{"kind", "from", "for"}, kind.Takes...), path, "has no meaning for "+f.Kind)
	if kind.Nodes > j.Topology.Nodes && j.sound("topology.nodes") {
		j.report(path+".kind", "%s needs a cluster; set topology.nodes to %d or more", f.Kind, kind.Nodes)
	}
	if kind.NeedsFail && f.Fail.sum() == 0 {
		j.report(path+".fail", "%s needs shares of calls that fail, such as fail: {transient: 0.5}", f.Kind)
	}
	j.sharesFit(path+".fail", f.Fail.sum())
}

// keysFit refuses keys of an item that it does not take, and says why. A default says nothing, since the effective profile writes every key out. Item and
// usual are pointers to structs of one type.
func (j *ruleContext) keysFit(item, usual any, takes []string, path, why string) {
	given, without := reflect.ValueOf(item).Elem(), reflect.ValueOf(usual).Elem()
	for i := range given.NumField() {
		name := key(given.Type().Field(i))
		if !slices.Contains(takes, name) && !reflect.DeepEqual(given.Field(i).Interface(), without.Field(i).Interface()) {
			j.report(path+"."+name, "%s", why)
		}
	}
}

// defaults gives every key of an item its default, as the table of keys says. Item is a pointer to a struct.
func defaults(item any, path string) {
	newDecoder(&node{}).section(&node{}, reflect.ValueOf(item).Elem(), path)
}

// faultsDoNotOverlap refuses two faults of one kind at the same time: neither could be proved by its own mark.
func faultsDoNotOverlap(j *ruleContext) {
	for i, a := range j.Faults {
		for k, b := range j.Faults[:i] {
			if !j.sound(fmt.Sprintf("faults.%d", i)) || !j.sound(fmt.Sprintf("faults.%d", k)) {
				continue
			}
			if a.Kind == b.Kind && a.Target == b.Target && a.From < b.From+b.For && b.From < a.From+a.For {
				j.report(fmt.Sprintf("faults.%d.from", i), "overlaps with item %d, which is also a %s", k, a.Kind)
			}
		}
	}
}

// maxTiers bounds topology.tiers; three are usual.
const maxTiers = 16
