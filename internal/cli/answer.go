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
	"spillway/internal/input/secret"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/interrupt"
	"spillway/internal/sys/wholefile"
)

// saveAnswer saves an answer, which is the result of a command with several runs, such as search or
// gate. It writes answer.json with its secrets masked, and renders report.html from that file. It
// returns the path of report.html, or "" if none was written.
func saveAnswer(ctx context.Context, dir string, answer any) (page string, err error) {
	path := filepath.Join(dir, report.FileAnswer)
	if _, err := report.ReadAnswer(dir); errors.Is(err, report.ErrNotAnswer) && !isEmptyFile(path) {
		return "", foreignFileError(path)
	}
	if err := writeAnswerFile(ctx, dir, answer); err != nil {
		return "", err
	}
	saved, err := report.ReadAnswer(dir)
	if err != nil {
		return "", err
	}
	page = filepath.Join(dir, result.FileReport)
	err = savePage(saved, page, false)
	switch {
	case errors.Is(err, report.ErrNoPage):
		return "", nil
	case err != nil:
		return "", err
	}
	return page, nil
}

// saveDrills saves the answer of drill. Scripts may share its directory with other commands, so it keeps an
// answer.json that is not drill's, and only warns.
func (a *app) saveDrills(ctx context.Context, dir string, answer *drill.Answer) error {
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
	var text bytes.Buffer
	if err := printJSON(secret.From(ctx).Documents(&text), answer); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return exit.Environment(err)
	}
	if err := wholefile.Write(filepath.Join(dir, report.FileAnswer), text.Bytes()); err != nil {
		return exit.Environment(err)
	}
	return nil
}

// savePage writes an answer as an HTML page. Unless overwrite is set, it replaces an existing file
// only if that is empty or is also the page of an answer.
func savePage(answer *report.Answer, path string, overwrite bool) error {
	var html bytes.Buffer
	if _, err := answer.HTML(&html, filepath.Dir(path)); err != nil {
		return err
	}
	if !overwrite && !report.IsReplaceable(path) {
		return foreignFileError(path)
	}
	return writeFile(path, func(w io.Writer) error {
		_, err := html.WriteTo(w)
		return err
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
func (a *app) reportAnswer(dir string, f *reportFlags) error {
	answer, err := interrupt.Call(a.interrupted, func() (*report.Answer, error) { return report.ReadAnswer(dir) })
	if err == nil {
		err = a.writeAnswer(answer, dir, f)
	}
	_, hasCode := errors.AsType[*exit.Error](err)
	switch page := filepath.Join(dir, result.FileReport); {
	case err == nil || hasCode:
		return err
	case errors.Is(err, report.ErrNoPage) && fspath.Exists(page):
		return exit.Usage(fmt.Errorf("the report of this %s cannot be rendered again; open %s", profile.Printable(answer.Command), profile.Printable(page)))
	case errors.Is(err, report.ErrNoPage) || errors.Is(err, report.ErrNotAnswer):
		return exit.Usage(fmt.Errorf("%w; %s", err, repeatAdvice(dir)))
	default:
		return exit.Environment(err)
	}
}

func (a *app) writeAnswer(answer *report.Answer, dir string, f *reportFlags) error {
	switch {
	case f.format == "json":
		return a.writeReport(answer.JSON, f.out)
	case f.format == "html" && f.out == "":
		_, err := answer.HTML(a.stdout, ".")
		return err
	case f.format == "markdown":
		return a.writeMarkdown(answer, dir, f)
	case f.format != "html" && f.format != "text":
		return unsupportedFormatError(f.format, dir, answer)
	}

	page := cmp.Or(f.out, filepath.Join(dir, result.FileReport))
	err := savePage(answer, page, f.out != "")
	if errors.Is(err, report.ErrNoPage) && f.out == "" && f.format == "text" { // a sweep has a text, and keeps the page that it wrote
		err = nil
	}
	if err != nil || f.format != "text" {
		return err
	}
	text, err := savedText(answer)
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(dir, report.FileAnswer), err)
	}
	if fspath.Exists(page) {
		text.page = page
	}
	return a.printAnswer(text, true)
}

func (a *app) writeMarkdown(answer *report.Answer, dir string, f *reportFlags) error {
	var text bytes.Buffer
	err := answer.Markdown(&text)
	if errors.Is(err, report.ErrNoMarkdown) {
		return unsupportedFormatError(f.format, dir, answer)
	}
	if err != nil {
		return err
	}
	return a.writeReport(text.Bytes(), f.out)
}

func unsupportedFormatError(format, dir string, answer *report.Answer) error {
	return exit.InvalidUsagef("%s holds the result of a %s, which has no --format %s; use html or json, or name one of its runs",
		profile.Printable(dir), profile.Printable(answer.Command), format)
}

func repeatAdvice(dir string) string {
	return "repeat the command with -o " + profile.ShellWord(dir) + ", which reuses the finished runs and writes the report"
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
		return fmt.Errorf("%s holds runs but no %s. Name one run, such as %s. If it is from an interrupted search, compare or gate, or from an earlier release, %s",
			name, report.FileAnswer, profile.Printable(run), repeatAdvice(path))
	}
}
