package profile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// choiceMessage returns the error message for a text that is not one of the choices. It suggests
// the closest one.
func choiceMessage(text string, choices []string) string {
	message := quoteShort(text) + " is not one of " + strings.Join(choices, ", ")
	if near := Suggest(text, choices); near != "" {
		message += fmt.Sprintf("; did you mean %q?", near)
	}
	return message
}

// numberRange formats the range of a number with its unit.
func numberRange(f *Field) string {
	unit := ""
	if f.Unit != "" {
		unit = " " + f.Unit
	}
	return formatRange(f.Range, plainNumber) + unit
}

// durationRange formats a range in seconds as durations.
func durationRange(r Range) string {
	return formatRange(r, func(seconds float64) string {
		return durationText(time.Duration(seconds * float64(time.Second)))
	})
}

func formatRange(r Range, text func(float64) string) string {
	if r.Above {
		return fmt.Sprintf("above %s, at most %s", text(r.Low), text(r.High))
	}
	return fmt.Sprintf("%s to %s", text(r.Low), text(r.High))
}

func plainNumber(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// durationText formats d without trailing zero units: 1h instead of 1h0m0s.
func durationText(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// Problem is one validation error in a profile.
type Problem struct {
	File    string // file name, or the override: "--set load.rate=abc"
	Line    int    // 1-based; 0 for the command line
	Column  int    // 1-based, in characters; 0 for the command line
	Path    string // the key, dotted; "" for the file as a whole
	Message string // the value, and what is wrong with it

	// Fixes are alternative lists of overrides that may solve a problem that an override has caused.
	Fixes [][]Set
}

// String returns `file:line:col: path: message`, omitting unknown parts. It escapes control
// characters, because a profile is untrusted input and the result goes to a terminal.
func (p Problem) String() string {
	var b strings.Builder
	b.WriteString(p.File)
	if p.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", p.Line, p.Column)
	}
	b.WriteString(": ")
	if p.Path != "" {
		b.WriteString(p.Path + ": ")
	}
	b.WriteString(p.Message)
	return Printable(b.String())
}

// Problems lists all validation errors of a profile, sorted by position. It is never empty when
// returned as an error.
type Problems []Problem

// maxPrintedProblems limits the number of problems that Error prints.
const maxPrintedProblems = 100

// Error returns one line per problem, followed by the number of omitted problems.
func (p Problems) Error() string {
	lines := make([]string, 0, min(len(p), maxPrintedProblems)+1)
	for _, problem := range p[:min(len(p), maxPrintedProblems)] {
		lines = append(lines, problem.String())
	}
	if more := len(p) - maxPrintedProblems; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(lines, "\n")
}

// sort puts the problems in a file before those on the command line, and orders each group by
// position.
func (p Problems) sort() {
	slices.SortStableFunc(p, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(min(1, b.Line), min(1, a.Line)), cmp.Compare(a.File, b.File),
			cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
}

// maxQuoted limits the length of a value in a message, in runes.
const maxQuoted = 60

// quoteShort quotes a value for a message, and truncates it if it is long.
func quoteShort(text string) string {
	runes := []rune(text)
	if len(runes) > maxQuoted {
		return fmt.Sprintf("%q...", string(runes[:maxQuoted]))
	}
	return fmt.Sprintf("%q", text)
}

// Printable escapes the characters that could move a terminal's cursor, hide text or reorder it,
// including line breaks. It keeps those that ordinary text needs: joiners (for Persian and many
// emoji), spaces of any width, and direction marks, which affect the text's direction no more than
// a letter does.
func Printable(s string) string {
	quoted := strconv.QuoteToGraphic(s)
	return unescaper.Replace(quoted[1 : len(quoted)-1])
}

// unescaper undoes strconv's escaping of the characters that Printable keeps.
var unescaper = strings.NewReplacer(`\\`, `\`, `\"`, `"`,
	`\u200b`, "\u200b", `\u200c`, "\u200c", `\u200d`, "\u200d", `\u200e`, "\u200e", `\u200f`, "\u200f", `\u061c`, "\u061c",
)

// plainWord matches strings that need no quoting in a shell.
var plainWord = regexp.MustCompile(`^[A-Za-z0-9_./:=,@%+-]+$`)

// ShellWord quotes text, if necessary, as one literal word for a POSIX shell.
func ShellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// ShellPath is ShellWord for a path, which must not look like a flag.
func ShellPath(path string) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return ShellWord(path)
}
