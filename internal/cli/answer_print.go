package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/console"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/secret"
)

// acceptNoise is the reason for repeating a command with compare.SetBusyMachine.
const acceptNoise = "Accept noisy timings"

// answerOutput says where and how a command gives its answer.
type answerOutput struct {
	dir     string // for answer.json and report.html; "" to save neither
	json    bool
	verbose bool
	save    string // the command that writes the recommendation into the profile; may be ""

	private document.Note // leads the text, but is in no file, since it may hold private data
}

// giveAnswer saves an answer, and prints it.
func giveAnswer(ctx context.Context, stdout io.Writer, value any, out answerOutput) error {
	var page string
	var saveErr error
	if out.dir != "" {
		page, saveErr = saveAnswer(ctx, out.dir, value)
	}
	if out.json {
		return errors.Join(printJSON(stdout, value), saveErr)
	}

	d, err := documentOf(value, out.dir)
	if err != nil {
		return errors.Join(err, saveErr)
	}
	d.Save = out.save
	d.Sections = slices.Insert(d.Sections, 0, &document.Section{})
	d.Sections[0].Add(out.private)
	return errors.Join(printDocument(stdout, d, out.verbose, page), saveErr)
}

// bindRenderer returns a function that calls render with value.
func bindRenderer[T any](render func(io.Writer, T) error, value T) func(io.Writer) error {
	return func(w io.Writer) error { return render(w, value) }
}

// markdownOf returns a function that writes an answer as Markdown, with its secrets masked.
func markdownOf(ctx context.Context, value any, dir string) func(io.Writer) error {
	return func(w io.Writer) error {
		d, err := documentOf(value, dir)
		if err == nil {
			_, err = io.WriteString(w, secret.From(ctx).Redact(document.Markdown(d)))
		}
		return err
	}
}

func documentOf(value any, dir string) (*document.Document, error) {
	answer, err := report.AnswerOf(value, dir)
	if err != nil {
		return nil, err
	}
	return answer.Document(dir)
}

// printDocument prints an answer on one screen, or in full. page is the path of its report.html, or "".
func printDocument(w io.Writer, d *document.Document, verbose bool, page string, links ...document.Link) error {
	terminal := document.Terminal{Columns: columnsOf(w), Program: programName(os.Args[0]), Page: page, Links: links}
	if masking, ok := w.(*secret.Writer); ok {
		terminal.Redact = masking.Redact
	}

	render := terminal.Screen
	if verbose {
		render = terminal.Full
	}
	_, err := io.WriteString(w, render(d))
	return err
}

// programName returns the start of a suggested command. It is the path by which the user has started spillway, if that is relative.
func programName(invoked string) string {
	if filepath.IsAbs(invoked) || filepath.Base(invoked) != "spillway" {
		return "spillway"
	}
	return profile.ShellWord(invoked)
}

// columnsOf returns the width of the terminal, or 0 if the output is not one.
func columnsOf(w io.Writer) int {
	if !console.IsTerminal(w) {
		return 0
	}
	return console.Width(w)
}
