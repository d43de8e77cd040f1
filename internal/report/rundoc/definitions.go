package rundoc

import (
	"bytes"
	"fmt"
	"html/template"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	extast "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/text"

	"spillway/docs"
)

// otherPageLink matches a link to another documentation page. It would be broken in a report, so only
// its text is kept.
var otherPageLink = regexp.MustCompile(`\[([^\[\]]+)\]\([^()#]+\.md(?:#[^()]*)?\)`)

// endOfDefinitions is the heading of the page's last section, which defines no figure and has a picture.
const endOfDefinitions = "\n## Reports\n"

// definitionsHTML returns the definitions of docs/reference/measurement.md as HTML. Headings and table
// rows get ids from definitionID, so that the report can link to them. A row's id comes from its first
// cell. If several would have the same id, only the first gets it.
func definitionsHTML() (template.HTML, error) {
	markdown := goldmark.New(goldmark.WithExtensions(extension.Table))
	definitions, _, _ := bytes.Cut(docs.Measurement, []byte(endOfDefinitions))
	source := otherPageLink.ReplaceAll(bytes.ReplaceAll(definitions, []byte("](#"), []byte("](#def-")), []byte("$1"))
	page := markdown.Parser().Parse(text.NewReader(source), parser.WithContext(parser.NewContext()))
	taken := map[string]bool{}
	setID := func(n ast.Node, label string) {
		if id := definitionID(label); !taken[id] {
			taken[id] = true
			n.SetAttributeString("id", []byte(id))
		}
	}
	err := ast.Walk(page, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Heading:
			setID(n, plainText(n, source))
			n.Level++ // the report has its own h1
		case *extast.TableRow:
			setID(n, plainText(n.FirstChild(), source))
		}
		return ast.WalkContinue, nil
	})
	if err != nil {
		return "", err
	}
	var out bytes.Buffer
	if err := markdown.Renderer().Render(&out, source, page); err != nil {
		return "", fmt.Errorf("definitions: %w", err)
	}
	return template.HTML(out.String()), nil //nolint:gosec // a page of this repository, rendered without raw HTML
}

func plainText(n ast.Node, source []byte) string {
	var b strings.Builder
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		if t, ok := c.(*ast.Text); ok {
			b.Write(t.Segment.Value(source))
		} else {
			b.WriteString(plainText(c, source))
		}
	}
	return b.String()
}

var notInIDs = regexp.MustCompile(`[^a-z0-9_]+`)

// definitionID returns the HTML id for a heading of docs/reference/measurement.md, or the first
// cell of a row.
func definitionID(label string) string {
	return "def-" + strings.Trim(notInIDs.ReplaceAllString(strings.ToLower(label), "-"), "-")
}
