package result

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// usualWords lists what people and other tools call a measure. They are hints, not aliases.
var usualWords = []struct{ words, path string }{
	{"latency latency_seconds e2e end_to_end sojourn delay response_time http_req_duration", "latency_seconds.sojourn.p99"},
	{"median", "latency_seconds.sojourn.p50"},
	{"p99.9", "latency_seconds.sojourn.p999"},
	{"confirm confirms confirm_latency", "latency_seconds.confirm.p99"},
	{"lag consumer_lag wait oldest oldest_age oldest_age_seconds max_age message_age", "oldest_age_seconds.unsettled.max"},
	{"rate rps tps goodput", "rates.applied_per_second"},
	{"retry_storm storm_size", StormPath},
	{"recovery_time", "retry_storm.recovery_seconds"},
	{"drain_time", "backlog.drain_seconds"},
	{"loss dropped", "messages.lost"},
	{"dlq dead_letters dead_lettered", "messages.parked"},
	{"duplicate duplicated dupes", "messages.duplicate_effects"},
	{"depth queue_depth queue_length", "utilization.ready_mean"},
}

// NumberPaths lists the paths of result.json that hold a number and have no map key or list index.
func NumberPaths() []string {
	return slices.DeleteFunc(Paths(), func(path string) bool { return strings.Contains(path, "*") || !isNumber(typeAt(path)) })
}

func withSuggestion(path string, err error, suggestion string) error {
	if suggestion == "" {
		return fmt.Errorf("%q %w; the usual measures are p99, age, throughput, storm, drain, lost and parked", profile.ShortPath(path), err)
	}
	return fmt.Errorf("%q %w; did you mean %q?", profile.ShortPath(path), err, profile.ShortPath(suggestion))
}

// suggestPath returns the path of the number that an unknown path stands for, or "" if that is not certain.
func suggestPath(unknown string) string {
	if class, path := SplitClass(unknown); class != "" {
		return ifNumber(ClassPath(class, suggestPath(path)))
	}
	if queue, path := SplitQueue(unknown); queue != "" {
		return ifNumber(QueuePath(queue, suggestPath(path)))
	}

	return cmp.Or(ifNumber(profile.DottedIndexes(unknown)), usualPath(unknown), onlyPathEndingIn(unknown),
		ifNumber(withoutTypos(unknown)), similarShortName(unknown))
}

func ifNumber(path string) string {
	if t := typeAt(path); t == nil || !isNumber(t) {
		return ""
	}
	return path
}

// usualPath looks a word up in usualWords. A statistic may follow it, as in e2e.p95.
func usualPath(unknown string) string {
	word, statistic, _ := strings.Cut(unknown, ".")
	for _, usual := range usualWords {
		switch words := strings.Fields(usual.words); {
		case slices.Contains(words, unknown):
			return usual.path
		case slices.Contains(words, word):
			measure := usual.path[:strings.LastIndexByte(usual.path, '.')]
			if strings.HasPrefix(measure, "latency_seconds.") {
				return ifNumber(Joined(".", measure, statistic))
			}
		}
	}
	return ""
}

// onlyPathEndingIn returns the path of a number whose last elements are suffix, or "" unless there is exactly one.
func onlyPathEndingIn(suffix string) string {
	paths := slices.DeleteFunc(NumberPaths(), func(path string) bool { return !strings.HasSuffix(path, "."+suffix) })
	if len(paths) != 1 {
		return ""
	}
	return paths[0]
}

// withoutTypos replaces each unknown element of a path by a similar key of the same object.
func withoutTypos(unknown string) (path string) {
	t := reflect.TypeFor[Result]()
	for part := range strings.SplitSeq(unknown, ".") {
		if stepType(t, part) == nil && deref(t).Kind() == reflect.Struct {
			var names []string
			for _, k := range keysOf(deref(t)) {
				names = append(names, k.name)
			}
			part = profile.Suggest(part, names)
		}
		if t = stepType(t, part); t == nil {
			return ""
		}
		path = Joined(".", path, part)
	}
	return path
}

func similarShortName(unknown string) string {
	var names []string
	for _, short := range profile.ShortNames() {
		names = append(names, short.Name)
	}
	return profile.ExpandPath(profile.Suggest(unknown, names))
}

// suggestBelow returns the path of the usual number in the object at path, or "".
func suggestBelow(path string) string {
	return cmp.Or(usualPath(path), ifNumber(path+".p99"))
}

// suggestInClass returns the path that an unknown one stands for if it starts with a class of p, or "".
func suggestInClass(unknown string, p *profile.Profile) string {
	class, rest, _ := strings.Cut(unknown, ".")
	if typeAt(unknown) != nil || p.Load.CheckClassName(class) != nil {
		return ""
	}
	return cmp.Or(ifNumber(ClassPath(class, rest)), suggestPath(ClassPath(class, rest)))
}

// suggestWithoutClass returns what a path may stand for that was read as CLASS.SHORT, if p has no such class, or "".
func suggestWithoutClass(path string, p *profile.Profile) string {
	class, rest := SplitClass(path)
	if p.Topology.CheckQueueName(class) == nil {
		return ifNumber(QueuePath(class, rest))
	}
	if near := profile.Suggest(class, p.Load.ClassNames()); near != "" {
		return ClassPath(near, rest)
	}
	if typed := profile.ShortPath(path); !strings.HasPrefix(typed, "classes.") {
		return suggestPath(typed)
	}
	return ""
}
