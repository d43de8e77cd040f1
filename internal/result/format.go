package result

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode/utf8"
)

// whole writes a count with separated thousands.
func whole(n int64) string {
	digits := strconv.FormatInt(n, 10)
	sign := ""
	if n < 0 {
		sign, digits = "-", digits[1:]
	}
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return sign + digits
}

// NumberText writes a number with about three digits that count, and thousands separated.
func NumberText(x float64) string {
	switch size := math.Abs(x); {
	case math.IsNaN(x) || math.IsInf(x, 0) || size >= 1e15:
		return strconv.FormatFloat(x, 'g', 3, 64)
	case size >= 100 || x == math.Trunc(x):
		return whole(int64(math.Round(x)))
	case size >= 10:
		return strconv.FormatFloat(x, 'f', 1, 64)
	case size >= 0.01:
		return strconv.FormatFloat(x, 'f', 2, 64)
	default:
		return strconv.FormatFloat(x, 'g', 3, 64)
	}
}

// SpanText writes seconds in the unit that suits a reader: 850 µs, 12.3 ms, 4.56 s, 2 min 5 s.
func SpanText(seconds float64) string {
	switch size := math.Abs(seconds); {
	case seconds == 0:
		return "0 s"
	case size < 0.0009995:
		return NumberText(math.Round(seconds*1e6)) + " µs"
	case size < 0.9995:
		return digits3(seconds*1e3) + " ms"
	case size < 119.95:
		return digits3(seconds) + " s"
	case size < 1e9:
		total := int64(math.Round(seconds))
		return whole(total/60) + " min " + strconv.FormatInt(max(total%60, -(total%60)), 10) + " s"
	default:
		return NumberText(seconds) + " s"
	}
}

// digits3 writes three digits that count, of a number from 1 to 1000.
func digits3(x float64) string {
	switch size := math.Abs(x); {
	case size < 9.995:
		return strconv.FormatFloat(x, 'f', 2, 64)
	case size < 99.95:
		return strconv.FormatFloat(x, 'f', 1, 64)
	default:
		return strconv.FormatFloat(x, 'f', 0, 64)
	}
}

// Runs writes how many there are: "1 run".
func Runs(n int) string {
	if n == 1 {
		return "1 run"
	}
	return strconv.Itoa(n) + " runs"
}

// Instances writes how many publish or work for a run: "3 load instances and 1 work instance"; "" without any.
func Instances(load, work int) string {
	var some []string
	for _, one := range []struct {
		role string
		n    int
	}{{"load", load}, {"work", work}} {
		switch one.n {
		case 0:
		case 1:
			some = append(some, "1 "+one.role+" instance")
		default:
			some = append(some, strconv.Itoa(one.n)+" "+one.role+" instances")
		}
	}
	return strings.Join(some, " and ")
}

// ValueText writes a number as people read it, in the unit of its path or of a threshold's: 12.3 ms, 1,200.
func ValueText(expression string, x float64) string {
	path := expression
	if end := strings.IndexAny(expression, "<=>"); end >= 0 {
		path = expression[:end]
	}
	path = strings.TrimSpace(path)
	if strings.Contains(path, "_seconds") && !strings.HasSuffix(path, ".count") && !strings.HasSuffix(path, ".messages") {
		return SpanText(x)
	}
	return NumberText(x)
}

// List writes some lines under a title, safe for a terminal; without any it writes nothing.
func List(b *strings.Builder, title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s\n", title)
	for _, line := range lines {
		fmt.Fprintf(b, "  %s\n", Plain(line))
	}
}

// Align returns the rows of a table as lines, indented by two: the first column to the left, the others to the right. Every row has as
// many cells as the first. Texts from outside come out safe for a terminal.
func Align(rows [][]string) []string {
	first := 0
	for _, row := range rows {
		first = max(first, utf8.RuneCountInString(Plain(row[0])))
	}
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	for _, row := range rows {
		fmt.Fprintf(t, "%-*s\t", first, Plain(row[0]))
		for _, cell := range row[1:] {
			fmt.Fprintf(t, "%s\t", Plain(cell))
		}
		fmt.Fprintln(t)
	}
	_ = t.Flush() // a Builder takes all
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return lines
}

// Markdown makes a text mean nothing but itself: no markup, no HTML, nobody who is told, no link to an issue.
func Markdown(text string) string {
	var b strings.Builder
	for _, c := range Plain(text) {
		switch {
		case strings.ContainsRune("\\`*_{}[]|~$", c):
			b.WriteString("\\" + string(c))
		case strings.ContainsRune("<>&@#:", c):
			b.WriteString("&#" + strconv.Itoa(int(c)) + ";") // a backslash does not keep GitHub from linking
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}
