package terminal

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Room for the commands on a screen and their reasons.
const (
	minCommandLines = 8  // they get more only if the screen is not full
	commandColumns  = 70 // beside the labels
	otherLinkLines  = 5  // a blank line, Details and Report, which may wrap
)

// WithLinks adds the end of a screen: the next commands, and the path of report.html unless that is
// "". A command is never cut: if it does not fit, only the full form has it. Links that s has precede them.
func (s Screen) WithLinks(next []series.Next, page string) Screen {
	room := max(minCommandLines, ScreenLines-otherLinkLines-strings.Count(s.Text(commandColumns), "\n"))
	details := "add --verbose"
	if page != "" {
		details = "spillway report " + profile.ShellPath(filepath.Dir(page))
	}
	links := append([]Field{{Label: "Details", Text: details}}, s.Links...)
	label := "Next"
	for _, n := range next {
		if n.Command == "" {
			continue
		}
		why := Field{Label: label, Text: "# " + result.Capitalised(n.Why)}
		room -= 2 + utf8.RuneCountInString(n.Command)/commandColumns
		if room < 0 {
			why.Text += ": see Details"
			links = append(links, why)
			break
		}
		links = append(links, why, Field{Text: n.Command})
		label = ""
	}
	s.Links = slices.Concat(links, []Field{{Label: "Report", Text: page}})
	return s
}

// SaveField returns the link with the command that saves a recommendation, which may be "". One that would fill the screen is left
// to the full form.
func SaveField(command string) Field {
	const maxLines = 5
	if utf8.RuneCountInString(command) > maxLines*commandColumns {
		command = "# The command is long: add --verbose, or copy the settings from the report"
	}
	return Field{Label: "Save", Text: command}
}

// SaveLink writes the command that saves a recommendation, if there is one, below an answer's full form.
func SaveLink(w io.Writer, command string) (err error) {
	if command != "" {
		_, err = fmt.Fprintf(w, "\nSave\n  %s\n", result.Plain(command))
	}
	return err
}

// Links writes the end of an answer's full form.
func Links(w io.Writer, next []series.Next, page string) error {
	var b strings.Builder
	title := "\nNext\n"
	for _, n := range next {
		if n.Command != "" {
			fmt.Fprintf(&b, "%s  # %s\n  %s\n", title, result.Plain(result.Capitalised(n.Why)), result.Plain(n.Command))
			title = ""
		}
	}
	if page != "" {
		fmt.Fprintf(&b, "\nReport: %s\n", result.Plain(page))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// Reused writes how many runs an earlier command has made, if any.
func Reused(w io.Writer, reused series.Reused) (err error) {
	if reused.Runs > 0 {
		_, err = fmt.Fprintf(w, "\nReused %s.\n", result.Plain(reused.Text()))
	}
	return err
}
