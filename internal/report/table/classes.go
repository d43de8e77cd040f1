package table

import (
	"slices"

	"spillway/internal/analysis/search"
	"spillway/internal/result"
)

// classColumn is a figure in the table of the classes.
type classColumn struct {
	title, path string
	isBrief     bool // it is shown on a screen
}

var classColumns = []classColumn{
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

// maxUnranked is the number of classes or queues up to which a table keeps the order of the profile. A longer one
// may be cut or scrolled, so it has the worst first.
const maxUnranked = 3

// Classes returns a header and a row for each message class, or nil without any. It leaves out the columns that no
// class has a value for. A brief table fits a screen, and also leaves out those that are all 0.
func Classes(r *result.Result, brief bool) [][]string {
	names := r.ClassNames()
	if len(names) == 0 {
		return nil
	}
	if len(names) > maxUnranked {
		names = r.ClassesWorstFirst()
	}

	rows := [][]string{{"Class"}}
	for _, name := range names {
		rows = append(rows, []string{name})
	}
	for _, column := range classColumns {
		isWorthShowing := func(name string) bool {
			x, isKnown, _ := r.Lookup(result.ClassPath(name, column.path))
			belongsInBrief := column.isBrief && x != 0
			return isKnown && (!brief || belongsInBrief)
		}
		if !slices.ContainsFunc(names, isWorthShowing) {
			continue
		}
		rows[0] = append(rows[0], column.title)
		for i, name := range names {
			cell := "-"
			if x, isKnown, _ := r.Lookup(result.ClassPath(name, column.path)); isKnown {
				cell = result.ValueText(column.path, x)
			}
			rows[i+1] = append(rows[i+1], cell)
		}
	}
	return rows
}

// ClassWaits says for each class that waited why it did.
func ClassWaits(r *result.Result) (texts []string) {
	for _, name := range r.ClassNames() {
		if c := r.Classes[name]; c != nil && c.Bottleneck != nil && c.Bottleneck.Evidence != "" {
			texts = append(texts, c.Bottleneck.Evidence)
		}
	}
	return texts
}

// ClassHeads returns the headers of the columns for the objectives of classes in a search.
func ClassHeads(points []search.RatePoint) (heads []string) {
	for _, path := range search.ClassPaths(points) {
		heads = append(heads, ClassColumnName(path))
	}
	return heads
}

// ClassCells returns the cells below ClassHeads for one of the points.
func ClassCells(points []search.RatePoint, p search.RatePoint, missing string) (cells []string) {
	for _, path := range search.ClassPaths(points) {
		cells = append(cells, Or(missing, p.OfClasses[path], func(x float64) string { return result.ValueText(path, x) }))
	}
	return cells
}

// ClassColumnName is result.NameOf, but shorter for a figure that the table of the classes has.
func ClassColumnName(classPath string) string {
	class, path := result.SplitClass(classPath)
	if i := slices.IndexFunc(classColumns, func(c classColumn) bool { return c.path == path }); i >= 0 && class != "" {
		return class + " " + classColumns[i].title
	}
	return result.NameOf(classPath)
}
