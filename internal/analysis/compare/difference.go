package compare

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"spillway/internal/input/recording"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Difference is a setting or a property of the environment in which two sides differ.
type Difference struct {
	Path string `json:"path"` // dotted path in the environment or the profile
	A    string `json:"a"`    // multiple values are joined with " or "
	B    string `json:"b"`
	Unit string `json:"unit,omitempty"` // set if the values are plain numbers
}

// String formats the difference as "path: A vs B".
func (d Difference) String() string {
	if d.Unit != "" && d.B != Absent {
		return fmt.Sprintf("%s: %s vs %s %s", d.Path, d.A, d.B, d.Unit)
	}
	return fmt.Sprintf("%s: %s vs %s", d.Path, d.A, d.B)
}

// Absent is the value of a path that a side lacks.
const Absent = "nothing"

// SettingDifferences returns the differences between the profiles of two sides, ignoring keys that
// only label or judge a run.
//
// A key that a profile lacks has its default. A key that this build does not know is compared only if both sides
// have it, because its default is unknown. Referenced files are compared by content.
func SettingDifferences(a, b []*result.Result) []Difference {
	differs := func(r *result.Result) bool { return !sameProfile(r, a[0]) }
	bothHaveRuns := len(a) > 0 && len(b) > 0
	if bothHaveRuns && !slices.ContainsFunc(a, differs) && !slices.ContainsFunc(b, differs) {
		return nil // the common case, which needs no parsing
	}
	settingsA, unknownA := settingsOf(a)
	settingsB, unknownB := settingsOf(b)
	out := differingPaths(settingsA, settingsB, "name", "description", "adapted", "labels", "seed", "thresholds", "expect", "sweep", "plan")
	return append(withUnits(out), differingPaths(intersectPaths(unknownA, unknownB), intersectPaths(unknownB, unknownA))...)
}

// settingsOf returns the settings of a side's profiles. Keys that this build does not know are
// returned separately, in unknown.
func settingsOf(runs []*result.Result) (settings, unknown pathValues) {
	settings = pathValues{}
	unknown = pathValues{}
	for i, r := range runs {
		if i > 0 && sameProfile(r, runs[i-1]) {
			continue
		}
		known, unknownKeys := profile.RecordedSettings(r.Profile)
		nameByContent(known, r.Run.Replays)
		settings.addLeaves("", readableSetting(known, reflect.TypeFor[profile.Profile]()))
		for path, value := range unknownKeys {
			unknown.addLeaves(path, value)
		}
	}
	return settings, unknown
}

// sameProfile reports whether two runs have byte-identical profiles and files. Run.Replays has the checksums of the
// files that the profile refers to.
func sameProfile(a, b *result.Result) bool {
	return bytes.Equal(a.Profile, b.Profile) && slices.Equal(a.Run.Replays, b.Run.Replays)
}

// nameByContent replaces the file names in a profile's settings with the files' checksums.
func nameByContent(settings map[string]any, files []result.Replay) {
	sums := map[string]string{}
	for _, f := range files {
		_, statement := recording.SplitName(f.File)
		sums[f.File] = "sha256:" + f.SHA256 + statement
	}
	load, _ := settings["load"].(map[string]any)
	for _, section := range []any{load["shape"], settings["message"], settings["setup"]} { // those that name such files
		replaceStrings(section, sums)
	}
}

// replaceStrings replaces the strings in value according to names. It modifies maps and lists in place.
func replaceStrings(value any, names map[string]string) any {
	switch value := value.(type) {
	case string:
		return cmp.Or(names[value], value)
	case map[string]any:
		for key, below := range value {
			value[key] = replaceStrings(below, names)
		}
	case []any:
		for i, below := range value {
			value[i] = replaceStrings(below, names)
		}
	}
	return value
}

// intersectPaths returns the entries of v whose paths are also in other.
func intersectPaths(v, other pathValues) pathValues {
	out := pathValues{}
	for path := range other {
		if found, ok := v[path]; ok {
			out[path] = found
		}
	}
	return out
}

// Environment paths that get special treatment.
const (
	pathMemory        = "host.memory_bytes"
	pathProcessors    = "process.gomaxprocs"
	pathProduct       = "broker.product"
	pathBrokerVersion = "broker.version"
)

// environmentDifferences returns the differences between the machines and servers of two sides. It
// ignores values that each run measures again, and values that a side lacks. It includes
// GOMAXPROCS, which may be lower than the machine's CPU count.
func environmentDifferences(a, b []*result.Result) []Difference {
	envA := environmentOf(a)
	envB := environmentOf(b)
	out := differingPaths(intersectPaths(envA, envB), intersectPaths(envB, envA), "host.steal_ratio", "host.fsync_seconds")
	isNegligible := func(d Difference) bool { return d.Path == pathMemory && similarMemory(a, b) }
	out = slices.DeleteFunc(out, isNegligible)
	// The versions of different brokers are not comparable, so one difference names each product with its version.
	if i := slices.IndexFunc(out, func(d Difference) bool { return d.Path == pathProduct }); i >= 0 {
		out[i] = Difference{Path: pathProduct, A: brokersText(a), B: brokersText(b)}
		out = slices.DeleteFunc(out, func(d Difference) bool { return d.Path == pathBrokerVersion })
	}
	// Two sides that both mix runs from several machines look equal ("host.cpus: 2 or 4" on each), but must be
	// reported too.
	for _, path := range slices.Sorted(maps.Keys(envA)) {
		d := Difference{Path: path, A: envA.textAt(path), B: envB.textAt(path)}
		bothAreMixed := d.A == d.B && len(envA[path]) > 1
		if bothAreMixed && d.OtherMachine() && !isNegligible(d) {
			out = append(out, d)
		}
	}
	return out
}

