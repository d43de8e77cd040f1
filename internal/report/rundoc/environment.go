package rundoc

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// addFindings lists every finding in full with its code, errors first.
func addFindings(s *document.Section, r *result.Result) {
	rank := []result.Severity{result.Error, result.Warning, result.Info}
	bySeverity := func(a, b result.Finding) int { return slices.Index(rank, a.Severity) - slices.Index(rank, b.Severity) }
	for _, f := range slices.SortedStableFunc(slices.Values(r.Findings), bySeverity) {
		s.Note(document.Detail, string(f.Severity), f.Message()+" ("+f.Code+")")
	}
}

// addEnvironment identifies the run, its environment and its files.
func addEnvironment(s *document.Section, r *result.Result) {
	var f facts
	f.addText("duration", result.DurationText(r.Run.FinishedAt.Sub(r.Run.StartedAt).Seconds()))
	f.addText("seed", strconv.FormatUint(r.Run.Seed, 10))
	f = append(f, environmentOf(r)...)
	if fsync := r.Environment.Host.FsyncSeconds; fsync != nil {
		f.addText("disk", "a small write with fsync takes", result.DurationText(*fsync))
	}
	for _, key := range slices.Sorted(maps.Keys(r.Run.Labels)) {
		f.addText("label "+key, r.Run.Labels[key])
	}

	var files []string // directories without their contents
	for _, name := range r.Files {
		files = append(files, strings.SplitAfter(name, "/")[0])
	}
	f.addText("files", slices.Compact(files)...)
	s.Add(f.table())
}

// environmentOf returns the parts of the environment that do not vary from run to run by themselves, so that they can be compared.
func environmentOf(r *result.Result) (f facts) {
	const giga = 1 << 30 // labelled GB, as RAM is sold
	e := &r.Environment

	f.addText("spillway", r.Run.Version, r.Run.Revision)
	f.addText("broker", e.Broker.Product, e.Broker.Version)
	if synced := e.Broker.Synced; synced != nil {
		f.addText("a confirmed message", map[bool]string{true: "is on disk", false: "may not be on disk yet: a power cut can lose it"}[*synced])
	}
	f.addText("PostgreSQL", e.Postgres.Version)
	f.addText("machine", format.Count(e.Host.CPUs), "CPUs,", result.NumberText(float64(e.Host.MemoryBytes)/giga), "GB RAM,", e.Host.OS, e.Host.Kernel)
	if e.Colocated {
		f.addText("shared", "load, workers, broker and database on one machine")
	}
	f.addText("instances", otherInstances(&r.Run))
	for _, key := range slices.Sorted(maps.Keys(e.Postgres.Settings)) {
		f.addText("PostgreSQL "+key, e.Postgres.Settings[key])
	}
	return f
}

// settingsOf returns the effective profile as --set paths and values. Durations are in seconds.
func settingsOf(r *result.Result) facts { return settingsIn(r.Profile) }

// settingsWithDefaults also has the settings that the profile of an older run lacks, so that they do not show as differences.
func settingsWithDefaults(r *result.Result) facts {
	withDefaults, _ := profile.RecordedSettings(r.Profile)
	text, _ := json.Marshal(withDefaults) // cannot fail: the value was decoded from JSON
	return settingsIn(text, r.Profile)
}

// settingsIn returns the values of profiles in JSON, sorted by path. Later profiles override earlier ones.
func settingsIn(profiles ...[]byte) (f facts) {
	values := map[string]string{}
	for _, text := range profiles {
		words.FlattenJSON(text, func(path string, value any) { values[path] = fmt.Sprint(value) })
	}

	for _, path := range slices.Sorted(maps.Keys(values)) {
		f.addText(path, values[path])
	}
	return f
}

// otherInstances describes the other instances that took part, or returns "" if there were none.
func otherInstances(r *result.Run) string {
	n := map[string]int{}
	for _, i := range r.Instances {
		n[i.Role]++
	}
	return result.InstancesText(n["load"], n["work"])
}
