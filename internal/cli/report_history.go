package cli

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"spillway/internal/analysis/history"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/historydoc"
	"spillway/internal/result/exit"
	"spillway/internal/sys/interrupt"
)

// isHistory reports whether an argument of report is a file that is no result or answer.
func isHistory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && !strings.EqualFold(filepath.Ext(path), ".json")
}

// reportHistory renders the file of gate --csv. With text, it also writes the page to --out, or else beside that file.
func reportHistory(a *app, path string, f *reportFlags) error {
	entries, err := interrupt.Call(a.interrupted, func() ([]history.Entry, error) { return history.Read(path) })
	switch {
	case errors.Is(err, interrupt.ErrAborted):
		return err
	case err != nil:
		return exit.Usage(err)
	case len(entries) == 0:
		return exit.InvalidUsagef("%s has no row of a gate; gate --csv adds one", profile.Printable(path))
	}

	d := historydoc.Build(filepath.Base(path), entries)
	switch f.format {
	case "text":
		return a.printWithPage(d, d, filepath.Dir(path), strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))+".html", f.out)
	case "markdown":
		return writeReport(a.stdout, []byte(document.Markdown(d)), f.out)
	case "html":
		var page bytes.Buffer
		if err := document.HTML(&page, d); err != nil {
			return err
		}
		return writeReport(a.stdout, page.Bytes(), f.out)
	default:
		return exit.InvalidUsagef("the history of a gate has no --format %s; use text, html or markdown", f.format)
	}
}
