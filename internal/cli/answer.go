package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/secret"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/interrupt"
	"spillway/internal/sys/owned"
	"spillway/internal/sys/wholefile"
)

// saveAnswer saves an answer, which is the result of a command with several runs, such as search or
// gate. It writes answer.json with its secrets masked, and renders report.html from that file. It
// returns the path of report.html, or "" if none was written.
func saveAnswer(ctx context.Context, dir string, answer any) (page string, err error) {
	if err := checkAnswerFile(owned.In(ctx, dir)); err != nil {
		return "", err
	}
	if err := writeAnswerFile(ctx, dir, answer); err != nil {
		return "", err
	}
	saved, err := report.ReadAnswer(dir)
	if err != nil {
		return "", err
	}
	if err := savePage(saved, owned.In(ctx, dir)); err != nil {
		return "", err
	}
	return filepath.Join(dir, result.FileReport), nil
}

// checkAnswerFiles returns, before any run, the error that saveAnswer would.
func (a *app) checkAnswerFiles(dir string) error {
	if err := run.CheckDir(dir); err != nil {
		return exit.Environment(err)
	}
	return cmp.Or(checkAnswerFile(a.ownedDir(dir)), checkOwned(a.ownedDir(dir), report.PageMarker, result.FileReport))
}

func checkAnswerFile(dir owned.Dir) error {
	path := filepath.Join(dir.Path, report.FileAnswer)
	if _, err := report.ReadAnswer(dir.Path); errors.Is(err, report.ErrNotAnswer) && !isEmptyFile(path) {
		return foreignFileError(path)
	}
	return checkOwned(dir, owned.NoMarker, report.FileAnswer)
}

// saveDrills saves the answer of drill. Scripts may share its directory with other commands, so it keeps an
// answer.json that is not drill's, and only warns.
func saveDrills(ctx context.Context, a *app, dir string, answer *drill.Answer) error {
	path := filepath.Join(dir, report.FileAnswer)
	if fspath.Exists(path) && !isEmptyFile(path) && !hasDrillAnswer(dir) {
		a.warn("%v", foreignFileError(path))
		return nil
	}
	return writeAnswerFile(ctx, dir, answer)
}

func hasDrillAnswer(dir string) bool {
	answer, err := report.ReadAnswer(dir)
	return err == nil && answer.Command == drill.Command
}

// writeAnswerFile writes answer.json with its secrets masked.
func writeAnswerFile(ctx context.Context, dir string, answer any) error {
	return writeOwned(owned.In(ctx, dir), report.FileAnswer, func(w io.Writer) error {
		return printJSON(secret.From(ctx).Documents(w), answer)
	})
}

// savePage writes the page of an answer into its directory. It replaces only the page of an answer.
func savePage(answer *report.Answer, dir owned.Dir) error {
	return writeOwned(dir, result.FileReport, func(w io.Writer) error {
		if err := answer.HTML(w, dir.Path); err != nil {
			return err
		}
		if isOfRun := fspath.Exists(filepath.Join(dir.Path, result.FileResult)); isOfRun {
			return foreignFileError(filepath.Join(dir.Path, result.FileReport))
		}
		return checkOwned(dir, report.PageMarker, result.FileReport)
	})
}

// isEmptyFile reports whether path is an empty file. A killed command may leave one, and it is
// safe to replace.
func isEmptyFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() == 0
}

func foreignFileError(path string) error {
	return exit.Environment(fmt.Errorf("%s is not from an earlier run of this command and was not replaced; remove it, or use -o to write elsewhere",
		profile.Printable(path)))
}

// answerDir returns the directory that path refers to, and whether it holds a saved answer and not
// a single run.
func answerDir(path string) (dir string, ok bool) {
	if filepath.Base(path) == report.FileAnswer {
		path = filepath.Dir(path)
	} else if fspath.Exists(filepath.Join(path, result.FileResult)) {
		return "", false
	}
	return path, fspath.Exists(filepath.Join(path, report.FileAnswer))
}

// reportAnswer renders the saved answer of search, sweep, plan, compare or gate.
func reportAnswer(a *app, dir string, f *reportFlags) error {
	answer, err := interrupt.Call(a.interrupted, func() (*report.Answer, error) { return report.ReadAnswer(dir) })
	if err == nil {
		err = writeAnswer(a, answer, dir, f)
	}
	_, hasCode := errors.AsType[*exit.Error](err)
	switch {
	case err == nil || hasCode:
		return err
	case errors.Is(err, report.ErrNotAnswer):
		return exit.Usage(fmt.Errorf("%w; %s", err, repeatAdvice(dir)))
	default:
		return exit.Environment(err)
	}
}

func writeAnswer(a *app, answer *report.Answer, dir string, f *reportFlags) error {
	switch {
	case f.format == "json":
		return writeReport(a.stdout, answer.Stored, f.out)
	case f.format == "html" && f.out == "":
		return answer.HTML(a.stdout, ".")
	case f.format == "markdown":
		return printMarkdown(a, answer, f.out)
	case f.format != "html" && f.format != "text":
		return unsupportedFormatError(f.format, dir, answer)
	}

	if err := writePage(a, answer, dir, f.out); err != nil || f.format != "text" {
		return err
	}
	d, err := answer.Document(dir)
	if err != nil {
		return err
	}
	return printDocument(a.stdout, d, true, cmp.Or(f.out, filepath.Join(dir, result.FileReport)))
}

func printMarkdown(a *app, answer *report.Answer, out string) error {
	var text bytes.Buffer
	if err := answer.Markdown(&text); err != nil {
		return err
	}
	return writeReport(a.stdout, text.Bytes(), out)
}

func unsupportedFormatError(format, dir string, answer *report.Answer) error {
	return exit.InvalidUsagef("%s holds the result of a %s, which has no --format %s; use html, markdown or json, or name one of its runs",
		profile.Printable(dir), profile.Printable(answer.Command), format)
}

func repeatAdvice(dir string) string {
	return "repeat the command with -o " + profile.ShellWord(dir) + ", which continues it, or with a new directory"
}

// notARunError explains what a directory without a result.json holds, and what to do instead.
func notARunError(path string) error {
	name := profile.Printable(path)
	page := filepath.Join(path, result.FileReport)
	run := report.FirstRunBelow(path)
	_, isAnswer := answerDir(path)
	switch {
	case isAnswer || hasDrillRuns(path):
		return fmt.Errorf("%s holds the result of several runs; pass it as the only argument", name)
	case run == "":
		return fmt.Errorf("%s is not a run directory: it has no %s; specify the directory that a run wrote, by default results/<run-id>",
			name, result.FileResult)
	case fspath.Exists(page):
		return fmt.Errorf("%s holds several runs; open %s, or name one run, such as %s", name, profile.Printable(page), profile.Printable(run))
	default:
		return fmt.Errorf("%s holds runs but no %s. Name one run, such as %s. If it is from an interrupted search, compare or gate, %s",
			name, report.FileAnswer, profile.Printable(run), repeatAdvice(path))
	}
}

// writePage writes the page of an answer to out, or else into its directory.
func writePage(a *app, answer *report.Answer, dir, out string) error {
	if out == "" {
		return savePage(answer, a.ownedDir(dir))
	}

	var html bytes.Buffer
	if err := answer.HTML(&html, filepath.Dir(out)); err != nil {
		return err
	}
	return writeFile(out, wholefile.Bytes(html.Bytes()))
}
