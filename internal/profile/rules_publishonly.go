package profile

import (
	"fmt"
	"strings"
)

// PublishesOnly reports whether the run has no consumer of its work queue.
func (p *Profile) PublishesOnly() bool {
	return p.Workers.Count == 0 && p.Workers.Prefetch > 0 && !p.Service.Configured() // an empty profile has no prefetch either
}

// followNoWorkers sets expect.queued to any if nothing consumes the messages. A 0 that the user wrote stays, unless it is in
// the file and a flag has removed the workers: a saved profile has every key, so its 0 may be just the default.
func (d *decoder) followNoWorkers(p *Profile) {
	const cause, path = "workers.count", "expect.queued"
	if !p.PublishesOnly() || p.Expect.Queued == nil || *p.Expect.Queued != 0 {
		return
	}

	_, written := d.positions[path]
	isOutdatedByFlag := d.overridden(cause) && !d.overridden(path)
	if !written || isOutdatedByFlag {
		p.Expect.Queued = nil
		p.Adjusted = append(p.Adjusted, Adjustment{Path: path, From: "0", To: "any", Cause: cause, CauseValue: "0"})
	}
}

// checkPublishOnly rejects what needs workers in a profile without any.
func checkPublishOnly(v *validator) {
	if !v.PublishesOnly() {
		return
	}

	const needsWorkers = "needs workers, and workers.count is 0; raise that, or remove this"
	rows := []rejection{
		{queuesKey, len(v.Topology.Queues) > 0, needsWorkers},
		{"workers.scale.most", v.Workers.Scale.Max > 0, needsWorkers},
		{"redrive.rate", v.Redrive.Rate > 0, needsWorkers},
		{"plan", v.Plan != nil, needsWorkers},
		{"load.backlog", v.Load.TotalBacklog() > 0, "waits for workers, and workers.count is 0; use load.rate, or load.mode closed, whose messages all stay queued"},
	}
	for i, f := range v.Faults {
		rows = append(rows, rejection{fmt.Sprintf("faults.%d.kind", i), isAtWorkers(&f, v.Publish.Mode), f.Kind + " " + needsWorkers})
	}
	v.reject("", rows)
}

// isAtWorkers reports whether only workers can meet a fault. mode is publish.mode, in which the producer may use the database too.
func isAtWorkers(f *Fault, mode string) bool {
	switch f.Kind {
	case FaultPoolSqueeze, FaultRowLock, FaultHeldSnapshot, FaultOffsetRewind, FaultParkingUnavailable, FaultPolicyRemoved:
		return true
	case FaultCloseConnections:
		return f.Side == SideWorkers
	case FaultBindingRemoved:
		return f.Binding == "retry"
	}
	atDatabase := strings.HasPrefix(f.Kind, databaseFaultPrefix) || f.Target == TargetDatabase
	return strings.HasPrefix(f.Kind, "workers.") || (atDatabase && mode == "direct")
}
