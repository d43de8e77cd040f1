package console

import (
	"io"
	"sync"

	"golang.org/x/text/width"
)

// StatusLine is the last line of a terminal, redrawn in place. Other output must use a writer from
// StatusLine.Above, and then scrolls above the line. A nil StatusLine stands for output that cannot
// be redrawn. It is safe for concurrent use.
type StatusLine struct {
	terminal io.Writer
	redact   func(string) string

	mu      sync.Mutex
	text    string // "" while nothing is shown
	midLine bool   // other output has not ended its line yet
}

// eraseLine moves to the first column and erases the line (ECMA-48 EL).
const eraseLine = "\r\x1b[K"

// NewStatusLine returns nil unless out is a terminal that understands escape sequences.
func NewStatusLine(out io.Writer, getenv func(string) string, redact func(string) string) *StatusLine {
	if !canRedraw(out, getenv) {
		return nil
	}
	return &StatusLine{terminal: out, redact: redact}
}

func canRedraw(out io.Writer, getenv func(string) string) bool {
	return IsTerminal(out) && getenv("TERM") != "dumb"
}

// setText replaces the line; "" erases it.
func (l *StatusLine) setText(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	text = l.redact(text) // before truncating, which could split a secret
	if !l.midLine && (text != "" || l.text != "") {
		l.drawText(text)
	}
	l.text = text
}

// drawText leaves space for the "^C" that the terminal echoes, because a wrapped line cannot be erased.
func (l *StatusLine) drawText(text string) {
	_, _ = io.WriteString(l.terminal, eraseLine+truncateToColumns(text, Width(l.terminal)-len("^C")-1)) // if the terminal has closed, SIGHUP ends the command
}

// Above returns a writer to w that keeps the status line below what it writes.
func (l *StatusLine) Above(w io.Writer) io.Writer {
	if l == nil || !IsTerminal(w) {
		return w
	}
	return aboveStatus{l, w}
}

type aboveStatus struct {
	line *StatusLine
	to   io.Writer
}

func (a aboveStatus) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	l := a.line
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.text != "" && !l.midLine {
		l.drawText("")
	}
	n, err := a.to.Write(p)
	l.midLine = p[len(p)-1] != '\n'
	if l.text != "" && !l.midLine {
		l.drawText(l.text)
	}
	return n, err
}

// truncateToColumns shortens a line to a number of terminal columns.
func truncateToColumns(line string, columns int) string {
	for i, r := range line {
		columns--
		if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
			columns--
		}
		if columns < 0 {
			return line[:i]
		}
	}
	return line
}
