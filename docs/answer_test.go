package docs_test

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	// tolerance is the share by which a figure of a page may differ from the printed one. It is
	// exclusive, so a count of up to 5 must be exact.
	tolerance = 0.2
	// minComparedSeconds is the shortest time that is compared. Shorter ones depend on the machine.
	minComparedSeconds = 1.0
	// stallSeconds is what a stall of the machine may add to a time, beside the tolerance.
	stallSeconds = 1.0
	timeKind     = "<time>"

	number = `\d+(?:,\d{3})*(?:\.\d+)?`
	// space is a space in a sentence, at which a line may break. Cells of a table have more between them.
	space = `(?: |\n +)`
)

var (
	// tokenPattern matches a time, a storm size, another number or a word, each in its own group.
	tokenPattern = regexp.MustCompile(`((?:\d+` + space + `(?:h|min)` + space + `)?` + number + space + `(?:h|min|s|ms|µs)\b)` +
		`|(` + number + `)\*?` + space + `returns/s|(` + number + `)|(\pL[\pL\d_]*)`)
	secondsOfUnit = map[string]float64{"h": 3600, "min": 60, "s": 1, "ms": 1e-3, "µs": 1e-6}
)

// token is a word or a figure of an answer. Punctuation is none, nor is the mark of a noisy figure.
type token struct {
	text             string // the word, or the kind of figure
	value            float64
	dependsOnMachine bool
}

func tokenize(text string) (tokens []token) {
	for _, found := range tokenPattern.FindAllStringSubmatch(text, -1) {
		switch {
		case found[1] != "":
			seconds := parseSeconds(found[1])
			tokens = append(tokens, token{text: timeKind, value: seconds, dependsOnMachine: seconds < minComparedSeconds})
		case found[2] != "": // a stall bunches the returns, which raises their peak
			tokens = append(tokens, token{text: "<storm size>", dependsOnMachine: true})
		case found[3] != "":
			tokens = append(tokens, token{text: "<number>", value: parseNumber(found[3])})
		default:
			tokens = append(tokens, token{text: found[4]})
		}
	}
	return tokens
}

func parseSeconds(text string) (seconds float64) {
	for part := range slices.Chunk(strings.Fields(text), 2) {
		seconds += parseNumber(part[0]) * secondsOfUnit[part[1]]
	}
	return seconds
}

func parseNumber(text string) float64 {
	value, _ := strconv.ParseFloat(strings.ReplaceAll(text, ",", ""), 64) // it has matched number
	return value
}

func tokensAgree(shown, printed token) bool {
	difference := math.Abs(printed.value - shown.value)
	if shown.text == timeKind && printed.value > shown.value {
		difference -= stallSeconds
	}
	return shown.text == printed.text && (shown.dependsOnMachine || difference == 0 || difference < tolerance*shown.value)
}

// findUnprintedLines returns the lines of a page's answer that the output lacks. The output may
// break its lines elsewhere, since their width depends on the figures.
func findUnprintedLines(answer, output string) (lines []string) {
	printed := tokenize(output)
	for line := range strings.Lines(answer) {
		if !containsTokens(printed, tokenize(line)) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

func containsTokens(printed, shown []token) bool {
	for start := range len(printed) - len(shown) + 1 {
		if slices.EqualFunc(shown, printed[start:start+len(shown)], tokensAgree) {
			return true
		}
	}
	return false
}

func TestFindUnprintedLines(t *testing.T) {
	t.Parallel()
	const output = `MET  1,200 msg/s: use
     service.count=4

  oldest age   58.0 s*   14 min 2 s
  Confirms     p99 1.20 s; peak 900 returns/s; 0 lost; drained in 10 min
               30 s; took 3.20 s
`
	for _, c := range []struct {
		name, line string
		want       bool
	}{
		{"the line breaks elsewhere", "MET  1,200 msg/s: use service.count=4", true},
		{"a rate is within the tolerance", "MET  1,010 msg/s", true},
		{"a rate is beyond it", "MET  990 msg/s", false},
		{"the verdict differs", "MISSED  1,200 msg/s", false},
		{"a small count differs", "service.count=5", false},
		{"a count is not 0", "1 lost", false},
		{"times have other units", "oldest age   1 min 1 s   13 min 0 s", true},
		{"a time is beyond the tolerance", "oldest age   58.0 s   11 min 2 s", false},
		{"a time is broken over two lines", "drained in 10 min 20 s", true},
		{"figures depend on the machine", "Confirms  p99 5.12 ms; peak 446 returns/s; 0 lost", true},
		{"a stall has lengthened a time", "took 2.00 s", true},
		{"a time is longer than a stall explains", "took 1.50 s", false},
		{"a time is shorter", "took 4.20 s", false},
		{"another percentile", "Confirms  p95 1.20 s", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if got := len(findUnprintedLines(c.line, output)) == 0; got != c.want {
				t.Errorf("%q counts as printed: %v, want %v", c.line, got, c.want)
			}
		})
	}
}
