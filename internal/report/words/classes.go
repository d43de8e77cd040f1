package words

import (
	"slices"

	"spillway/internal/result"
)

// ClassColumn is a figure in the table of the classes.
type ClassColumn struct {
	Title, Path string
	IsMain      bool // a narrow screen keeps it
}

// ClassColumns are those of the table of the classes.
var ClassColumns = []ClassColumn{
	{"offered", "messages.offered", true},
	{"applied", "messages.applied", false},
	{"parked", "messages.parked", false},
	{"queued", "messages.queued_at_end", false},
	{"lost", "messages.lost", false},
	{"msg/s", "inbox.applied_per_second", true},
	{"latency p50", "latency_seconds.sojourn.p50", false},
	{"latency p99", "latency_seconds.sojourn.p99", true},
	{"handler p50", "latency_seconds.service.p50", false},
	{"oldest", "oldest_age_seconds.unsettled.max", true},
	{"confirm p99", "latency_seconds.confirm.p99", true},
	{"retries/s", result.StormPath, true},
	{"drained in", "backlog.drain_seconds", true},
}

// ClassColumnName is result.NameOf, but shorter for a figure that the table of the classes has.
func ClassColumnName(classPath string) string {
	class, path := result.SplitClass(classPath)
	if i := slices.IndexFunc(ClassColumns, func(c ClassColumn) bool { return c.Path == path }); i >= 0 && class != "" {
		return class + " " + ClassColumns[i].Title
	}
	return result.NameOf(classPath)
}
