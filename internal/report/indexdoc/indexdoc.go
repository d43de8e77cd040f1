// Package indexdoc builds the document that lists a directory of results.
package indexdoc

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// Build returns the list of the entries in dir, of which it shows at most limit. Its links are relative to pageDir.
func Build(entries []report.Entry, dir, pageDir string, limit int) *document.Document {
	shown := entries[:min(len(entries), limit)]
	list := document.Table{Importance: document.Essential, IsList: true}
	if older := len(entries) - len(shown); older > 0 {
		list.Hint = "… and " + result.CountText(int64(older)) + " older, which --format json lists"
	}

	for _, e := range shown {
		link := document.Link{Text: e.Dir}
		if e.Page != "" {
			link.Href = document.Folder{PageDir: pageDir}.Href(e.Page)
		}

		about := document.Prose(result.Joined(" · ", e.StartedAt.Format("2006-01-02 15:04 UTC"), e.Command) + " ·")
		about.Links = []document.Link{link}
		about.Below = slices.DeleteFunc(append([]string{e.Summary}, e.Details...), func(line string) bool { return line == "" })
		list.Rows = append(list.Rows, []document.Cell{{Text: e.Verdict, Tone: e.Tone}, about})
	}

	d := &document.Document{Command: "report", Headline: filepath.Clean(dir) + ": " + countsText(entries)}
	d.Section("").Add(list)
	return d
}

// countsText counts the entries by their verdicts, such as "2 PASS, 1 FAIL".
func countsText(entries []report.Entry) string {
	var verdicts []string
	counts := map[string]int64{}
	for _, e := range entries {
		if counts[e.Verdict]++; counts[e.Verdict] == 1 {
			verdicts = append(verdicts, e.Verdict)
		}
	}

	slices.SortStableFunc(verdicts, func(a, b string) int { return cmp.Compare(counts[b], counts[a]) })
	for i, verdict := range verdicts {
		verdicts[i] = result.CountText(counts[verdict]) + " " + verdict
	}
	return strings.Join(verdicts, ", ")
}
