// Package evidence writes tables of measurements to the page that has them all.
package evidence

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// Page has the tables of all measurements.
const Page = "docs/evidence.md"

var errMarks = errors.New("lacks the marks")

// WritePart replaces what stands between the lines <!-- name --> and <!-- /name --> of a page.
func WritePart(path, name, text string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	begins, ends := "<!-- "+name+" -->\n", "<!-- /"+name+" -->"
	before, rest, found := strings.Cut(string(data), begins)
	_, after, closed := strings.Cut(rest, ends)
	if !found || !closed {
		return fmt.Errorf("%s %w %s and %s", path, errMarks, strings.TrimSpace(begins), ends)
	}
	return os.WriteFile(path, []byte(before+begins+text+ends+after), 0o644)
}

// Table returns rows of cells in Markdown, below a caption. The first row is the head.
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
