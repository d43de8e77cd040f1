package profile

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// structPaths lists the paths of a type in the order of its fields, as the table does.
func structPaths(t reflect.Type, path string) []string {
	var out []string
	switch {
	case isOptional(t):
		return structPaths(t.Elem(), path)
	case t.Kind() == reflect.Struct:
		for i := range keyCount(t) {
			child := join(path, yamlKey(t.Field(i)))
			out = append(append(out, child), structPaths(t.Field(i).Type, child)...)
		}
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct:
		out = structPaths(t.Elem(), path+"[]")
	case t.Kind() == reflect.Slice && t.Elem() != reflect.TypeFor[byte]():
		out = []string{path + "[]"}
	}
	return out
}

func TestTheTableHasOneRowPerKeyInOrder(t *testing.T) {
	t.Parallel()
	var rows []string
	for _, f := range Fields() {
		rows = append(rows, f.Path)
	}
	if want := structPaths(reflect.TypeFor[Profile](), ""); !slices.Equal(rows, want) {
		t.Errorf("the table has\n%s\nthe structs have\n%s", strings.Join(rows, "\n"), strings.Join(want, "\n"))
	}
}

// typeAt returns the type of a table path.
func typeAt(path string) reflect.Type {
	t := reflect.TypeFor[Profile]()
	for _, part := range strings.Split(strings.ReplaceAll(path, "[]", ".[]"), ".") {
		if part == "[]" {
			t = t.Elem()
			continue
		}
		i, _ := fieldIndex(t, part)
		if t = t.Field(i).Type; isOptional(t) && t.Elem().Kind() == reflect.Struct {
			t = t.Elem()
		}
	}
	return t
}

func TestEveryRowIsDocumentedAndEveryNumberHasARange(t *testing.T) {
	t.Parallel()
	for _, f := range Fields() {
		if f.Doc == "" || (!strings.HasSuffix(f.Doc, ".") && f.Path != "thresholds[]") {
			t.Errorf("%s: its documentation is no sentence: %q", f.Path, f.Doc)
		}
		kind := typeAt(f.Path).Kind()
		number := slices.Contains([]reflect.Kind{reflect.Int, reflect.Int64, reflect.Uint64, reflect.Float64, reflect.Pointer}, kind) && len(f.Choices) == 0
		if number && f.Range.High <= f.Range.Low && typeAt(f.Path) != reflect.TypeFor[*bool]() {
			t.Errorf("%s: has no range", f.Path)
		}
		if number && f.Default == "" && !f.Required && !isOptional(typeAt(f.Path)) {
			t.Errorf("%s: has neither a default nor is required", f.Path)
		}
	}
}

func TestTheSchemaIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	path := filepath.Join("..", "..", "docs", "profile.schema.json")
	if *update {
		must.Do(t, os.WriteFile(path, Schema(), 0o644))
	}
	want := must.Get(os.ReadFile(path))(t)
	if got := Schema(); string(got) != string(want) {
		t.Errorf("the schema has changed; run `make schema`\n%s", got)
	}
}

func TestTheFaultKindsAreKnownByName(t *testing.T) {
	t.Parallel()
	if got, want := faultKindNames(), []string{
		"postgres.stop", "postgres.freeze", "postgres.pool-squeeze", "postgres.held-snapshot", "postgres.row-lock",
		"broker.restart", "broker.kill", "broker.freeze", "broker.memory-alarm", "broker.disk-alarm", "broker.close-connections",
		"broker.offset-rewind", "broker.node-kill", "broker.leader-loss", "broker.partition",
		"topology.binding-removed", "topology.parking-unavailable", "topology.policy-removed",
		"network.delay", "network.jitter", "network.reset", "network.bandwidth", "workers.fail", "workers.slow", "workers.kill", "workers.freeze", "service.kill", "service.freeze", "service.stop", "service.lost-ack",
		"service.crash-after-commit", "service.lost-commit-response", "service.serialization-failure", "service.deadlock", "service.lost-response", "dependency.down",
		"postgres.commit-fails", "postgres.commit-delay", "service.lost-confirm", "topology.queue-full", "service.repeated-request",
	}; !slices.Equal(got, want) {
		t.Errorf("kinds %v, want %v", got, want)
	}
	if _, ok := faultKind("broker.stop"); ok {
		t.Error("an unknown kind was found")
	}
}

// TestTheTableOfFaultsIsTheCommittedOne checks docs/reference/faults.md against the table, from which its
// middle part is generated.
func TestTheTableOfFaultsIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	path := filepath.Join("..", "..", "docs", "reference", "faults.md")
	text := must.Get(os.ReadFile(path))(t)
	const begin, end = "<!-- made from internal/profile/faultkind.go by make schema -->\n", "<!-- end -->\n"
	head, rest, found := strings.Cut(string(text), begin)
	_, tail, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatalf("%s has no place for the table", path)
	}
	want := head + begin + tableOfFaults() + end + tail
	if *update {
		must.Do(t, os.WriteFile(path, []byte(want), 0o644))
		return
	}
	if string(text) != want {
		t.Errorf("%s is not as the table has it; run `make schema`", path)
	}
}

// tableOfFaults lists the faults, followed by the meaning of each evidence count.
func tableOfFaults() string {
	var b strings.Builder
	b.WriteString("| fault | what happens |\n|---|---|\n")
	var counts []Counter               // in order of first use
	meanings := map[Counter][]string{} // per count; several if the meaning depends on the fault
	for _, k := range FaultKinds() {
		fmt.Fprintf(&b, "| `%s` | %s |\n", k.Name, k.Doc)
		for _, m := range k.Evidence {
			meaning := m.Doc
			if m.Informative {
				meaning += " (no proof)"
			}
			if meanings[m.Name] == nil {
				counts = append(counts, m.Name)
			}
			if !slices.Contains(meanings[m.Name], meaning) {
				meanings[m.Name] = append(meanings[m.Name], meaning)
			}
		}
	}
	b.WriteString("\n| evidence | what it counts during the fault |\n|---|---|\n")
	for _, name := range counts {
		fmt.Fprintf(&b, "| `%s` | %s |\n", name, strings.Join(meanings[name], "; "))
	}
	return b.String()
}

func TestEveryFaultHasAMarkThatProvesSomethingAndKeysThatExist(t *testing.T) {
	t.Parallel()
	for _, k := range FaultKinds() {
		proves := false
		for _, m := range k.Evidence {
			proves = proves || !m.Informative
		}
		if !proves {
			t.Errorf("%s: no evidence proves that it had an effect", k.Name)
		}
		for _, name := range k.Keys {
			if tableRow("faults.0."+name) == nil {
				t.Errorf("%s takes %q, which is no key", k.Name, name)
			}
			if !strings.Contains(k.Doc, "`"+name+"`") {
				t.Errorf("%s takes %s, but its documentation does not name it", k.Name, name)
			}
		}
	}
}
