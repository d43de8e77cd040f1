package profile

import (
	"regexp"
	"slices"
	"strings"

	"spillway/internal/upgrade/retired"
)

// ShortName stands for a path of result.json that people often limit.
type ShortName struct{ Name, Path string }

// shortNames is read-only. Of two names for one path, the first is printed.
var shortNames = withPercentileNames([]ShortName{
	{"age", "oldest_age_seconds.unsettled.max"},
	{"storm", "retry_storm.smoothed_per_second"},
	{"recovery", "retry_storm.recovery_seconds"},
	{"throughput", "rates.applied_per_second"},
	{"drain", "backlog.drain_seconds"},
	{"lost", "messages.lost"},
	{"parked", "messages.parked"},
	{"duplicates", "messages.duplicate_effects"},
})

func withPercentileNames(names []ShortName) []ShortName {
	for _, latency := range []struct{ prefix, measure string }{{"", "sojourn"}, {"confirm.", "confirm"}, {"latency.", "sojourn"}} {
		for _, percentile := range []string{"p50", "p90", "p95", "p99", "p999"} {
			names = append(names, ShortName{latency.prefix + percentile, "latency_seconds." + latency.measure + "." + percentile})
		}
	}
	return names
}

// ShortNames returns every short name.
func ShortNames() []ShortName { return slices.Clone(shortNames) }

// inProduction ends the path of a time that is judged as it would be without topology.time_scale.
const inProduction = "_in_production"

// scaledPath matches the paths that have such a time: those of age, recovery and the percentiles.
var scaledPath = regexp.MustCompile(`(unsettled\.max|^retry_storm\.recovery_seconds|latency_seconds\.(sojourn|confirm)\.p\d+)$`)

// isPathLikeAClass reports whether a path of result.json has the form CLASS.SHORT. A test in package result holds the list.
func isPathLikeAClass(path string) bool {
	return slices.Contains([]string{"messages.lost", "messages.parked", "redrive.parked", "redrive.duplicates", "unhandled.lost", "unhandled.parked"}, path) ||
		strings.HasPrefix(path, "latency_seconds.confirm.") || strings.HasPrefix(path, "not_measured.")
}

// ExpandPath returns the path of result.json that a short name stands for, also below a class or a queue: reset.p99,
// classes.reset.p99, queues.bulk.age. It returns any other path unchanged, unless that is retired.
func ExpandPath(path string) string {
	if full := fullPathOf(path); full != "" {
		return full
	}

	owner, rest := splitOwner(path)
	if full := fullPathOf(rest); full != "" {
		return owner + full
	}

	class, rest, _ := strings.Cut(path, ".")
	if full := fullPathOf(rest); full != "" && !isPathLikeAClass(path) {
		return "classes." + class + "." + full
	}
	return retired.Measure(path)
}

func fullPathOf(name string) string {
	if i := slices.IndexFunc(shortNames, func(s ShortName) bool { return s.Name == name }); i >= 0 {
		return shortNames[i].Path
	}
	return ""
}

// splitOwner splits a path after "classes.NAME." or "queues.NAME.". owner is "" for a path of the totals.
func splitOwner(path string) (owner, rest string) {
	parts := strings.SplitN(path, ".", 3)
	if len(parts) < 3 || (parts[0] != "classes" && parts[0] != "queues") {
		return "", path
	}
	return parts[0] + "." + parts[1] + ".", parts[2]
}

// ShortPath returns the shortest text that ExpandPath turns into path.
func ShortPath(path string) string {
	owner, rest := splitOwner(path)
	i := slices.IndexFunc(shortNames, func(s ShortName) bool { return s.Path == rest })
	if i < 0 {
		return path
	}

	short := owner + shortNames[i].Name
	if shorter := strings.TrimPrefix(short, "classes."); ExpandPath(shorter) == path {
		return shorter
	}
	return short
}

// ShortThreshold returns a threshold with the ShortPath of its path. Any other text stays as it is.
func ShortThreshold(expression string) string {
	t, err := ParseThreshold(expression)
	if rest, hasPath := strings.CutPrefix(t.Text, t.Path); err == nil && hasPath {
		return ShortPath(t.Path) + rest
	}
	return expression
}

// limitedPath matches a path before an operator, or else a quotation between backticks, such as a user's SQL.
var limitedPath = regexp.MustCompile("`[^`]*`|" + `[\w.-]+ *(?:[<>]|==)`)

// WithShortNames returns a text in which each threshold has its short name.
func WithShortNames(text string) string {
	return limitedPath.ReplaceAllStringFunc(text, func(match string) string {
		path := strings.TrimRight(match, " <>=")
		return ShortPath(strings.TrimSuffix(path, inProduction)) + match[len(path):]
	})
}
