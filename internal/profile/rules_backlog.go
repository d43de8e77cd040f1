package profile

import "fmt"

// maxBacklog is the largest load.backlog: 50 GB on the broker at the default message size.
const maxBacklog = 100_000_000

// backlogFits rejects settings with which a backlog cannot be published ahead of the consumers.
func backlogFits(j *ruleContext) {
	l := &j.Load
	if l.Backlog == 0 {
		return
	}
	limit := int64(j.Topology.MaxLength)
	j.refuse("", []refusal{
		{"load.backlog", j.Service.Given() && len(j.Service.Command) == 0,
			"needs consumers that the run can stop, but this service runs already; set service.command, or leave the backlog out"},
		{"load.mode", l.Closed(), "closed cannot follow load.backlog; use open, with load.rate 0 for no further load"},
		{"load.warmup", l.Warmup > 0, "must be 0s with load.backlog: the measured load starts with the consumers"},
		{"load.shape", l.BacklogOnly() && len(l.Shape) > 0, "has no meaning with load.rate 0; set a rate for the load on top of the backlog"},
		{"publish.mode", j.Publish.Mode != "direct", j.Publish.Mode + " is not supported with load.backlog; use direct"},
		{"topology.max_length", limit > 0 && limit < l.Backlog, fmt.Sprintf("a queue of %d messages cannot hold load.backlog, which is %d", limit, l.Backlog)},
	})
}
