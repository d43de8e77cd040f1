package report

import (
	"bytes"
	"embed"
	"html/template"
	"io"
	"regexp"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/report/web"
)

//go:embed *.html
var pages embed.FS

// renderPage executes the template of a page, which may use those of parts.html and the functions
// in extra. It writes to w only if that succeeds. A long page gets a table of contents.
func renderPage(w io.Writer, name string, data any, extra template.FuncMap) error {
	funcs := template.FuncMap{
		"pathParts":  pathParts,
		"proseParts": proseParts,
		"style":      func() template.CSS { return template.CSS(web.Report().Style) }, //nolint:gosec // our own
	}
	t, err := template.New(name).Funcs(funcs).Funcs(extra).ParseFS(pages, name, "parts.html")
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if err := t.Execute(&out, data); err != nil {
		return err
	}
	_, err = w.Write(withContents(out.Bytes()))
	return err
}

// pathPart matches text up to and including the next dot or underscore that follows a letter. It
// splits a name such as latency_seconds.sojourn, but not a number.
var pathPart = regexp.MustCompile(`(?s).*?(?:[a-z][._]|$)`)

// pathParts splits a text where a narrow column may wrap it.
func pathParts(text string) []string { return pathPart.FindAllString(text, -1) }

// quotedCommand matches a command of spillway that a message quotes in backticks.
var quotedCommand = regexp.MustCompile("`(spillway [^`]+)`")

// prosePart is a text, and the command that follows it, if any.
type prosePart struct{ Text, Command string }

// proseParts splits a message at the commands that it quotes, which a page sets as code. Other
// backticks may be a user's, and stay.
func proseParts(text string) (parts []prosePart) {
	done := 0
	for _, at := range quotedCommand.FindAllStringSubmatchIndex(text, -1) {
		parts = append(parts, prosePart{text[done:at[0]], text[at[2]:at[3]]})
		done = at[1]
	}
	return append(parts, prosePart{Text: text[done:]})
}

// notMeasuredSentence names what a table leaves out, or returns "" without names.
func notMeasuredSentence(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "Not measured: " + strings.Join(names, "; ") + "."
}

// noValue stands in a table for a value that one run lacks.
const noValue = format.NoValue
