package profile

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestProfilePageIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	path := filepath.Join("..", "..", "docs", "reference", "profile.md")
	page := profilePage()
	if *update {
		must.Do(t, os.WriteFile(path, []byte(page), 0o644))
	}
	if committed := must.Get(os.ReadFile(path))(t); string(committed) != page {
		t.Errorf("%s does not match the key table; run `make schema`", path)
	}
	for _, f := range Fields() {
		name := strings.TrimSuffix(f.Path, "[]")
		if !strings.Contains(page, "\n| `"+name+"`") && !strings.Contains(page, "\n## "+name+"\n") {
			t.Errorf("the page omits %s", f.Path)
		}
	}
}

// pageIntro uses ' for a backquote.
const pageIntro = `<!-- Generated from internal/profile/fields.go by make schema. Do not edit. -->

# Profile reference

A profile is a YAML file that describes one experiment. This page lists every key.

'''yaml
name: example
load:
  rate: 500
  duration: 30s
workers:
  prefetch: 64
'''

- 'spillway profile show steady' prints a built-in profile as a starting point.
- '--set workers.prefetch=128' overrides a key. List items are numbered from 0, as in 'faults.0.for'. A class or a queue
  also goes by its name, as in 'load.classes.reset.priority', unless that has only digits. In the tables, '[]' stands for any item of a list.
- A default follows a choice that needs another value, with a note: 'topology.queue_type=classic' turns off the delivery limit.
  'broker' and 'expect' never follow.
- A key that must not exceed another is lowered, with a note, when the command line lowers that one: '--prefetch 4' also lowers
  'workers.concurrency' and 'workers.ack_batch'. If the command line sets both, it is refused, with the flags that would work.
- A duration is a number of seconds, or has a unit: '250ms', '30s', '1m30s', '15min', '2d'. A handler time or a latency limit of 20 or more
  without a unit gets a warning, since it may mean milliseconds.
- A count or a rate may have 'k' or 'M', as in '500k'. A rate is per second, or has a period: '100/s', '600/min', '5k/h', '1M/day'.
- A fraction may be a percentage: '10%'. A 'share' that is relative to other shares may not. Flags and thresholds take the same numbers.
- A size in bytes may have a unit: '4kB' is 4,000 bytes, and '4KiB' is 4,096.
- Ranges include both ends unless they say "above". For a list, the unit and range apply to each item.
- Unknown keys are errors. Some combinations of valid keys are rejected, too; the error names the key to change.
- [profile.schema.json](../profile.schema.json) gives an editor the same information; [init](service.md#the-schema) attaches it.
- [faults.md](faults.md) describes each kind of fault.

## Short names

'thresholds', '--slo' and '--metric' take any path of ['result.json'](measurement.md), or one of these names. Results and stored profiles have the path. In a [shortened run](measurement.md#shortened-runs), a short name means the time in production.

| name | path |
|---|---|
| 'p50', 'p90', 'p95', 'p99', 'p999', or 'latency.p99' and so on | 'latency_seconds.sojourn.*': from when a message is due until it is handled |
| 'confirm.p99' and so on | 'latency_seconds.confirm.*' |
| 'age' | 'oldest_age_seconds.unsettled.max' |
| 'storm', 'recovery' | 'retry_storm.smoothed_per_second', 'retry_storm.recovery_seconds' |
| 'throughput' | 'rates.applied_per_second' |
| 'drain' | 'backlog.drain_seconds' |
| 'lost', 'parked', 'duplicates' | 'messages.lost', 'messages.parked', 'messages.duplicate_effects' |

'reset.p99' is that of the class 'reset', unless the whole is a path or a short name, as 'confirm.p99' is. 'classes.NAME.p99' and 'queues.NAME.age' always work.
`

const tableHead = "| key | type | default | unit | range | meaning |\n|---|---|---|---|---|---|\n"

// profilePage renders docs/reference/profile.md: the top-level values, then one table per section.
func profilePage() string {
	var links []string
	var top, sections strings.Builder
	for _, name := range yamlKeys(reflect.TypeFor[Profile]()) {
		rows := rowsBelow(name)
		if rows == "" {
			top.WriteString(pageRow(*tableRow(name)))
			continue
		}
		links = append(links, fmt.Sprintf("[%s](#%s)", name, name))
		fmt.Fprintf(&sections, "\n## %s\n\n%s\n\n%s%s", name, escapeMarkdown(tableRow(name).Doc), tableHead, rows)
	}
	return strings.ReplaceAll(pageIntro, "'", "`") + "\nSections: " + strings.Join(links, ", ") + ".\n" +
		"\n## Top-level keys\n\n" + tableHead + top.String() + sections.String()
}

// rowsBelow renders the keys of a section. The items of a list of scalars share the list's row.
func rowsBelow(section string) string {
	var rows strings.Builder
	for _, f := range Fields() {
		below := strings.HasPrefix(f.Path, section+".") || strings.HasPrefix(f.Path, section+"[].")
		if below && !strings.HasSuffix(f.Path, "[]") {
			rows.WriteString(pageRow(f))
		}
	}
	return rows.String()
}

func pageRow(f Field) string {
	t := typeAt(f.Path)
	name, meaning := code(f.Path), f.Doc
	if isOptional(t) {
		t = t.Elem()
	}
	value, valueType := &f, t
	if i := slices.IndexFunc(keyTable, func(item Field) bool { return item.Path == f.Path+"[]" }); i >= 0 {
		value, valueType = &keyTable[i], t.Elem()
		meaning += " Each item: " + value.Doc
	}
	cells := []string{name, typeName(t), defaultCell(&f), value.Unit, rangeCell(value, valueType), escapeMarkdown(meaning)}
	for i, cell := range cells {
		cells[i] = strings.ReplaceAll(cell, "|", `\|`)
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

func typeName(t reflect.Type) string {
	if t == durationType {
		return "duration"
	}
	switch t.Kind() {
	case reflect.Struct:
		return "section"
	case reflect.Slice:
		return "list of " + typeName(t.Elem()) + "s"
	case reflect.Map:
		return "map"
	case reflect.Pointer:
		return "integer or " + code(anyCount)
	case reflect.Bool:
		return "boolean"
	case reflect.String:
		return "string"
	case reflect.Float64:
		return "number"
	default:
		return "integer"
	}
}

func defaultCell(f *Field) string {
	switch {
	case f.Required:
		return "required"
	case f.Default == "":
		return ""
	default:
		return code(f.Default)
	}
}

func rangeCell(f *Field, t reflect.Type) string {
	var text string
	switch {
	case len(f.Choices) > 0:
		text = code(strings.Join(f.Choices, "`, `"))
	case f.Pattern != "":
		text = code(f.Pattern)
	case t == durationType:
		text = durationRange(f.Range)
	case t.Kind() == reflect.Uint64:
		text = "0 to 2^64-1" // a float64 cannot represent the upper end
	case f.Range != Range{}:
		text = formatRange(f.Range, plainNumber)
	}
	if f.AtMost != "" {
		text += "; at most " + code(f.AtMost) + ", which also caps the default"
	}
	if f.AtLeast != "" {
		text += "; at least " + code(f.AtLeast) + ", which also raises the default"
	}
	return strings.TrimPrefix(text, "from ")
}

func code(text string) string { return "`" + text + "`" }

// escapeMarkdown escapes the characters that Markdown would interpret, except in code spans.
func escapeMarkdown(text string) string {
	escaper := strings.NewReplacer("<", `\<`, "*", `\*`, "$", `\$`)
	parts := strings.Split(text, "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = escaper.Replace(parts[i])
	}
	return strings.Join(parts, "`")
}
