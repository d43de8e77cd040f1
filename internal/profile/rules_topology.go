package profile

import (
	"fmt"
	"reflect"
	"slices"
	"time"
)

func checkTiers(v *validator) {
	if n := len(v.Topology.Tiers); n > maxTiers {
		v.report("topology.tiers", "has %d tiers; at most %d are allowed", n, maxTiers)
	}
	tiers := v.Topology.Tiers
	if len(tiers) == 0 {
		v.report("topology.tiers", "is empty; a retry needs a tier to wait in")
	}
	for i := 1; i < len(tiers); i++ {
		if tiers[i] <= tiers[i-1] {
			v.report(fmt.Sprintf("topology.tiers.%d", i), "%s must be longer than the previous tier, %s",
				durationText(tiers[i]), durationText(tiers[i-1]))
		}
	}
}

// checkMinTierDelay rejects delays below 1 ms. The broker's TTLs are whole milliseconds, and a TTL
// of 0 expires a message before a consumer can receive it.
func checkMinTierDelay(v *validator) {
	if v.Service.Configured() { // it has its own delays
		return
	}
	for i, tier := range v.Topology.Tiers {
		if d := v.Topology.Delays(i)[0]; d < time.Millisecond {
			v.report(fmt.Sprintf("topology.tiers.%d", i), "%s becomes %s after time_scale %v and jitter; the broker's minimum is 1ms",
				durationText(tier), d, v.Topology.TimeScale)
		}
	}
}

func checkDeliveryLimit(v *validator) {
	if v.Topology.DeliveryLimit == 0 {
		v.report("topology.delivery_limit", "0 would dead-letter a message at its first return; want 1 or more, or -1 for no limit")
	}
}

// checkDeadLetterCycle rejects the cycle work queue -> (delivery limit) -> tier -> (TTL) -> work
// queue. RabbitMQ breaks a dead-letter cycle in which no consumer rejects the message: it drops the
// message immediately with at-most-once dead-lettering, and holds it forever with at-least-once
// (observed on 3.10.8 and 4.3.6). The cycle is allowed if expect.lost is set.
func checkDeadLetterCycle(v *validator) {
	if v.Topology.DeliveryLimitTo == "retry" && v.Expect.Lost == 0 {
		v.report("topology.delivery_limit_to", "retry creates a cycle that loses messages: the delivery limit and the tier's TTL "+
			"dead-letter back to the work queue without a rejection, and the broker drops such messages; want parking, or set expect.lost to measure the loss")
	}
}

// checkDeclare requires topology.declare to be none exactly when topology.isolation is predeclared:
// existing queues must not be changed, and a new virtual host or prefix has no queues yet.
func checkDeclare(v *validator) {
	none := v.Topology.Declare == "none"
	predeclared := v.Topology.Isolation == "predeclared"
	if none && !predeclared {
		v.report("topology.declare", "none leaves isolation %s without queues; set isolation to predeclared, or declare to policy or arguments", v.Topology.Isolation)
	}
	if predeclared && !none {
		v.report("topology.declare", "%s would change the existing queues that isolation predeclared uses; set declare to none", v.Topology.Declare)
	}
}

// checkManagement rejects settings that need more access to the management API than the profile
// allows.
func checkManagement(v *validator) {
	t := &v.Topology
	butManagement := ", but management is " + t.Management + "; "
	v.reject("", []rejection{
		{"topology.declare", t.Declare == "policy" && t.Management != "full",
			"policy needs the management API to set policies" + butManagement + "set management to full, or declare to arguments"},
		{"topology.isolation", t.Isolation == "vhost" && t.Management != "full",
			"vhost needs the management API to create a virtual host" + butManagement + "set management to full, or isolation to prefix"},
		{"topology.nodes", t.Nodes > 1 && t.Management == "none",
			"the run needs the management API to count the nodes" + butManagement + "set management to read or full"},
	})
}

// checkFaults checks each fault separately: it must end within the measured load and set only the
// keys of its kind.
func checkFaults(v *validator) {
	for i := range v.Faults {
		if path := fmt.Sprintf("faults.%d", i); v.valid(path) {
			v.checkFault(&v.Faults[i], path)
		}
	}
}

func (v *validator) checkFault(f *Fault, path string) {
	if end := f.From + f.For; v.valid("load.duration") && end > v.Load.Duration {
		v.report(path+".for", "the fault ends %s into the load, after the load's end at %s", durationText(end), durationText(v.Load.Duration))
		v.offerFaultFixes(path)
	}
	kind, _ := faultKind(f.Kind)
	var def Fault
	setDefaults(&def, "faults.0")
	v.rejectOtherKeys(f, &def, append([]string{"kind", "from", "for"}, kind.Keys...), path, "does not apply to "+f.Kind)
	if kind.MinNodes > v.Topology.Nodes && v.valid("topology.nodes") {
		v.report(path+".kind", "%s needs a cluster; set topology.nodes to %d or more", f.Kind, kind.MinNodes)
	}
	if kind.NeedsFail && f.Fail.sum() == 0 {
		v.report(path+".fail", "%s needs the fractions of calls that fail, such as fail: {transient: 0.5}", f.Kind)
	}
	if (f.Kind == FaultDelay || f.Kind == FaultJitter) && f.Delay > time.Minute {
		v.report(path+".delay", "%s is out of range; want at most 1m for %s", durationText(f.Delay), f.Kind)
	}
	v.checkShareSum(path+".fail", f.Fail.sum())
	if f.HitsHandlers() {
		v.checkHandlerFault(f, &def, path)
	}
}

