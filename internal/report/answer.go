package report

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/input/textfile"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/upgrade"
)

// FileAnswer is the file in which a command that makes or compares several runs saves its answer,
// which is its --json output.
const FileAnswer = "answer.json"

// maxAnswerBytes limits the size of answer.json. The largest, a sweep's, is a few hundred kB.
const maxAnswerBytes = 16 << 20

var (
	// ErrNotAnswer is returned for a file that is not an answer in a format that this build knows.
	ErrNotAnswer = errors.New("not an answer that this build reads")
	// ErrNoPage is returned for an answer that cannot be rendered from its JSON, such as a sweep's.
	ErrNoPage = errors.New("has no page")
)

// Answer is the saved --json output of search, plan, compare, gate or drill.
type Answer struct {
	Command string
	Stored  []byte // the file as it is
	JSON    []byte // the same in today's form
	Reused  series.Reused
	goal    string // for a search, what it looked for: rate or outage
	dir     string
}

// ReadAnswer reads the answer.json in dir. It returns file system errors, or wraps ErrNotAnswer.
func ReadAnswer(dir string) (*Answer, error) {
	path := filepath.Join(dir, FileAnswer)
	data, err := textfile.ReadFile(path, maxAnswerBytes)
	switch {
	case errors.Is(err, textfile.ErrTooLarge):
		return nil, fmt.Errorf("%s: %w: %w", path, ErrNotAnswer, err)
	case err != nil:
		return nil, err
	}
	return parseAnswer(data, dir)
}

func parseAnswer(data []byte, dir string) (*Answer, error) {
	path := filepath.Join(dir, FileAnswer)
	var head struct {
		Command string        `json:"command"`
		For     string        `json:"for"`
		Reused  series.Reused `json:"reused"`
	}
	switch err := textfile.JSON(data, &head); {
	case err != nil:
		return nil, fmt.Errorf("%s: %w: %w", path, ErrNotAnswer, err)
	case head.Command == "":
		return nil, fmt.Errorf(`%s: %w: it has no key "command"`, path, ErrNotAnswer)
	}
	return &Answer{Command: head.Command, Stored: data, JSON: upgrade.Answer(data), Reused: head.Reused, goal: head.For, dir: dir}, nil
}

// HTML renders the answer as a self-contained page without scripts, and returns its headline. Links
// to runs are relative to pageDir, where the page will be saved. Errors wrap ErrNotAnswer or
// ErrNoPage, or come from w.
func (a *Answer) HTML(w io.Writer, pageDir string) (headline string, err error) {
	if d, err := a.Document(pageDir); err == nil {
		return d.Verdict + "  " + d.Headline, document.HTML(w, d)
	} else if !errors.Is(err, ErrNoDocument) {
		return "", err
	}
	p, err := a.buildPage(linker{a.dir, pageDir})
	if err != nil {
		return "", fmt.Errorf("%s: %w", filepath.Join(a.dir, FileAnswer), err)
	}
	p.useNames()
	p.Command = a.Command
	p.Lead.add("Reused", a.Reused.Text())
	return p.Verdict + "  " + p.Headline, renderPage(w, "answer.html", p, nil)
}

func (a *Answer) buildPage(links linker) (*answerPage, error) {
	switch a.Command {
	case search.Command:
		if a.goal == search.ForOutages {
			return decodePage(a.JSON, links, outagePage)
		}
		return decodePage(a.JSON, links, ratePage)
	default:
		return nil, fmt.Errorf("the answer of %q %w", a.Command, ErrNoPage)
	}
}

// decodePage decodes an answer of type T and builds its page.
func decodePage[T any](data []byte, links linker, page func(*T, linker) *answerPage) (*answerPage, error) {
	answer := new(T)
	if err := textfile.JSON(data, answer); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotAnswer, err)
	}
	p := page(answer, links)
	p.Class = cmp.Or(p.Class, verdictClass(p.Verdict))
	return p, nil
}

// answerPage is the data of answer.html. Its strings are raw; html/template escapes them.
type answerPage struct {
	opening

	Details   []string
	Sections  []section
	Next      []series.Next
	NextFirst bool // Next is a remedy, so it precedes the sections
}

// section is a heading followed by its non-empty parts, in field order.
type section struct {
	Title  string
	Text   []string
	Plots  []plotView
	Table  *grid
	Hint   string // what the table leaves out
	Code   string
	List   []string
	IsMain bool // Markdown has its table and its list
}

