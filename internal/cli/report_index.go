package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/interrupt"
)

// errNoIndex is returned for a path that is not a directory of results.
var errNoIndex = errors.New("not a directory of results")

// maxListed is the maximum number of results that the text shows. The page has the others.
const maxListed = 10

// reportIndex lists the runs and answers in a directory.
func (a *app) reportIndex(dir string, f *reportFlags) error {
	if fspath.Exists(filepath.Join(dir, result.FileResult)) || fspath.Exists(filepath.Join(dir, result.FileReport)) { // the output of one command
		return errNoIndex
	}
	entries, err := interrupt.Call(a.interrupted, func() ([]report.Entry, error) { return report.ReadIndex(dir) })
	switch {
	case errors.Is(err, interrupt.ErrAborted):
		return err
	case len(entries) == 0: // reading it as a run explains why
		return errNoIndex
	}
	var out bytes.Buffer
	switch f.format {
	case "text":
		return a.listResults(entries, dir, f.out)
	case "json":
		err = printJSON(&out, entries)
	case "html":
		err = report.Index(&out, entries, dir, filepath.Dir(f.out))
	default:
		err = exit.InvalidUsagef("--format %s is for single runs, and %s is a directory of results; use text, html or json, or name a run, such as %s",
			f.format, profile.Printable(dir), profile.Printable(cmp.Or(report.FirstRunBelow(dir), entries[0].Dir)))
	}
	if err != nil {
		return err
	}
	return a.writeReport(out.Bytes(), f.out)
}

// listResults prints the newest entries, and writes the page of all to out, or else into dir.
func (a *app) listResults(entries []report.Entry, dir, out string) error {
	var text strings.Builder
	fmt.Fprintf(&text, "%s: %s\n\n", profile.Printable(filepath.Clean(dir)), result.Plain(report.IndexCount(entries)))
	const indent, pipeColumns, minColumns = "    ", 100, 40
	width := max(cmp.Or(columnsOf(a.stdout), pipeColumns), minColumns)
	for _, e := range entries[:min(len(entries), maxListed)] {
		fmt.Fprintf(&text, "%s UTC  %s\n", e.When(), profile.Printable(e.Dir))
		for _, line := range terminal.Wrap(result.Plain(e.Verdict)+"  "+e.Summary, width-len(indent), 0) {
			fmt.Fprintf(&text, "%s%s\n", indent, line)
		}
		if e.Settings != "" {
			fmt.Fprintf(&text, "%s%s\n", indent, strings.Join(terminal.Wrap(e.Settings, width-len(indent), 0), "\n"+indent))
		}
	}
	if older := len(entries) - maxListed; older > 0 {
		fmt.Fprintf(&text, "… and %s older\n", result.CountText(int64(older)))
	}
	if _, err := io.WriteString(a.stdout, text.String()); err != nil {
		return err
	}

	page := cmp.Or(out, filepath.Join(dir, report.FileIndex))
	render := func(w io.Writer) error { return report.Index(w, entries, dir, filepath.Dir(page)) }
	var err error
	if out != "" {
		err = writeFile(out, render)
	} else if err = checkPage(a.ownedDir(dir), report.FileIndex); err == nil {
		err = writeOwned(a.ownedDir(dir), report.FileIndex, render)
	}
	if err != nil {
		return err
	}
	return terminal.Links(a.stdout, nil, page)
}
