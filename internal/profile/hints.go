package profile

import (
	"regexp"
	"slices"
	"strings"

	"spillway/internal/upgrade/retired"
)

// This file finds what an unknown word stands for. A wrong hint is worse than none, so an ambiguous word gets none.

// usualKeys lists what people and other tools call a key. They are hints, not aliases. The sections are paths of
// the key table.
var usualKeys = []struct{ sections, words, key string }{
	{"faults[]", "type fault name", "kind"},
	{"faults[]", "at start after", "from"},
	{"faults[]", "duration length", "for"},
	{"load.classes[]", "rate weight percent ratio", "share"},
	{"load.classes[]", "count messages", "backlog"},
	{"load.classes[]", "latency time duration handler service_time", "service"},
	{"load.classes[]", "queue", "topology.queues"},
	{"workers.service load.classes[].service", "avg average time latency duration", "mean"},
	{"workers.fail load.classes[].fail faults[].fail", "rate ratio share", "transient"},
	{"topology.queues[]", "prefetch concurrency replicas consumers", "workers"},
	{"topology.queues[].workers", "replicas instances pods consumers", "count"},
	{"service", "replicas instances pods", "service.count"},
	{"workers -", "replicas instances pods consumers", "workers.count"},
	{"workers -", "threads handlers parallelism", "workers.concurrency"},
	{"workers -", "qos prefetch_count", "workers.prefetch"},
	{"workers workers.service retry -", "timeout", "workers.handler_timeout"},
	{"workers -", "latency handler handler_time service_time processing_time", "workers.service"},
	{"workers -", "error_rate failure_rate errors failures", "workers.fail.transient"},
	{"workers -", "circuit_breaker", "workers.breaker"},
	{"workers", "rate", "workers.rate_limit"},
	{"retry workers topology -", "delays delay backoff intervals retry_delays", "topology.tiers"},
	{"retry workers -", "max_attempts", "retry.attempts"},
	{"retry workers -", "retries max_retries", "retry.attempts, which counts the first attempt too"},
	{"load -", "rate rps tps qps throughput", "load.rate"},
	{"load -", "duration time", "load.duration"},
	{"load -", "size message_size payload", "load.size"},
	{"-", "backlog", "load.backlog"},
	{"load -", "producers", "load.publishers"},
	{"plan plan.scenarios[]", "slos objectives thresholds", "slo"},
	{"plan plan.scenarios[]", "sets settings", "set"},
	{"-", "classes", "load.classes"},
	{"-", "queues", "topology.queues"},
	{"-", "slo slos sla objectives", "thresholds"},
}

// topLevel stands for the section "" in usualKeys.
const topLevel = "-"

// unknownKeyMessage returns the message for the unknown key name in the section at path.
func unknownKeyMessage(path, name string, sectionKeys []string) string {
	if hint := usualKey(path, name); hint != "" {
		return "unknown key; did you mean " + hint + "?"
	}
	if elsewhere := onlyKeyEndingIn(name); elsewhere != "" {
		return `unknown key here; did you mean "` + elsewhere + `"?`
	}
	if near := Suggest(name, sectionKeys); near != "" {
		return `unknown key; did you mean "` + near + `"?`
	}
	return "unknown key; the keys of " + sectionName(path) + " are " + strings.Join(sectionKeys, ", ")
}

// usualKey returns the quoted key that usualKeys has for a word in a section, with its remark, or "".
func usualKey(path, word string) string {
	section := topLevel
	if path != "" {
		section = tablePath(path)
	}
	for _, usual := range usualKeys {
		if slices.Contains(strings.Fields(usual.sections), section) && slices.Contains(strings.Fields(usual.words), word) {
			key, remark, _ := strings.Cut(usual.key, ",")
			return strings.TrimSuffix(`"`+key+`",`+remark, ",")
		}
	}
	return ""
}

// bracketIndex matches the index in faults[0].for, which is written faults.0.for.
var bracketIndex = regexp.MustCompile(`\[(\d+)\]`)

// DottedIndexes returns path with its list indexes as spillway writes them: faults[0].for becomes
// faults.0.for.
func DottedIndexes(path string) string { return bracketIndex.ReplaceAllString(path, ".$1") }

// suggestPath returns the key that an unknown path stands for if it has an index in brackets, or
// lacks its first sections, as breaker.enabled does. Otherwise it returns "".
func suggestPath(path string) string {
	dotted := DottedIndexes(path)
	if dotted != path && tableRow(retired.Key(dotted)) != nil {
		return dotted
	}
	for list := range itemNouns {
		if section, _, _ := strings.Cut(list, "."); tableRow(join(section, path)) != nil && strings.HasPrefix(join(section, path), list+".") {
			return join(section, path)
		}
	}
	if !strings.Contains(path, ".") { // unknownKeyMessage handles all but a section with a switch
		return onlyKeyEndingIn(path + ".enabled")
	}
	return onlyKeyEndingIn(path)
}

// onlyKeyEndingIn returns the key outside lists whose last elements are suffix, or "" unless there is exactly one.
func onlyKeyEndingIn(suffix string) string {
	var found []string
	for _, f := range keyTable {
		if strings.HasSuffix("."+f.Path, "."+suffix) && !strings.Contains(f.Path, "[]") {
			found = append(found, f.Path)
		}
	}
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

func sectionName(path string) string {
	if path == "" {
		return "a profile"
	}
	return path
}

// Suggest returns the one candidate that is closest to word, or "" if none is close or several are. A word may have one
// typo, and a longer one a typo in every four letters.
func Suggest(word string, candidates []string) string {
	const maxWord = 64 // longer input is not a typo, and editDistance takes quadratic time
	if len(word) > maxWord {
		return ""
	}

	best := ""
	bestDistance := max(1, len(word)/4) + 1
	for _, c := range candidates {
		switch d := editDistance(strings.ToLower(word), strings.ToLower(c)); {
		case d >= len(c):
		case d < bestDistance:
			best = c
			bestDistance = d
		case d == bestDistance && c != best:
			best = ""
		}
	}
	return best
}

// editDistance returns the number of bytes to insert, delete, replace, or swap with a neighbour, to turn a into b.
func editDistance(a, b string) int {
	distances := make([][]int, len(a)+1)
	for i := range distances {
		distances[i] = make([]int, len(b)+1)
		for j := range distances[i] {
			if i == 0 || j == 0 {
				distances[i][j] = i + j
				continue
			}

			replaced := distances[i-1][j-1]
			if a[i-1] != b[j-1] {
				replaced++
			}
			distances[i][j] = min(replaced, distances[i-1][j]+1, distances[i][j-1]+1)
			hasTwoBytes := i > 1 && j > 1
			if isSwap := hasTwoBytes && a[i-1] == b[j-2] && a[i-2] == b[j-1]; isSwap {
				distances[i][j] = min(distances[i][j], distances[i-2][j-2]+1)
			}
		}
	}
	return distances[len(a)][len(b)]
}
