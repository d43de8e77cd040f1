package report

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Markdown writes runs as a comment for a pull request: the verdict of each, and a table of where they ran, as far as it differs, and of
// figures, held against the first run. The stages follow, collapsed.
func Markdown(w io.Writer, runs ...*Run) error {
	var b strings.Builder
	for _, r := range runs {
		b.WriteString("**" + r.Result.Verdict.Word() + "** " + result.Markdown(r.Result.Run.Name+": "+r.Result.Sentence()) + "  \n")
		bottleneck := bottleneckOf(r.Result.Bottleneck)
		for _, s := range slices.Insert(reasons(r.Result), 0, strings.TrimSpace("Bottleneck: "+bottleneck.Name+". "+bottleneck.Text)) {
			b.WriteString("- " + result.Markdown(s) + "\n")
		}
		b.WriteString("\n")
	}
	b.WriteString("|  |")
	for i, r := range runs {
		b.WriteString(" " + result.Markdown(r.Result.Run.ID) + " |")
		if i > 0 {
			b.WriteString(" difference |")
		}
	}
	b.WriteString("\n|---|" + strings.Repeat("--:|", max(0, 2*len(runs)-1)) + "\n")
	for _, row := range append(besideFigures(elsewhere(runs)), figureRows(runs)...) {
		b.WriteString("| " + result.Markdown(row.Name) + " |")
		for _, cell := range row.Cells {
			b.WriteString(" " + result.Markdown(cell) + " |")
		}
		b.WriteString("\n")
	}
	markdownStages(&b, runs)
	_, err := io.WriteString(w, b.String())
	return err
}

// besideFigures leaves the column empty that says by how much a figure differs from that of the first run.
func besideFigures(rows []row) []row {
	for i, r := range rows {
		cells := r.Cells[:1:1]
		for _, cell := range r.Cells[1:] {
			cells = append(cells, cell, "")
		}
		rows[i].Cells = cells
	}
	return rows
}

// CSV writes every number of the runs: a line for each path into result.json, a column for each run. What a run has not measured
// is an empty cell.
func CSV(w io.Writer, runs ...*Run) error {
	head, byPath := []string{"path"}, map[string][]string{}
	for i, r := range runs {
		head = append(head, harmless(r.Result.Run.ID))
		err := eachNumber(r.Result, func(path, number string) {
			if byPath[path] == nil {
				byPath[path] = append([]string{harmless(path)}, make([]string, len(runs))...)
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
	return csv.NewWriter(w).WriteAll(lines)
}

// harmless keeps a spreadsheet from taking a text for a formula (OWASP, CSV Injection).
func harmless(text string) string {
	text = result.Plain(text)
	if text != "" && strings.ContainsRune("=+-@", rune(text[0])) {
		return "'" + text
	}
	return text
}

// settingsOf returns the effective profile as paths and values, as --set takes them. Durations are seconds.
func settingsOf(r *result.Result) map[string]string {
	out := map[string]string{}
	flatten(r.Profile, func(path string, value any) { out[path] = fmt.Sprint(value) })
	return out
}

// addDefaults fills in the settings that the version which made the run did not have.
func addDefaults(settings map[string]string, r *result.Result) {
	known, _ := profile.Recorded(r.Profile)
	text, _ := json.Marshal(known) // came from JSON
	flatten(text, func(path string, value any) {
		if _, written := settings[path]; !written {
			settings[path] = result.Plain(fmt.Sprint(value))
		}
	})
}

// eachNumber tells every number of a result with its path, as result.json has it. The profile is a setting and no number.
func eachNumber(r *result.Result, tell func(path, number string)) error {
	bare := *r
	bare.Profile = nil
	text, err := json.Marshal(&bare)
	flatten(text, func(path string, value any) {
		if n, ok := value.(json.Number); ok && !slices.Contains(r.NotMeasured, path) {
			tell(path, n.String())
		}
	})
	return err
}

// flatten tells each value in a JSON text with its dotted path; null is none. A text that is no JSON has no values.
func flatten(text []byte, tell func(path string, value any)) {
	var root any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // numbers stay as they were written
	if decoder.Decode(&root) == nil {
		walk("", root, tell)
	}
}

func walk(path string, v any, tell func(path string, value any)) {
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			walk(strings.TrimPrefix(path+"."+key, "."), inner, tell)
		}
	case []any:
		for i, inner := range v {
			walk(fmt.Sprintf("%s.%d", path, i), inner, tell)
		}
	case nil:
	default:
		tell(path, v)
	}
}
