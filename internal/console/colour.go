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
		"1;31": "FAIL MISSED NONE", "1;32": "PASS MET RECOMMENDED pass", "1;33": "INVALID INTERRUPTED UNDECIDED ????",
	} {
		for word := range strings.FieldsSeq(words) {
			colours[word] = colour
		}
	}
	return colours
}()

// verdictPlace matches the two places of a verdict: the start of a headline, and the start of a drill's row.
var verdictPlace = regexp.MustCompile(`(?m)^([A-Z]+)(?:  |$)|^  (pass|FAIL|\?{4})  `)

// colourVerdicts colours the verdicts in a text, which must begin at the start of a line. Colours are
// added after the layout, because the layout would count their escape sequences as columns.
func colourVerdicts(text []byte) (coloured []byte) {
	done := 0
	for _, match := range verdictPlace.FindAllSubmatchIndex(text, -1) {
		// Only one of the two groups has matched, and the other has the index -1.
		start := max(match[2], match[4])
		end := max(match[3], match[5])
		if colour, ok := verdictColours[string(text[start:end])]; ok {
			coloured = append(coloured, text[done:start]...)
			coloured = append(coloured, "\x1b["+colour+"m"+string(text[start:end])+"\x1b[0m"...)
			done = end
		}
	}
	return append(coloured, text[done:]...)
}
