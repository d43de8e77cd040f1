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

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Difference is a setting, or something about machine and servers, in which two sides are not alike.
type Difference struct {
	Path string // into environment or profile
	A, B string // the values; several with " or "
	Unit string // of both, where they are plain numbers
}

// String says it in words.
func (d Difference) String() string {
	if d.Unit != "" && d.B != absent {
		return fmt.Sprintf("%s: %s against %s %s", d.Path, d.A, d.B, d.Unit)
	}
	return fmt.Sprintf("%s: %s against %s", d.Path, d.A, d.B)
}

// absent is the value of a path that a side lacks.
const absent = "nothing"

// Settings returns where the profiles of two sides differ, apart from what only names or judges them. Any version may have written them: a
// key that one did not have yet has its default. One that this build does not know, and that a side lacks altogether, makes no
// difference, since nobody can say here what it means to be without it. Files of arrivals are the same when their content is.
func Settings(a, b []*result.Result) []Difference {
	other := func(r *result.Result) bool { return !sameProfile(r, a[0]) }
	if len(a) > 0 && len(b) > 0 && !slices.ContainsFunc(a, other) && !slices.ContainsFunc(b, other) {
		return nil // without reading it
	}
	settingsA, unknownA := settingsOf(a)
	settingsB, unknownB := settingsOf(b)
	out := differences(settingsA, settingsB, "name", "description", "adapted", "labels", "seed", "fault_order", "thresholds", "expect", "sweep")
	return append(withUnits(out), differences(both(unknownA, unknownB), both(unknownB, unknownA))...)
}

// settingsOf returns what the profiles of a side say, apart from what only a later version understands.
func settingsOf(runs []*result.Result) (settings, unknown values) {
	settings, unknown = values{}, values{}
	for i, r := range runs {
		if i > 0 && sameProfile(r, runs[i-1]) {
			continue
		}
		known, further := profile.Recorded(r.Profile)
		nameByContent(known, r.Run.Replays)
		settings.add("", readable(known, reflect.TypeFor[profile.Profile]()))
		for path, value := range further {
			unknown.add(path, value)
		}
	}
	return settings, unknown
}

// sameProfile reports whether the profiles of two runs are the same to the letter, as most are.
func sameProfile(a, b *result.Result) bool {
	return bytes.Equal(a.Profile, b.Profile) && slices.Equal(a.Run.Replays, b.Run.Replays)
}

// nameByContent puts the sum of a file in place of its name.
func nameByContent(settings map[string]any, files []result.Replay) {
	sums := map[string]string{}
	for _, f := range files {
		sums[f.File] = "sha256:" + f.SHA256
	}
	load, _ := settings["load"].(map[string]any)
	for _, naming := range []any{load["shape"], settings["message"], settings["setup"]} {
		renamed(naming, sums)
	}
}

// renamed returns a value with other names for the texts in it. Maps and lists are changed in their place.
func renamed(value any, names map[string]string) any {
	switch value := value.(type) {
	case string:
		return cmp.Or(names[value], value)
	case map[string]any:
		for key, below := range value {
			value[key] = renamed(below, names)
		}
	case []any:
		for i, below := range value {
			value[i] = renamed(below, names)
		}
	}
	return value
}

// both returns those of v whose paths other has, too.
func both(v, other values) values {
	out := values{}
	for path := range other {
		if found, ok := v[path]; ok {
			out[path] = found
		}
	}
	return out
}

// Paths of environments that are looked at apart from others.
const (
	pathMemory        = "host.memory_bytes"
	pathProcessors    = "process.gomaxprocs"
	pathProduct       = "broker.product"
	pathBrokerVersion = "broker.version"
)

