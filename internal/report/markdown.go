package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Markdown writes runs as a pull request comment: each verdict and lead, then a table of environment
// differences and key metrics compared with the first run, then classes and queues, then the stages, collapsed.
func Markdown(w io.Writer, runs ...*Run) error {
	var b strings.Builder
	for _, r := range runs {
		lead := LeadOf(r.Result)
		b.WriteString("**" + r.Result.Verdict.Word() + "** " + escapeMarkdown(r.Result.Run.Name+": "+lead.Headline) + "  \n")
		for _, n := range slices.Concat(lead.Problems, lead.Notes) {
			b.WriteString("- **" + n.Label + ":** " + escapeMarkdown(result.Joined(" ", n.Text, n.Code)) + "\n")
		}
		b.WriteString("\n")
	}
	head := []string{""}
	for i, r := range runs {
		head = append(head, r.Result.Run.ID)
		if i > 0 {
			head = append(head, "difference")
		}
	}
	b.WriteString(markdownRow(head...) + "|---|" + strings.Repeat("--:|", len(head)-1) + "\n")
	figures, unmeasured := figureRows(runs)
	for _, row := range append(padDifferenceColumns(environmentDiffs(runs)), figures...) {
		b.WriteString(markdownRow(append([]string{row.Name}, row.Cells...)...))
	}
	if unmeasured != "" {
		b.WriteString("\n" + unmeasured + "\n")
	}
	for _, r := range runs {
		markdownParts(&b, r.Result)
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

// settingsOf returns the effective profile as --set paths and values. Durations are in seconds.
func settingsOf(r *result.Result) map[string]string {
	out := map[string]string{}
	flattenJSON(r.Profile, func(path string, value any) { out[path] = fmt.Sprint(value) })
	return out
}

// addDefaults adds the defaults of the settings that the profile of a run lacks,
// so that they do not show as differences.
func addDefaults(settings map[string]string, r *result.Result) {
	withDefaults, _ := profile.RecordedSettings(r.Profile)
	text, _ := json.Marshal(withDefaults) // cannot fail: the value was decoded from JSON
	flattenJSON(text, func(path string, value any) {
		if _, written := settings[path]; !written {
			settings[path] = result.Plain(fmt.Sprint(value))
		}
	})
}

// flattenJSON calls visit for each non-null value in a JSON text, with its dotted path. Invalid JSON
// has no values.
func flattenJSON(text []byte, visit func(path string, value any)) {
	var root any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // keeps numbers as they were written
	if decoder.Decode(&root) == nil {
		walkJSON("", root, visit)
	}
}

func walkJSON(path string, v any, visit func(path string, value any)) {
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			walkJSON(strings.TrimPrefix(path+"."+key, "."), inner, visit)
		}
	case []any:
		for i, inner := range v {
			walkJSON(fmt.Sprintf("%s.%d", path, i), inner, visit)
		}
	case nil:
	default:
		visit(path, v)
	}
}
