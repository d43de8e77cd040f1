// Package retired is the table of the profile keys and the measures that earlier releases had. A saved profile states every
// key, and users pass it like their own, so the table applies to every profile, override and threshold.
//
// It is apart from package upgrade because package profile, which that one needs, imports it.
package retired

import (
	"slices"
	"strings"
)

// rename gives the last element of a path a new name. In the path, * stands for an item of a list.
type rename struct{ path, name string }

// renamedKeys is read-only.
var renamedKeys = []rename{
	{"inbox.batch.parallel", "lanes"},
	{"order.max_missing", "waiters"},
	{"publish.outbox.claims", "lanes"},
	{"retry.budget", "tokens"},
	{"workers.fail.crashes", "dies"},
	{"faults.*.fail.crashes", "dies"},
	{"load.classes.*.fail.crashes", "dies"},
	{"workers.service.median", "p50"},
	{"load.classes.*.service.median", "p50"},
}

// renamedMeasures is read-only.
var renamedMeasures = []rename{
	{"latency_seconds.acceptance_uncorrected", "confirm"},
	{"classes.*.latency_seconds.acceptance_uncorrected", "confirm"},
}

// FaultOrder is a removed key. With the value FaultOrderEnd, a run numbered its faults by their ends, so the profile now
// lists them in that order. Its other value had no effect.
const (
	FaultOrder    = "fault_order"
	FaultOrderEnd = "end"
)

// Key returns today's dotted path of a profile key.
func Key(path string) string { return renamed(path, renamedKeys) }

// Measure returns today's dotted path of a number in result.json.
func Measure(path string) string { return renamed(path, renamedMeasures) }

func renamed(path string, table []rename) string {
	for _, r := range table {
		if !strings.Contains(path, r.path[strings.LastIndexByte(r.path, '.'):]) { // as for nearly every key of every profile
			continue
		}

		pattern := strings.Split(r.path, ".")
		parts := strings.Split(path, ".")
		matches := func(want, part string) bool { return want == "*" || want == part }
		if slices.EqualFunc(pattern, parts[:min(len(pattern), len(parts))], matches) {
			parts[len(pattern)-1] = r.name
			return strings.Join(parts, ".")
		}
	}
	return path
}
