// Package evidence writes tables of measurements to docs/design/evidence.md.
package evidence

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Page is the path of the page, relative to the repository.
const Page = "docs/design/evidence.md"

var errMarks = errors.New("lacks the marks")

// A target is a limit that a measurement must meet. Targets are regression checks for the developer
// who runs the measurement, so they are printed, but left out of the page.
const (
	// TargetColumn is the header of the column that grades a row.
	TargetColumn = "target"
	// TargetLine is the prefix of a line that grades a whole table.
	TargetLine = "Targets: "
)

// WritePart replaces the text between the lines <!-- name --> and <!-- /name --> of a page. It
// omits targets.
func WritePart(path, name, text string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	begins := "<!-- " + name + " -->\n"
	ends := "<!-- /" + name + " -->"
	before, rest, found := strings.Cut(string(data), begins)
	_, after, closed := strings.Cut(rest, ends)
	if !found || !closed {
		return fmt.Errorf("%s %w %s and %s", path, errMarks, strings.TrimSpace(begins), ends)
	}
	return os.WriteFile(path, []byte(before+begins+withoutTargets(text)+ends+after), 0o644)
}

func withoutTargets(text string) string {
	var b strings.Builder
	column := -1
	for line := range strings.Lines(text) {
		cells := strings.Split(line, "|")
		switch {
		case strings.HasPrefix(line, TargetLine):
			continue
		case !strings.HasPrefix(line, "|"):
			column = -1
		case column < 0:
			column = slices.Index(cells, " "+TargetColumn+" ")
		}
		if column >= 0 {
			cells = slices.Delete(cells, column, column+1)
		}
		b.WriteString(strings.Join(cells, "|"))
	}
	return b.String()
}

// Table formats rows as Markdown, below a caption. The first row is the header.
func Table(caption string, rows [][]string) string {
	var b strings.Builder
	b.WriteString(caption + "\n\n")
	for i, cells := range rows {
		b.WriteString("| " + strings.Join(cells, " | ") + " |\n")
		if i == 0 {
			b.WriteString("|---" + strings.Repeat("|---:", len(cells)-1) + "|\n")
		}
	}
	return b.String()
}

// WithColumn appends a column to the table in a text. cells has its values by the first cell of a
// row, without that cell's footnote mark.
func WithColumn(text, header string, cells map[string]string) string {
	var b strings.Builder
	isHeader := true
	for line := range strings.Lines(text) {
		row := strings.TrimSuffix(line, "\n")
		switch {
		case !strings.HasPrefix(row, "|"):
			b.WriteString(line)
		case isHeader:
			b.WriteString(row + " " + header + " |\n")
			isHeader = false
		case strings.HasPrefix(row, "|---"):
			b.WriteString(row + "---:|\n")
		default:
			label, _, _ := strings.Cut(strings.Split(row, "|")[1], "[^")
			b.WriteString(row + " " + cells[strings.TrimSpace(label)] + " |\n")
		}
	}
	return b.String()
}

// tableRows matches the rows of a table, with the empty line below them.
var tableRows = regexp.MustCompile(`(?m)(^\|.*\n)+\n?`)

// WithoutTables returns the captions and totals of a text.
func WithoutTables(text string) string {
	return tableRows.ReplaceAllString(text, "")
}
