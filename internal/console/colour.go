package console

import (
	"io"
	"regexp"
	"strings"
)

// useColour reports whether verdicts get a colour. A $NO_COLOR that is not empty forbids it (no-color.org).
func useColour(out io.Writer, getenv func(string) string) bool {
	return canRedraw(out, getenv) && getenv("NO_COLOR") == ""
}

// verdictColours has the parameters of ECMA-48 SGR for each verdict: bold red, green or yellow.
var verdictColours = func() map[string]string {
	colours := map[string]string{}
	for colour, words := range map[string]string{
		"1;31": "FAIL MISSED NONE fail", "1;32": "PASS MET RECOMMENDED pass", "1;33": "INVALID UNDECIDED ???? inconclusive",
	} {
		for word := range strings.FieldsSeq(words) {
			colours[word] = colour
		}
	}
	return colours
}()

// verdictPlace matches where a verdict can be: first in a headline, first in the row of a service's
// drill, and before the seconds in that of a built-in one.
var verdictPlace = regexp.MustCompile(`(?m)^([A-Z]+)(?:  |$)|^  (pass|FAIL|\?{4})  |^[\w-]+  +([a-z]+)(?: \(attempt \d+\))?  +\d+\.\d  `)

// colourVerdicts colours the verdicts of a text that starts a line. It comes after the layout, which
// would count escape sequences as columns.
func colourVerdicts(text []byte) (coloured []byte) {
	done := 0
	for _, at := range verdictPlace.FindAllSubmatchIndex(text, -1) {
		start, end := max(at[2], at[4], at[6]), max(at[3], at[5], at[7]) // the other groups have -1
		if colour, ok := verdictColours[string(text[start:end])]; ok {
			coloured = append(append(coloured, text[done:start]...), "\x1b["+colour+"m"+string(text[start:end])+"\x1b[0m"...)
			done = end
		}
	}
	return append(coloured, text[done:]...)
}
