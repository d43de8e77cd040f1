package cli

import (
	"bytes"
	"cmp"
	"errors"
	"path/filepath"

	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/indexdoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/interrupt"
)

// errNoIndex is returned for a path that is not a directory of results.
var errNoIndex = errors.New("not a directory of results")

// The maximum numbers of results in the text, and on the page.
const (
	maxListed       = 10
	maxListedOnPage = 10_000
)

// reportIndex lists the runs and answers in a directory.
func reportIndex(a *app, dir string, f *reportFlags) error {
	if fspath.Exists(filepath.Join(dir, result.FileResult)) || fspath.Exists(filepath.Join(dir, result.FileReport)) { // the output of one command
		return errNoIndex
	}
	entries, err := interrupt.Call(a.interrupted, func() ([]report.Entry, error) { return report.ReadIndex(dir), nil })
	switch {
	case errors.Is(err, interrupt.ErrAborted):
		return err
	case len(entries) == 0: // reading it as a run explains why
		return errNoIndex
	}
	var out bytes.Buffer
	switch f.format {
	case "text":
		page := indexdoc.Build(entries, dir, filepath.Dir(cmp.Or(f.out, filepath.Join(dir, report.FileIndex))), maxListedOnPage)
		return a.printWithPage(indexdoc.Build(entries, dir, dir, maxListed), page, dir, report.FileIndex, f.out)
	case "json":
		err = printJSON(&out, entries)
	case "html":
		err = document.HTML(&out, indexdoc.Build(entries, dir, filepath.Dir(f.out), maxListedOnPage))
	default:
		err = exit.InvalidUsagef("--format %s is for single runs, and %s is a directory of results; use text, html or json, or name a run, such as %s",
			f.format, profile.Printable(dir), profile.Printable(cmp.Or(report.FirstRunBelow(dir), entries[0].Dir)))
	}
	if err != nil {
		return err
	}
	return writeReport(a.stdout, out.Bytes(), f.out)
}

// printWithPage prints a document, and writes a page to out, or else to the file name in dir.
func (a *app) printWithPage(text, page *document.Document, dir, name, out string) error {
	render := bindRenderer(document.HTML, page)
	var err error
	if out != "" {
		err = writeFile(out, render)
	} else if err = checkOwned(a.ownedDir(dir), report.PageMarker, name); err == nil {
		err = writeOwned(a.ownedDir(dir), name, render)
	}

	path := cmp.Or(out, filepath.Join(dir, name))
	if err != nil {
		path = ""
	}
	return errors.Join(err, printDocument(a.stdout, text, true, path))
}
