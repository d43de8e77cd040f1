package profile

import "fmt"

// maxBacklog is the largest load.backlog: 50 GB on the broker at the default message size.
const maxBacklog = 100_000_000

// checkBacklog rejects settings with which a backlog cannot be published ahead of the consumers.
func checkBacklog(v *validator) {
	l := &v.Load
	if l.Backlog == 0 {
		return
	}
	limit := int64(v.Topology.MaxLength)
	v.reject("", []rejection{
		{"load.backlog", v.Service.Configured() && len(v.Service.Command) == 0,
			"needs consumers that the run can stop, but this service is already running; set service.command, or remove load.backlog"},
		{"load.mode", l.Closed(), "closed cannot follow load.backlog; use open, with load.rate 0 for no further load"},
		{"load.warmup", l.Warmup > 0, "must be 0s with load.backlog: the measured load starts with the consumers"},
		{"load.shape", l.BacklogOnly() && len(l.Shape) > 0, "has no effect with load.rate 0; set a rate for the load on top of the backlog"},
		{"publish.mode", v.Publish.Mode != "direct", v.Publish.Mode + " is not supported with load.backlog; use direct"},
		{"topology.max_length", limit > 0 && limit < l.Backlog, fmt.Sprintf("a queue of %d messages cannot hold load.backlog, which is %d", limit, l.Backlog)},
	})
}
