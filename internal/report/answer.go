package report

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"spillway/internal/analysis/series"
	"spillway/internal/input/textfile"
	"spillway/internal/report/document"
	"spillway/internal/upgrade"
)

// FileAnswer is the file in which a command that makes or compares several runs saves its answer,
// which is its --json output.
const FileAnswer = "answer.json"

// maxAnswerBytes limits the size of answer.json. The largest, a sweep's, is a few hundred kB.
const maxAnswerBytes = 16 << 20

// ErrNotAnswer is returned for a file that is not an answer in a format that this build knows.
var ErrNotAnswer = errors.New("not an answer that this build reads")

// Answer is the saved --json output of search, sweep, plan, compare, gate or drill.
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

// HTML renders the answer as a self-contained page without scripts. Links to runs are relative to pageDir, where the page
// will be saved. Errors wrap ErrNotAnswer, or come from w.
func (a *Answer) HTML(w io.Writer, pageDir string) error {
	d, err := a.Document(pageDir)
	if err != nil {
		return err
	}
	return document.HTML(w, d)
}

// Markdown renders the answer as a comment for a pull request. Its errors are those of HTML.
func (a *Answer) Markdown(w io.Writer) error {
	d, err := a.Document(a.dir)
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, document.Markdown(d))
	return err
}

// PageMarker is near the start of every page.
const PageMarker = `<meta name="generator" content="spillway">`
