package table

import (
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Queues returns a header and a row for each item of topology.queues, or nil without any.
func Queues(r *result.Result) [][]string {
	if len(r.Queues) == 0 {
		return nil
	}
	p := profile.Recorded(r.Profile)
	items := p.Topology.Queues
	if len(items) > maxUnranked {
		ranked := r.QueuesWorstFirst()
		slices.SortStableFunc(items, func(a, b profile.Queue) int { return slices.Index(ranked, a.Name) - slices.Index(ranked, b.Name) })
	}

	rows := [][]string{{"Queue", "workers", "busy", "applied", "oldest", "max depth", "limit"}}
	for _, item := range items {
		q := r.Queues[item.Name]
		if q == nil {
			continue
		}
		name := item.Name
		if item.Count > 1 {
			name += " (" + result.CountText(int64(item.Count)) + ")"
		}
		value := func(path string) string {
			if x, isKnown, _ := r.Lookup(result.QueuePath(item.Name, path)); isKnown {
				return result.ValueText(path, x)
			}
			return "-"
		}
		rows = append(rows, []string{
			name, result.CountText(int64(p.Workers.ForQueue(item).Count)), OrDash(q.Utilization.Handlers, result.PercentText),
			value("messages.applied"), value(result.OldestAgePath), value("depth.max"), Bottleneck(q.Bottleneck),
		})
	}
	return rows
}

// QueueWaits says for each item that waited why it did.
func QueueWaits(r *result.Result) (texts []string) {
	for _, name := range r.QueueNames() {
		if q := r.Queues[name]; q != nil && q.Bottleneck != nil && q.Bottleneck.Evidence != "" {
			texts = append(texts, q.Bottleneck.Evidence)
		}
	}
	return texts
}
