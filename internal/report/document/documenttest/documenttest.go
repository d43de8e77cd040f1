// Package documenttest checks documents for tests. It knows no builder, so the tests of each can use it.
package documenttest

import (
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	goldmarkhtml "github.com/yuin/goldmark/renderer/html"

	"spillway/internal/report/document"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

var (
	tag  = regexp.MustCompile(`<[^>]*>`)
	word = regexp.MustCompile(`\d+(?:[.,]\d+)*|[\pL%]+|[+-]\d+(?:[.,]\d+)*`)

	// ofRenderer matches what a screen adds to its document.
	ofRenderer = regexp.MustCompile(`… and \d+ more rows|Omitted: .*|(?s:\nDetails .*)`)
	// separator ends a cell, a line or a clause, each of which a format may place elsewhere.
	separator = regexp.MustCompile(`  |\n|[;,] `)
)

// Checked returns a document, and fails the test unless Markdown and the page have each figure of its screen, with the
// words around it.
func Checked(t *testing.T, d *document.Document) *document.Document {
	t.Helper()
	screen := document.Terminal{}.Screen(d)
	phrases := separator.Split(ofRenderer.ReplaceAllString(screen, ""), -1)
	phrases = slices.DeleteFunc(phrases, func(phrase string) bool {
		hasEscape := strings.Contains(phrase, `\`) // only text escapes control characters
		return hasEscape || !strings.ContainsAny(phrase, "0123456789")
	})

	for format, markup := range map[string]string{"Markdown": Comment(t, d), "the page": Page(t, d)} {
		text := wordsOf(Text(markup))
		for _, phrase := range phrases {
			if !strings.Contains(text, wordsOf(phrase)) {
				t.Errorf("%s lacks %q of the screen\n%s", format, phrase, screen)
			}
		}
	}
	return d
}

func wordsOf(text string) string {
	return " " + strings.Join(word.FindAllString(strings.ToLower(text), -1), " ") + " "
}

// Golden checks a document, and compares its screen and its full text with a file in testdata.
func Golden(t *testing.T, name string, d *document.Document) {
	t.Helper()
	golden.Equal(t, name, document.Terminal{}.Screen(Checked(t, d))+"\n-- full --\n"+document.Terminal{}.Full(d))
}

// FitsScreen reports whether a document fits a screen of 80 columns without the notes that have one of the labels. The
// screen then grows at most by those notes.
func FitsScreen(d *document.Document, labels ...string) bool {
	rest := *d
	rest.Sections = nil
	for _, s := range d.Sections {
		section := *s
		section.Blocks = slices.DeleteFunc(slices.Clone(s.Blocks), func(block document.Block) bool {
			note, isNote := block.(document.Note)
			return isNote && slices.Contains(labels, note.Label)
		})
		rest.Sections = append(rest.Sections, &section)
	}
	return strings.Count(document.Terminal{Columns: 80}.Screen(&rest), "\n") <= document.ScreenLines
}

// Page returns the body of a document's page.
func Page(t *testing.T, d *document.Document) string {
	t.Helper()
	_, body, _ := strings.Cut(golden.Rendered(t, document.HTML, d), "</head>\n")
	return body
}

// Comment returns the HTML of a document's Markdown, with raw HTML let through, as GitHub does.
func Comment(t *testing.T, d *document.Document) string {
	t.Helper()
	var page strings.Builder
	github := goldmark.New(goldmark.WithExtensions(extension.GFM), goldmark.WithRendererOptions(goldmarkhtml.WithUnsafe()))
	must.Do(t, github.Convert([]byte(document.Markdown(d)), &page))
	return page.String()
}

// Text returns what a reader sees of HTML.
func Text(markup string) string {
	return html.UnescapeString(tag.ReplaceAllString(strings.ReplaceAll(markup, "<wbr>", ""), " "))
}