// addSections appends the sections, leaving out those that have nothing but Title and Text.
func (p *answerPage) addSections(sections ...section) {
	for _, s := range sections {
		if s.Table != nil && len(s.Table.Rows) == 0 {
			s.Table = nil
		}
		hasFigures := len(s.Plots) > 0 || s.Table != nil
		hasDetails := s.Hint != "" || s.Code != "" || len(s.List) > 0
		if hasFigures || hasDetails {
			p.Sections = append(p.Sections, s)
		}
	}
}

// useNames replaces the paths of result.json, which the texts of answer.json have, by their names.
func (p *answerPage) useNames() {
	p.Headline = inWords(p.Headline)
	for i := range p.Lead {
		p.Lead[i].Text = inWords(p.Lead[i].Text)
	}
	for i, text := range p.Details {
		p.Details[i] = inWords(text)
	}
	for i := range p.Sections {
		s := &p.Sections[i]
		s.List = format.AllNames(s.List) // a note may advise a threshold, which must stay as it is typed
		if s.Table == nil {
			continue
		}
		for _, row := range s.Table.Rows {
			for k := range row {
				if row[k].Class == "prose" {
					row[k].Text = inWords(row[k].Text)
				}
			}
		}
	}
}

func inWords(text string) string { return thresholdsInWords(format.Names(text)) }

// linker builds links from a page to the reports of runs.
type linker struct {
	answerDir string // run directories are relative to it
	pageDir   string
}

// runPath returns the path of a run directory that the answer names.
func (l linker) runPath(runDir string) string {
	if filepath.IsAbs(runDir) {
		return runDir
	}
	return filepath.Join(l.answerDir, runDir)
}

// reportURL returns the relative URL of a run's report, or "" if there is no such file.
func (l linker) reportURL(runDir string) string {
	if runDir == "" {
		return ""
	}
	return relativeURL(filepath.Join(l.runPath(runDir), result.FileReport), l.pageDir)
}

// relativeURL returns the link to a file from a page in pageDir, or "" if there is no such file.
func relativeURL(file, pageDir string) string {
	target, targetErr := filepath.Abs(file)
	base, baseErr := filepath.Abs(pageDir)
	path, relErr := filepath.Rel(base, target)
	_, statErr := os.Stat(target)
	if errors.Join(targetErr, baseErr, relErr, statErr) != nil {
		return ""
	}
	return "./" + (&url.URL{Path: filepath.ToSlash(path)}).EscapedPath() // "./" prevents a colon from being read as a scheme
}

// runLinksCell returns a cell that names the directories of runs, with links to the reports that exist.
func (l linker) runLinksCell(dirs ...string) cell {
	var c cell
	for _, dir := range dirs {
		if dir != "" {
			c.Links = append(c.Links, link{dir, l.reportURL(dir)})
		}
	}
	return c
}

// PageMarker is near the start of every page.
const PageMarker = `<meta name="generator" content="spillway">`

// IsReplaceable reports whether an answer page may be written to path: the file is missing, empty,
// or an answer page.
func IsReplaceable(path string) bool {
	page, err := textfile.ReadFile(path, maxAnswerBytes)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return len(page) == 0 || bytes.Contains(page, []byte(`<body class="answer">`))
}

// grid is a table; parts.html has its template.
type grid struct {
	Head []string
	Rows [][]cell // the first cell names its row
}

type cell struct {
	Text  string
	Code  string // shown below the text, such as the expression of a threshold
	Class string // good, bad, warn, or prose for a text that may wrap
	Links []link // links shown after the text
}

type link struct{ Text, Href string }

func textCells(texts ...string) []cell {
	out := make([]cell, len(texts))
	for i, text := range texts {
		out[i].Text = text
	}
	return out
}

// withoutColumnsOf removes the columns in which every cell has the text, and returns g.
func (g *grid) withoutColumnsOf(text string) *grid {
	for i := len(g.Head) - 1; i > 0; i-- {
		if slices.ContainsFunc(g.Rows, func(row []cell) bool { return row[i].Text != text }) {
			continue
		}
		g.Head = slices.Delete(g.Head, i, i+1)
		for r := range g.Rows {
			g.Rows[r] = slices.Delete(g.Rows[r], i, i+1)
		}
	}
	return g
}