func (v *validator) checkHandlerFault(f, def *Fault, path string) {
	if err := v.Load.CheckClassName(f.Class); err != nil && f.Class != "" && v.valid(classesKey) {
		v.report(path+".class", "%v", err)
	}
	if !v.valid("workers") || !v.valid("load") || !v.valid(queuesKey) {
		return
	}

	workers := max(v.TotalWorkers(), v.Workers.Scale.Max)
	hasFactor := f.Kind == FaultWorkersSlow && f.Factor > 0
	takesTime := func(w Workers) bool { return w.Service.MeanTime() > 0 || w.Batch.PerMessage > 0 }
	v.reject("", []rejection{
		{path + ".workers", f.Workers > workers, fmt.Sprintf("%d is above the number of workers, which is %d; lower it", f.Workers, workers)},
		{path + ".factor", hasFactor && f.Factor <= 1, fmt.Sprintf("%v slows no call; want more than 1", f.Factor)},
		{path + ".factor", hasFactor && !slices.ContainsFunc(v.WorkersByClass(), takesTime), noEffect + "the service time is 0; set workers.service.mean, or use delay"},
		{path + ".delay", hasFactor && f.Delay != def.Delay, "is replaced by factor; remove one of the two"},
	})
}

// rejectOtherKeys reports a problem with the given message for each key of item that is not in
// allowed and differs from its default in def. Default values are accepted, because a saved profile
// lists every key. item and def are pointers to structs of the same type.
func (v *validator) rejectOtherKeys(item, def any, allowed []string, path, message string) {
	for _, name := range differingKeys(item, def) {
		if !slices.Contains(allowed, name) {
			v.report(path+"."+name, "%s", message)
		}
	}
}

// differingKeys returns the keys whose values differ between two pointers to structs of one type.
func differingKeys(item, def any) (names []string) {
	actual := reflect.ValueOf(item).Elem()
	defaults := reflect.ValueOf(def).Elem()
	for i := range keyCount(actual.Type()) {
		if !reflect.DeepEqual(actual.Field(i).Interface(), defaults.Field(i).Interface()) {
			names = append(names, yamlKey(actual.Type().Field(i)))
		}
	}
	return names
}

// setDefaults sets every key of item, a pointer to a struct, to its default from the key table.
func setDefaults(item any, path string) {
	newDecoder(&node{}).section(&node{}, reflect.ValueOf(item).Elem(), path)
}

// checkFaultOverlap rejects overlapping faults of the same kind, because their evidence (see
// Evidence) would be indistinguishable.
func checkFaultOverlap(v *validator) {
	for i, a := range v.Faults {
		for k, b := range v.Faults[:i] {
			if !v.valid(fmt.Sprintf("faults.%d", i)) || !v.valid(fmt.Sprintf("faults.%d", k)) {
				continue
			}
			isSame := a.Kind == b.Kind && a.Target == b.Target && a.Process == b.Process
			switch overlaps := a.overlaps(&b); {
			case a.HitsSomeWorkers() != b.HitsSomeWorkers(): // each has its own evidence
			case overlaps && isSame:
				v.report(fmt.Sprintf("faults.%d.from", i), "overlaps with item %d, which is also a %s", k, a.Kind)
			case overlaps && a.HitsHandlers() && b.HitsHandlers():
				v.report(fmt.Sprintf("faults.%d.from", i), "overlaps with item %d, a %s of the same handlers; for slow failures, set fail.time", k, b.Kind)
			}
		}
	}
}

// maxTiers limits topology.tiers; three are typical.
const maxTiers = 16

// checkSubscribers rejects the two kinds of subscriber together.
func checkSubscribers(v *validator) {
	if t := &v.Topology; t.Subscriber && t.Subscribers > 0 {
		v.report("topology.subscribers", "excludes topology.subscriber, which adds one queue that is only counted; remove one of the two")
	}
}

// checkMemoryLimit rejects the faults that would replace the limit, or block publishers for another reason.
func checkMemoryLimit(v *validator) {
	if v.Topology.MemoryLimit == 0 {
		return
	}
	for _, f := range v.Faults {
		switch f.Kind {
		case FaultMemoryAlarm, FaultDiskAlarm:
			v.report("topology.memory_limit", "excludes %s, whose alarm could not be told from that of the limit; remove one of the two", f.Kind)
		case FaultBrokerRestart, FaultBrokerKill, FaultNodeKill, FaultLeaderLoss:
			v.report("topology.memory_limit", "excludes %s, since a node forgets the limit when it restarts; remove one of the two", f.Kind)
		}
	}
}

func (f *Fault) overlaps(other *Fault) bool {
	return f.From < other.From+other.For && other.From < f.From+f.For
}
