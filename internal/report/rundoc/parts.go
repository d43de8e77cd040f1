package rundoc

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// maxUnranked is the number of classes or queues up to which a table keeps the order of the profile. A longer one
// may be cut or scrolled, so it has the worst first.
const maxUnranked = 3

// addClasses has a row for each message class, and says why they waited. The screen has that of the two worst.
func addClasses(s *document.Section, r *result.Result) {
	s.Add(ClassesTable(r))

	delayed := describe.DelayedClasses(r)
	for i, name := range delayed {
		why := r.Classes[name].Bottleneck
		importance := document.Detail
		if i == 0 && len(why.Faults) == 0 { // otherwise the note Fault says more
			importance = document.Essential
		} else if i <= 1 {
			importance = document.Useful
		}
		s.Note(importance, "Waits", why.Evidence)
	}

	for _, name := range r.ClassNames() {
		if c := r.Classes[name]; c != nil && c.Bottleneck != nil && !slices.Contains(delayed, name) {
			s.Note(document.Detail, "Waits", c.Bottleneck.Evidence)
		}
	}
}

// ClassesTable has a row for each message class, and the columns for which some class has a value.
func ClassesTable(r *result.Result) document.Table {
	names := r.ClassNames()
	if len(names) == 0 {
		return document.Table{}
	}

	ranked := ClassesWorstFirst(r)
	if len(names) > maxUnranked {
		names = ranked
	}

	t := document.Table{Importance: document.Important, Head: []string{"Class"}, KeptRows: 1 + slices.Index(names, ranked[0])}
	for _, name := range names {
		t.AddRow(name)
	}

	var zeros, minor []int
	for _, column := range words.ClassColumns {
		isZero := true
		for i, name := range names {
			path := result.ClassPath(name, column.Path)
			x, _, _ := r.Lookup(path)
			isZero = isZero && x == 0
			t.Rows[i] = append(t.Rows[i], document.Cell{Text: valueAt(r, path)})
		}

		if isZero {
			zeros = append(zeros, len(t.Head))
		} else if !column.IsMain {
			minor = append(minor, len(t.Head))
		}
		t.Head = append(t.Head, column.Title)
	}
	t.Optional = slices.Concat(zeros, minor)
	return t.WithoutEmptyColumns()
}

// addQueues has a row for each item of topology.queues, and says why they waited.
func addQueues(s *document.Section, r *result.Result) {
	s.Add(QueuesTable(r))
	for _, name := range r.QueueNames() {
		if q := r.Queues[name]; q != nil && q.Bottleneck != nil {
			s.Note(document.Detail, "Waits", q.Bottleneck.Evidence)
		}
	}
}

// QueuesTable has a row for each item of topology.queues.
func QueuesTable(r *result.Result) document.Table {
	p := profile.Recorded(r.Profile)
	items := p.Topology.Queues
	if len(items) > maxUnranked {
		ranked := QueuesWorstFirst(r)
		slices.SortStableFunc(items, func(a, b profile.Queue) int { return slices.Index(ranked, a.Name) - slices.Index(ranked, b.Name) })
	}

	t := document.Table{Importance: document.Important, Head: []string{"Queue", "workers", "busy", "applied", "oldest", "max depth", "limit"}}
	for _, item := range items {
		q := r.Queues[item.Name]
		if q == nil {
			continue
		}

		name := item.Name
		if item.Count > 1 {
			name += " (" + format.Count(item.Count) + ")"
		}
		limit := document.NoValue
		if q.Bottleneck != nil {
			limit = q.Bottleneck.Label()
		}

		value := func(path string) string { return valueAt(r, result.QueuePath(item.Name, path)) }
		t.AddRow(name, format.Count(p.Workers.ForQueue(item).Count), words.OrDash(q.Utilization.Handlers, result.PercentText),
			value("messages.applied"), value(result.OldestAgePath), value("depth.max"), limit)
	}
	return t
}

// ClassesWorstFirst returns the names of the classes; see worstFirst.
func ClassesWorstFirst(r *result.Result) []string {
	return worstFirst(r, r.ClassNames(), result.ClassPath)
}

// QueuesWorstFirst returns the names of the items; see worstFirst.
func QueuesWorstFirst(r *result.Result) []string {
	return worstFirst(r, r.QueueNames(), result.QueuePath)
}

// worstFirst sorts classes or queues: those that missed a threshold come first, and then those with the highest age.
func worstFirst(r *result.Result, names []string, pathOf func(name, path string) string) []string {
	var missed, others []string
	ages := map[string]float64{}
	for _, name := range names {
		ages[name], _, _ = r.Lookup(pathOf(name, result.OldestAgePath))
		if result.MissedBelow(pathOf(name, ""), r.Thresholds) {
			missed = append(missed, name)
		} else {
			others = append(others, name)
		}
	}

	oldestFirst := func(a, b string) int { return cmp.Compare(ages[b], ages[a]) }
	slices.SortStableFunc(missed, oldestFirst)
	slices.SortStableFunc(others, oldestFirst)
	return append(missed, others...)
}
