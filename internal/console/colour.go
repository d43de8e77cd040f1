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
		"1;31": "FAIL MISSED NONE fail", "1;32": "PASS MET RECOMMENDED pass", "1;33": "INVALID INTERRUPTED UNDECIDED ???? inconclusive",
	} {
		for word := range strings.FieldsSeq(words) {
			colours[word] = colour
		}
	}
	return colours
}()

// verdictPlace matches the three places of a verdict: the start of a headline, the start of the row of a
// service's drill, and the column before the seconds in the row of a built-in drill.
var verdictPlace = regexp.MustCompile(`(?m)^([A-Z]+)(?:  |$)|^  (pass|FAIL|\?{4})  |^[\w-]+  +([a-z]+)(?: \(attempt \d+\))?  +\d+\.\d  `)

// colourVerdicts colours the verdicts in a text, which must begin at the start of a line. Colours are
// added after the layout, because the layout would count their escape sequences as columns.
func colourVerdicts(text []byte) (coloured []byte) {
	done := 0
	for _, match := range verdictPlace.FindAllSubmatchIndex(text, -1) {
		// Only one of the three groups has matched, and the others have the index -1.
		start := max(match[2], match[4], match[6])
		end := max(match[3], match[5], match[7])
		if colour, ok := verdictColours[string(text[start:end])]; ok {
			coloured = append(coloured, text[done:start]...)
			coloured = append(coloured, "\x1b["+colour+"m"+string(text[start:end])+"\x1b[0m"...)
			done = end
		}
	}
	return append(coloured, text[done:]...)
}
