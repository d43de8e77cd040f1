package result

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// UsualPaths lists the paths that objectives and thresholds mostly name: the four measures first.
func UsualPaths() (paths []string) {
	for _, m := range Measures() {
		paths = append(paths, m.Path)
	}
	return append(paths, "latency_seconds.sojourn.p99", "rates.applied_per_second", "retry_storm.recovery_seconds", "messages.parked")
}

// NumberPaths lists the paths of result.json that hold a number and have no map key or list index.
func NumberPaths() []string {
	return slices.DeleteFunc(Paths(), func(path string) bool { return strings.Contains(path, "*") || !isNumber(typeAt(path)) })
}

func withSuggestion(path string, err error, suggestion string) error {
	if suggestion == "" {
		return fmt.Errorf("%q %w", path, err)
	}
	return fmt.Errorf("%q %w; did you mean %q?", path, err, suggestion)
}

// suggestPath returns the path that an unknown one may stand for, or "": one with a typo or an index
// in brackets corrected, or else the first that has all of its words, such as "oldest" and "age".
func suggestPath(unknown string) string {
	if dotted := profile.DottedIndexes(unknown); typeAt(dotted) != nil {
		return dotted
	}
	if class, path := SplitClass(unknown); class != "" {
		if near := ClassPath(class, suggestPath(path)); typeAt(near) != nil {
			return near
		}
		return ""
	}
	if queue, path := SplitQueue(unknown); queue != "" {
		if near := QueuePath(queue, suggestPath(path)); typeAt(near) != nil {
			return near
		}
		return ""
	}
	return cmp.Or(profile.Suggest(unknown, Paths()), firstWithWords(pathWords(unknown)))
}

func firstWithWords(words []string) string {
	for _, path := range slices.Concat(UsualPaths(), NumberPaths()) {
		known := pathWords(path + " " + NameOf(path))
		if len(words) > 0 && !slices.ContainsFunc(words, func(word string) bool { return !slices.Contains(known, word) }) {
			return path
		}
	}
	return ""
}

func pathWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return strings.ContainsRune("._- ", r) })
}

// suggestBelow returns the path of a number in the object at path, or "".
func suggestBelow(path string) string {
	for _, below := range slices.Concat(UsualPaths(), []string{path + ".p99"}, NumberPaths()) {
		if strings.HasPrefix(below, path+".") && typeAt(below) != nil {
			return below
		}
	}
	return ""
}
