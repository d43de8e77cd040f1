package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/analysis/sweep"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/terminal"
	"spillway/internal/secret"
)

// acceptNoise is the reason for repeating a command with compare.SetBusyMachine.
const acceptNoise = "Accept noisy timings"

// answerText is the answer of a command with several runs, in its forms for a terminal.
type answerText struct {
	screen func(columns int) terminal.Screen // without links; nil if there is only the full form
	full   func(w io.Writer) error           // without links
	save   string                            // the command that writes the recommendation into the profile; may be ""
	next   []series.Next
	reused series.Reused
	page   string // path of report.html, beside answer.json; "" if the answer was not saved

	profile *profile.Profile // has the names of the classes and queues for the screen; may be nil
}

// bindRenderer returns a function that calls render with value.
func bindRenderer[T any](render func(io.Writer, T) error, value T) func(io.Writer) error {
	return func(w io.Writer) error { return render(w, value) }
}

// finishAnswer saves an answer in dir, unless that is "", and prints it.
func (a *app) finishAnswer(ctx context.Context, dir string, answer any, text answerText, asJSON, verbose bool) (err error) {
	if dir != "" {
		text.page, err = saveAnswer(ctx, dir, answer)
	}
	text.reused = a.reuse.Reused()
	if asJSON {
		return errors.Join(printJSON(a.stdout, answer), err)
	}
	return errors.Join(a.printAnswer(text, verbose), err)
}

// printAnswer prints an answer on one screen, or in full.
func (a *app) printAnswer(t answerText, verbose bool) error {
	if verbose || t.screen == nil {
		return errors.Join(t.full(a.stdout), terminal.Reused(a.stdout, t.reused), terminal.SaveLink(a.stdout, t.save), terminal.Links(a.stdout, t.next, t.page))
	}

	screen := t.screen(columnsOf(a.stdout))
	screen.Fields = append(screen.Fields, terminal.Field{Label: "Reused", Text: t.reused.Text(), Lines: 1, Whole: true})
	screen.Links = []terminal.Field{terminal.SaveField(t.save)}
	if t.profile != nil {
		screen = screen.Reworded(t.profile.WithItemNames)
	}
	return a.printScreen(screen.WithLinks(t.next, t.page))
}

// savedText returns the full form of a saved answer. Errors wrap report.ErrNotAnswer.
func savedText(answer *report.Answer) (t answerText, err error) {
	switch answer.Command {
	case "sweep":
		var r *sweep.Report
		if r, err = sweep.Read(answer.JSON); err == nil {
			t = sweepText(r)
		}
	case search.Command:
		var rates search.RateReport
		var outages search.OutageReport
		err = errors.Join(textfile.JSON(answer.JSON, &rates), textfile.JSON(answer.JSON, &outages))
		found := search.Report(rates)
		if rates.For == search.ForOutages {
			found = outages
		}
		t = answerText{full: bindRenderer(terminal.Search, found), next: rates.Summary.Next}
	default:
		err = fmt.Errorf("unknown command %q", answer.Command)
	}
	if err != nil {
		return t, fmt.Errorf("%w: %w", report.ErrNotAnswer, err)
	}
	t.reused = answer.Reused
	return t, nil
}

// printScreen prints a command's answer. If the user started the program by a relative path, such as
// bin/spillway, the suggested commands use that path.
func (a *app) printScreen(s terminal.Screen) error {
	// Secrets are masked before the layout, since the writer cannot find one that was wrapped.
	if masking, ok := a.stdout.(*secret.Writer); ok {
		s = s.Reworded(masking.Redact)
	}
	s = s.Reworded(profile.WithShortNames)
	s.Links = slices.Clone(s.Links)
	for i, link := range s.Links {
		if args, isCommand := strings.CutPrefix(link.Text, "spillway "); isCommand {
			s.Links[i].Text = programName(os.Args[0]) + " " + args
		}
	}
	_, err := io.WriteString(a.stdout, s.Text(columnsOf(a.stdout)))
	return err
}