// environments returns where the machines and servers of two sides differ, apart from what is measured anew by each run, and from what is not
// known of a side. The processors that the process might use are among them: the machine may have more.
func environments(a, b []*result.Result) []Difference {
	here, there := surroundings(a), surroundings(b)
	out := differences(both(here, there), both(there, here), "host.steal_ratio", "host.fsync_seconds")
	out = slices.DeleteFunc(out, func(d Difference) bool { return d.Path == pathMemory && likeMemory(a, b) })
	if i := slices.IndexFunc(out, func(d Difference) bool { return d.Path == pathProduct }); i >= 0 { // the versions of two products are no difference
		out[i] = Difference{Path: pathProduct, A: brokers(a), B: brokers(b)}
		out = slices.DeleteFunc(out, func(d Difference) bool { return d.Path == pathBrokerVersion })
	}
	for _, path := range slices.Sorted(maps.Keys(here)) { // sides that are alike in that each has runs from the same several machines
		if d := (Difference{Path: path, A: here.text(path), B: there.text(path)}); d.A == d.B && len(here[path]) > 1 && d.OtherMachine() && !(path == pathMemory && likeMemory(a, b)) {
			out = append(out, d)
		}
	}
	return out
}

// Elsewhere returns by what two runs are known to be from different machines; nil when they are not.
func Elsewhere(a, b *result.Result) *Difference {
	for _, d := range environments([]*result.Result{a}, []*result.Result{b}) {
		if d.OtherMachine() {
			return &d
		}
	}
	return nil
}

// brokers names the brokers of a side with their versions.
func brokers(runs []*result.Result) string {
	names := values{}
	for _, r := range runs {
		names.add(pathProduct, strings.TrimSpace(r.Environment.Broker.Product+" "+r.Environment.Broker.Version))
	}
	return names.text(pathProduct)
}

// surroundings returns what is known of the machines and servers of runs.
func surroundings(runs []*result.Result) values {
	out := values{}
	for i, r := range runs {
		if i == 0 || !reflect.DeepEqual(r.Environment, runs[i-1].Environment) {
			text, _ := json.Marshal(r.Environment) // what was read from JSON can be written as JSON
			var tree any
			_ = json.Unmarshal(text, &tree)
			out.add("", tree)
		}
		if n := r.Process.GOMAXPROCS; n > 0 {
			out.add(pathProcessors, n)
		}
	}
	for path, found := range out {
		out[path] = slices.DeleteFunc(found, func(v string) bool { return v == "" || v == "null" || v == "0" && path == pathMemory })
		if len(out[path]) == 0 {
			delete(out, path)
		}
	}
	return out
}

// kernelTakes is the share of a machine's memory by which one kernel counts less of it than the next.
const kernelTakes = 0.05

func likeMemory(a, b []*result.Result) bool {
	least, most := int64(math.MaxInt64), int64(0)
	for _, r := range slices.Concat(a, b) {
		if bytes := r.Environment.Host.MemoryBytes; bytes > 0 {
			least, most = min(least, bytes), max(most, bytes)
		}
	}
	return float64(most-least) <= kernelTakes*float64(most)
}

// OtherMachine reports whether the difference is one between machines. Another kernel, or other versions of the servers, are what updates leave
// behind on the same one.
func (d Difference) OtherMachine() bool {
	return slices.Contains([]string{"host.os", "host.cpus", pathMemory, pathProcessors, "colocated"}, d.Path)
}

// OtherBroker reports whether the difference is one between brokers, by what they say they are or by the profiles.
func (d Difference) OtherBroker() bool { return d.Path == pathProduct || d.Path == "broker" }

// values are what each path has over several documents.
type values map[string][]string

// add walks down to the single values. A list is one value: its items have no names.
func (v values) add(path string, node any) {
	if branches, ok := node.(map[string]any); ok {
		for name, below := range branches {
			v.add(strings.TrimPrefix(path+"."+name, "."), below)
		}
		return
	}
	text, _ := json.Marshal(node) // came from JSON
	if value := strings.Trim(string(text), `"`); !slices.Contains(v[path], value) {
		v[path] = append(v[path], value)
	}
}

func differences(a, b values, without ...string) []Difference {
	paths := maps.Clone(a)
	maps.Copy(paths, b)
	var out []Difference
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		skip := slices.ContainsFunc(without, func(w string) bool { return path == w || strings.HasPrefix(path, w+".") })
		if d := (Difference{Path: path, A: a.text(path), B: b.text(path)}); !skip && d.A != d.B {
			out = append(out, d)
		}
	}
	return out
}

func (v values) text(path string) string {
	if len(v[path]) == 0 {
		return absent
	}
	return strings.Join(slices.Sorted(slices.Values(v[path])), " or ")
}