// MachineDifference returns a difference that shows that two runs are from different machines, or
// nil.
func MachineDifference(a, b *result.Result) *Difference {
	for _, d := range environmentDifferences([]*result.Result{a}, []*result.Result{b}) {
		if d.OtherMachine() {
			return &d
		}
	}
	return nil
}

// brokersText names the brokers of a side with their versions.
func brokersText(runs []*result.Result) string {
	names := pathValues{}
	for _, r := range runs {
		names.addLeaves(pathProduct, strings.TrimSpace(r.Environment.Broker.Product+" "+r.Environment.Broker.Version))
	}
	return names.textAt(pathProduct)
}

// environmentOf returns what is known about the machines and servers of runs.
func environmentOf(runs []*result.Result) pathValues {
	out := pathValues{}
	for i, r := range runs {
		if i == 0 || !reflect.DeepEqual(r.Environment, runs[i-1].Environment) {
			text, _ := json.Marshal(r.Environment) // cannot fail: the value was decoded from JSON
			var tree any
			_ = json.Unmarshal(text, &tree)
			out.addLeaves("", tree)
		}
		if n := r.Process.GOMAXPROCS; n > 0 {
			out.addLeaves(pathProcessors, n)
		}
	}
	// Drop the values that a run could not find out, so that they do not count as differences.
	for path, found := range out {
		out[path] = slices.DeleteFunc(found, func(v string) bool {
			isUnknownMemory := path == pathMemory && v == "0"
			return v == "" || v == "null" || isUnknownMemory
		})
		if len(out[path]) == 0 {
			delete(out, path)
		}
	}
	return out
}

// memoryTolerance is the fraction by which different kernels may report different memory sizes for
// one machine.
const memoryTolerance = 0.05

func similarMemory(a, b []*result.Result) bool {
	low := int64(math.MaxInt64)
	high := int64(0)
	for _, r := range slices.Concat(a, b) {
		if bytes := r.Environment.Host.MemoryBytes; bytes > 0 {
			low = min(low, bytes)
			high = max(high, bytes)
		}
	}
	return float64(high-low) <= memoryTolerance*float64(high)
}

// OtherMachine reports whether the difference implies different machines. Kernel and server
// versions do not, since updates change them. "colocated" says whether the servers ran on spillway's machine.
func (d Difference) OtherMachine() bool {
	return slices.Contains([]string{"host.os", "host.cpus", pathMemory, pathProcessors, "colocated"}, d.Path)
}

// OtherBroker reports whether the difference is in the broker product, as reported by the server or
// set in the profile.
func (d Difference) OtherBroker() bool { return d.Path == pathProduct || d.Path == "broker" }

// pathValues maps each path to its distinct values in the runs of a side, such as "host.cpus" to "2" and "4".
type pathValues map[string][]string

// addLeaves records the leaves of node, which is the decoded JSON at path ("" for the root).
// A list counts as one leaf, because its items have no names.
func (v pathValues) addLeaves(path string, node any) {
	if branches, ok := node.(map[string]any); ok {
		for name, below := range branches {
			v.addLeaves(strings.TrimPrefix(path+"."+name, "."), below)
		}
		return
	}
	text, _ := json.Marshal(node) // cannot fail: the value was decoded from JSON
	if value := strings.Trim(string(text), `"`); !slices.Contains(v[path], value) {
		v[path] = append(v[path], value)
	}
}

func differingPaths(a, b pathValues, ignored ...string) []Difference {
	paths := maps.Clone(a)
	maps.Copy(paths, b)
	var out []Difference
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		skip := slices.ContainsFunc(ignored, func(w string) bool { return path == w || strings.HasPrefix(path, w+".") })
		if d := (Difference{Path: path, A: a.textAt(path), B: b.textAt(path)}); !skip && d.A != d.B {
			out = append(out, d)
		}
	}
	return out
}

func (v pathValues) textAt(path string) string {
	if len(v[path]) == 0 {
		return Absent
	}
	return strings.Join(slices.Sorted(slices.Values(v[path])), " or ")
}

// NoCommonEnd is the Row.NoData of a time that ends at different points in different runs.
const NoCommonEnd = "no common end point"

// RowWithoutCommonEnd returns the row of such a time.
func RowWithoutCommonEnd(m Metric) Row {
	return Row{Metric: m, NoData: NoCommonEnd, LacksCommonEnd: true}
}

// EndDifference returns a sentence if the latencies of the runs end at different points, between the
// sides or within one. Otherwise it returns "".
func (c *Comparison) EndDifference() string {
	runs := slices.Concat(c.A.Runs, c.B.Runs)
	if !slices.ContainsFunc(runs, func(r *result.Result) bool { return r.LatencyEnd() != runs[0].LatencyEnd() }) {
		return ""
	}
	ends := func(s Side) string {
		found := pathValues{}
		for _, r := range s.Runs {
			found.addLeaves("end", result.EndText(r.LatencyEnd()))
		}
		return found.textAt("end") + " in " + s.Name
	}
	return fmt.Sprintf("latencies, ages and recovery are not comparable: they end at %s, and at %s", ends(c.A), ends(c.B))
}

// LacksCommonEnd reports whether the metric at a path cannot be compared because of EndDifference.
func (c *Comparison) LacksCommonEnd(path string) bool {
	return result.DependsOnLatencyEnd(path) && c.EndDifference() != ""
}

// OmitsTimes reports whether a row has no data because of EndDifference.
func (c *Comparison) OmitsTimes() bool {
	return slices.ContainsFunc(c.Rows, func(r Row) bool { return r.LacksCommonEnd })
}
