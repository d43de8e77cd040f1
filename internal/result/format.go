package result

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"spillway/internal/profile"
)

// CountText formats a count with thousands separators.
func CountText(n int64) string {
	digits := strconv.FormatInt(n, 10)
	sign := ""
	if n < 0 {
		sign = "-"
		digits = digits[1:]
	}
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return sign + digits
}

// NumberText formats a number with about three significant digits and thousands separators.
func NumberText(x float64) string {
	switch size := math.Abs(x); {
	case math.IsNaN(x) || math.IsInf(x, 0) || size >= 1e15:
		return strconv.FormatFloat(x, 'g', 3, 64)
	case size >= 99.95 || x == math.Trunc(x):
		return CountText(int64(math.Round(x)))
	case size >= 10:
		return strconv.FormatFloat(x, 'f', 1, 64)
	case size >= 0.01:
		return strconv.FormatFloat(x, 'f', 2, 64)
	default:
		return strconv.FormatFloat(x, 'g', 3, 64)
	}
}

// DurationText formats seconds in a readable unit: 850 µs, 12.3 ms, 4.56 s, 2 min 5 s.
func DurationText(seconds float64) string {
	switch size := math.Abs(seconds); {
	case math.IsNaN(seconds):
		return "unknown"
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
		return CountText(total/60) + " min " + strconv.FormatInt(max(total%60, -(total%60)), 10) + " s"
	default:
		return NumberText(seconds) + " s"
	}
}

// BytesText formats an amount of memory in a binary unit: 512 B, 1.50 KiB, 18.2 MiB.
func BytesText(bytes float64) string {
	units := []string{"B", "KiB", "MiB", "GiB"}
	for bytes = math.Round(bytes); math.Abs(bytes) >= 1<<10 && len(units) > 1; units = units[1:] {
		bytes /= 1 << 10
	}
	return NumberText(bytes) + " " + units[0]
}

// digits3 formats a number from 1 to 1000 with three significant digits.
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

// PercentText formats a ratio as a rounded percentage: 0.25 is "25 %".
func PercentText(ratio float64) string { return fmt.Sprintf("%.0f %%", ratio*100) }

// Plural formats a count with a regular noun: "1 worker", "1,200 workers".
func Plural[T int | int64](n T, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return CountText(int64(n)) + " " + noun
}

// Were starts a sentence with a count of a regular noun: "1 message was", "3 valid messages were".
func Were(n int64, noun string) string { return Plural(n, noun) + " " + WasOrWere(n) }

// WasOrWere returns the verb for a subject with a count.
func WasOrWere(n int64) string {
	if n == 1 {
		return "was"
	}
	return "were"
}

// TimesText says how often something happened: "once", "3 times".
func TimesText[T int | int64](n T) string {
	if n == 1 {
		return "once"
	}
	return Plural(n, "time")
}

// FirstFew lists at most n names, and counts the others: "a, b and 3 more".
func FirstFew(names []string, n int) string {
	if len(names) <= n {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:n], ", "), len(names)-n)
}

// AndMore ends the first of several reasons with the number of the others. It returns "" for none.
func AndMore(n int) string {
	if n == 0 {
		return ""
	}
	return " (and " + CountText(int64(n)) + " more)"
}

// plainWord matches a first word that is not a name such as a profile key, a path or spillway.
var plainWord = regexp.MustCompile(`^[a-z][a-z-]*($|[ ,:])`)

// Capitalised begins a text with a capital letter, unless it begins with a name.
func Capitalised(text string) string {
	if !plainWord.MatchString(text) || strings.HasPrefix(text, "spillway") {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// LowerFirst begins a text with a small letter, unless it begins with an abbreviation such as WAL.
func LowerFirst(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if second, _ := utf8.DecodeRuneInString(text[size:]); size == 0 || unicode.IsUpper(second) {
		return text
	}
	return string(unicode.ToLower(first)) + text[size:]
}

// RunsText formats a number of runs: "1 run", "2 runs".
func RunsText(n int) string { return Plural(n, "run") }

// InstancesText formats instance counts: "3 load instances and 1 work instance". It returns "" if
// both are 0.
func InstancesText(load, work int) string {
	var parts []string
	if load > 0 {
		parts = append(parts, Plural(load, "load instance"))
	}
	if work > 0 {
		parts = append(parts, Plural(work, "work instance"))
	}
	return strings.Join(parts, " and ")
}

// ValueText formats x in the unit of a result path or threshold expression: 12.3 ms, 1,200.
func ValueText(expression string, x float64) string {
	path := expression
	if end := strings.IndexAny(expression, "<=>"); end >= 0 {
		path = expression[:end]
	}
	path = strings.TrimSpace(path)
	if profile.IsTime(path) {
		return DurationText(x)
	}
	if strings.HasPrefix(path, "service.memory_") || (strings.HasPrefix(path, "utilization.") && strings.HasSuffix(path, "_bytes")) {
		return BytesText(x)
	}
	return NumberText(x)
}

// Joined joins the parts that are not empty.
func Joined(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}

// Plain escapes untrusted text for a terminal and keeps it on one line.
func Plain(text string) string { return profile.Printable(text) }
