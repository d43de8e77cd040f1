package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Markdown writes runs as a pull request comment: each verdict and lead, then a table of environment
// differences and key metrics compared with the first run, then the stages, collapsed.
func Markdown(w io.Writer, runs ...*Run) error {
	var b strings.Builder
	for _, r := range runs {
		lead := LeadOf(r.Result)
		b.WriteString("**" + r.Result.Verdict.Word() + "** " + result.EscapeMarkdown(r.Result.Run.Name+": "+lead.Headline) + "  \n")
		for _, n := range slices.Concat(lead.Problems, lead.Notes) {
			b.WriteString("- **" + n.Label + ":** " + result.EscapeMarkdown(n.Text) + "\n")
		}
		b.WriteString("\n")
	}
	b.WriteString("|  |")
	for i, r := range runs {
		b.WriteString(" " + result.EscapeMarkdown(r.Result.Run.ID) + " |")
		if i > 0 {
			b.WriteString(" difference |")
		}
	}
	b.WriteString("\n|---|" + strings.Repeat("--:|", max(0, 2*len(runs)-1)) + "\n")
	figures, unmeasured := figureRows(runs)
	for _, row := range append(padDifferenceColumns(environmentDiffs(runs)), figures...) {
		b.WriteString("| " + result.EscapeMarkdown(row.Name) + " |")
		for _, cell := range row.Cells {
			b.WriteString(" " + result.EscapeMarkdown(cell) + " |")
		}
		b.WriteString("\n")
	}
	if unmeasured != "" {
		b.WriteString("\n" + unmeasured + "\n")
	}
	markdownStages(&b, runs)
	_, err := io.WriteString(w, b.String())
	return err
}

// padDifferenceColumns inserts an empty cell for each "difference" column.
func padDifferenceColumns(rows []row) []row {
	for i, r := range rows {
		cells := r.Cells[:1:1]
		for _, cell := range r.Cells[1:] {
			cells = append(cells, cell, "")
		}
		rows[i].Cells = cells
	}
	return rows
}

// CSV writes every number of the runs, with a row per path in result.json and a column per run. A
// value that was not measured is an empty cell.
func CSV(w io.Writer, runs ...*Run) error {
	head, byPath := []string{"path"}, map[string][]string{}
	for i, r := range runs {
		head = append(head, result.Plain(r.Result.Run.ID))
		err := eachNumber(r.Result, func(path, number string) {
			if byPath[path] == nil {
				byPath[path] = append([]string{result.Plain(path)}, make([]string, len(runs))...)
			}
			byPath[path][1+i] = number
		})
		if err != nil {
			return err
		}
	}
	lines := [][]string{head}
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		lines = append(lines, byPath[path])
	}
	return textfile.NewTableWriter(w).WriteAll(lines)
}

// settingsOf returns the effective profile as --set paths and values. Durations are in seconds.
func settingsOf(r *result.Result) map[string]string {
	out := map[string]string{}
	flatten(r.Profile, func(path string, value any) { out[path] = fmt.Sprint(value) })
	return out
}

// addDefaults adds the defaults of the settings that did not exist in the release that recorded the
// run, so that they do not show as differences.
func addDefaults(settings map[string]string, r *result.Result) {
	withDefaults, _ := profile.RecordedSettings(r.Profile)
	text, _ := json.Marshal(withDefaults) // cannot fail: the value was decoded from JSON
	flatten(text, func(path string, value any) {
		if _, written := settings[path]; !written {
			settings[path] = result.Plain(fmt.Sprint(value))
		}
	})
}

// eachNumber calls visit for every number in result.json, except those of the profile.
func eachNumber(r *result.Result, visit func(path, number string)) error {
	bare := *r
	bare.Profile = nil
	text, err := json.Marshal(&bare)
	flatten(text, func(path string, value any) {
		if n, ok := value.(json.Number); ok {
			visit(path, n.String())
		}
	})
	return err
}

// flatten calls visit for each non-null value in a JSON text, with its dotted path. Invalid JSON
// has no values.
func flatten(text []byte, visit func(path string, value any)) {
	var root any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // keeps numbers as they were written
	if decoder.Decode(&root) == nil {
		walk("", root, visit)
	}
}

func walk(path string, v any, visit func(path string, value any)) {
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			walk(strings.TrimPrefix(path+"."+key, "."), inner, visit)
		}
	case []any:
		for i, inner := range v {
			walk(fmt.Sprintf("%s.%d", path, i), inner, visit)
		}
	case nil:
	default:
		visit(path, v)
	}
}
