package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/analysis/sweep"
	"spillway/internal/input/textfile"
	"spillway/internal/report"
	"spillway/internal/report/terminal"
)

// acceptNoise is the reason for repeating a command with compare.SetBusyMachine.
const acceptNoise = "Accept noisy timings"

// answerText is the answer of a command with several runs, in its forms for a terminal.
type answerText struct {
	screen func(columns int) terminal.Screen // without links; nil if there is only the full form
	full   func(w io.Writer) error           // without links
	next   []series.Next
	page   string // path of report.html, beside answer.json; "" if the answer was not saved
}

// bind returns a function that renders one value.
func bind[T any](render func(io.Writer, T) error, value T) func(io.Writer) error {
	return func(w io.Writer) error { return render(w, value) }
}

// finishAnswer saves an answer in dir, unless that is "", and prints it.
func (a *app) finishAnswer(ctx context.Context, dir string, answer any, text answerText, asJSON, verbose bool) (err error) {
	if dir != "" {
		text.page, err = saveAnswer(ctx, dir, answer)
	}
	if asJSON {
		return errors.Join(printJSON(a.stdout, answer), err)
	}
	return errors.Join(a.printAnswer(text, verbose), err)
}

// printAnswer prints an answer on one screen, or in full.
func (a *app) printAnswer(t answerText, verbose bool) error {
	if verbose || t.screen == nil {
		return errors.Join(t.full(a.stdout), terminal.Links(a.stdout, t.next, t.page))
	}
	return a.printScreen(t.screen(a.columns()).WithLinks(t.next, t.page))
}

// savedText returns the full form of a saved answer. Errors wrap report.ErrNotAnswer.
func savedText(answer *report.Answer) (t answerText, err error) {
	switch answer.Command {
	case "gate":
		var g gate.Answer
		err = textfile.JSON(answer.JSON, &g)
		t = answerText{full: bind(terminal.Gate, &g), next: []series.Next{{Why: g.NextWhy, Command: g.Next}}}
	case "compare":
		var c compare.Answer
		err = textfile.JSON(answer.JSON, &c)
		t = answerText{full: bind(terminal.Comparisons, &c), next: []series.Next{{Why: c.NextWhy, Command: c.Next}}}
	case "plan":
		var p plan.Plan
		err = textfile.JSON(answer.JSON, &p)
		t = planText(&p, nil)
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
		t = answerText{full: bind(terminal.Search, found), next: rates.Summary.Next}
	default:
		err = fmt.Errorf("unknown command %q", answer.Command)
	}
	if err != nil {
		return t, fmt.Errorf("%w: %w", report.ErrNotAnswer, err)
	}
	return t, nil
}
