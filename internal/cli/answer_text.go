package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/analysis/sweep"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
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
		return errors.Join(t.full(a.stdout), t.writeLinks(a.stdout))
	}
	return a.printScreen(t.withLinks(t.screen(a.columns())))
}

// Room for the commands on a screen and their reasons.
const (
	minCommandLines = 8  // they get more only if the screen is not full
	commandColumns  = 70 // beside the labels
	otherLinkLines  = 5  // a blank line, Details and Report, which may wrap
)

// withLinks adds the end of a screen. A command is never cut: if it does not fit, only the full form
// has it.
func (t answerText) withLinks(s terminal.Screen) terminal.Screen {
	room := max(minCommandLines, terminal.ScreenLines-otherLinkLines-strings.Count(s.Text(commandColumns), "\n"))
	details := "add --verbose"
	if t.page != "" {
		details = "spillway report " + profile.ShellPath(filepath.Dir(t.page))
	}
	links, label := []terminal.Field{{Label: "Details", Text: details}}, "Next"
	for _, n := range t.next {
		if n.Command == "" {
			continue
		}
		why := terminal.Field{Label: label, Text: "# " + result.Capitalised(n.Why)}
		if room -= 2 + utf8.RuneCountInString(n.Command)/commandColumns; room < 0 {
			why.Text += ": see Details"
			links = append(links, why)
			break
		}
		links, label = append(links, why, terminal.Field{Text: n.Command}), ""
	}
	s.Links = slices.Concat(links, []terminal.Field{{Label: "Report", Text: t.page}})
	return s
}

// writeLinks writes the end of an answer's full form.
func (t answerText) writeLinks(w io.Writer) error {
	var b strings.Builder
	title := "\nNext\n"
	for _, n := range t.next {
		if n.Command != "" {
			fmt.Fprintf(&b, "%s  # %s\n  %s\n", title, result.Plain(result.Capitalised(n.Why)), result.Plain(n.Command))
			title = ""
		}
	}
	if t.page != "" {
		fmt.Fprintf(&b, "\nReport: %s\n", result.Plain(t.page))
	}
	_, err := io.WriteString(w, b.String())
	return err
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
