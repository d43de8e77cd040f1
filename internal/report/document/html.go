package document

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"io"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/report/web"
	"spillway/internal/result"
)

//go:embed *.html
var templates embed.FS

// minContents is the number of headings from which a page has a table of contents.
const minContents = 5

// Markup is a part of the page that a builder's own template has drawn and escaped, such as a diagram or the place of an
// interactive chart.
type Markup template.HTML

func (m Markup) isEmpty() bool  { return m == "" }
func (Markup) template() string { return "markup" }

// Script draws the interactive charts of a page.
type Script struct {
	Code template.JS
	Data template.JS // JSON, in the element with the id "data"
}

// page is the data of page.html.
type page struct {
	*Document

	Style    template.CSS
	Policy   string // Content-Security-Policy: only the page's own script, and no external resources
	Contents []Link // with the ids of headings; it follows the opening, which has the answer
	Parts    []pagePart
}

type pagePart struct {
	*Section

	ID string
}

// HTML writes a document as one self-contained page. Nothing is written if the rendering fails.
func HTML(w io.Writer, d *Document) error {
	t, err := parseTemplates()
	if err != nil {
		return err
	}

	p := page{Document: d, Policy: "default-src 'none'; style-src 'unsafe-inline'"}
	p.Style = template.CSS(web.Report().Style) //nolint:gosec // our own
	if d.Script != nil {
		hash := sha256.Sum256([]byte(d.Script.Code))
		p.Policy += "; script-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'"
	}

	for i, s := range pageSections(d) {
		part := pagePart{s, fmt.Sprint("section-", i)}
		p.Parts = append(p.Parts, part)
		if s.Title != "" && !s.IsAppendix {
			p.Contents = append(p.Contents, Link{s.Title, part.ID})
		}
	}
	if len(p.Contents) < minContents {
		p.Contents = nil
	}

	var out bytes.Buffer
	if err := t.ExecuteTemplate(&out, "page.html", p); err != nil {
		return err
	}
	_, err = w.Write(out.Bytes())
	return err
}

// pageSections returns the sections with blocks, and the next steps. Those follow the opening, unless all is well.
func pageSections(d *Document) []*Section {
	next := &Section{Title: "Next"}
	for _, step := range d.steps() {
		next.Add(Note{Texts: []string{step.Why}, Code: []string{step.Command}})
	}

	isAfterNext := func(s *Section) bool { return s.IsAppendix || (d.Tone != Good && s.Title != "" && !s.hasEssentials()) }
	at := slices.IndexFunc(d.Sections, isAfterNext)
	if at < 0 {
		at = len(d.Sections)
	}

	sections := slices.Insert(slices.Clone(d.Sections), at, next)
	return slices.DeleteFunc(sections, func(s *Section) bool { return len(s.Blocks) == 0 })
}

func (s *Section) hasEssentials() bool { return len(s.textBlocks(Essential, Essential)) > 0 }

func parseTemplates() (*template.Template, error) {
	t := template.New("")
	return t.Funcs(template.FuncMap{
		"draw":           func(blocks []Block) (template.HTML, error) { return draw(t, blocks) },
		"trusted":        func(m Markup) template.HTML { return template.HTML(m) }, //nolint:gosec // its builder's template has escaped it
		"texts":          Note.texts,
		"code":           Note.code,
		"cellClass":      cellClass,
		"capitalised":    result.Capitalised,
		"sentence":       asSentence,
		"pathParts":      pathParts,
		"proseParts":     proseParts,
		"layOutPlot":     Plot.layOut,
		"layOutTimeline": Timeline.layOut,
		"layOutChanges":  Changes.layOut,
	}).ParseFS(templates, "*.html")
}

// draw passes adjacent blocks of one kind to their template together, so that tiles and plots can share a row.
func draw(t *template.Template, blocks []Block) (template.HTML, error) {
	var out strings.Builder
	for len(blocks) > 0 {
		name := blocks[0].template()
		n := slices.IndexFunc(blocks, func(b Block) bool { return b.template() != name })
		if n < 0 {
			n = len(blocks)
		}

		if err := t.ExecuteTemplate(&out, name, blocks[:n]); err != nil {
			return "", err
		}
		blocks = blocks[n:]
	}
	return template.HTML(out.String()), nil //nolint:gosec // the templates have escaped it
}

func cellClass(c Cell) string {
	if c.IsProse {
		return result.Joined(" ", "prose", string(c.Tone))
	}
	return string(c.Tone)
}

// asSentence gives a clause its capital letter and its full stop.
func asSentence(text string) string {
	if strings.HasSuffix(text, ".") || strings.HasSuffix(text, ":") {
		return result.Capitalised(text)
	}
	return result.Capitalised(text) + "."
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
