package report

import (
	"cmp"
	"maps"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// serviceView is what a user's service did on its broker connections.
type serviceView struct {
	Sentence  string
	Consumers []row
	Publishes []row
}

func serviceOf(s *result.UserService) *serviceView {
	switch {
	case s == nil:
		return nil
	case s.Observed != result.ObservedWire:
		return &serviceView{Sentence: "The service was observed from outside, so its deliveries, acks and publishes were " + result.NotMeasured + "."}
	case s.Incomplete != "":
		return &serviceView{Sentence: "Deliveries, acks and publishes were " + result.NotMeasured + ", because some traffic could not be parsed: " + s.Incomplete + "."}
	}
	v := &serviceView{Sentence: "Observed on the wire. The counts are of this run's messages. Connections: " + optionalCount(s.Connections) + "."}
	for _, c := range s.Consumers {
		prefetch := "unlimited"
		ack := "manual"
		switch {
		case c.Polled:
			prefetch = "basic.get"
		case c.Prefetch > 0:
			prefetch = format.Count(c.Prefetch)
		}
		if c.AutoAck {
			ack = "auto"
		}
		v.Consumers = append(v.Consumers, row{Name: c.Queue, Cells: []string{
			prefetch, ack, format.Count(c.Deliveries), format.Count(c.Acked), format.Count(c.Requeued), format.Count(c.Rejected), format.Count(c.Released),
		}})
	}
	for _, p := range s.Publishes {
		v.Publishes = append(v.Publishes, row{Name: cmp.Or(p.Exchange, "(default)"), Cells: []string{
			p.RoutingKey, format.Count(p.Published), optionalCount(p.Confirmed), optionalCount(p.Nacked), optionalCount(p.Returned),
		}})
	}
	return v
}

// resourceRows returns what the processes of a user's service used, or else the reason why that is
// unknown.
func resourceRows(r *result.Result) (rows []row, unseen string) {
	if r.Service == nil || r.Service.MemoryPeakBytes == nil {
		return nil, result.ResourcesUnseen
	}
	for _, path := range result.ResourcePaths() {
		rows = append(rows, row{result.NameOf(path), definitionID(path), []string{r.TextAt(path)}})
	}
	return rows, ""
}

// queueRows returns a row for each queue in which the audit found messages.
func queueRows(queues []result.QueueAtEnd) []row {
	var out []row
	for _, q := range queues {
		out = append(out, row{Name: q.Name, Cells: []string{q.Role, format.Count(q.Messages)}})
	}
	return out
}

func optionalCount(n *int64) string {
	if n == nil {
		return result.NotMeasured
	}
	return format.Count(*n)
}

// requestRows returns the account of a run's HTTP requests: by status, and then by final state.
func requestRows(r *result.Result) (rows []row) {
	if r.Requests == nil {
		return nil
	}
	for _, status := range slices.Sorted(maps.Keys(r.Requests.ByStatus)) {
		rows = append(rows, row{Name: "response " + status, Cells: []string{format.Count(r.Requests.ByStatus[status])}})
	}
	for _, c := range r.RequestCounts() {
		rows = append(rows, row{Name: c.Name, Cells: []string{optionalCount(c.Count)}})
	}
	return rows
}
