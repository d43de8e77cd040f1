package recording

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

// maxValue keeps the sums of a series finite.
const maxValue = 1e15

var (
	errBadValue = errors.New("neither a rate nor a count of 0 or more")

	// valuePattern matches a number and what Grafana's "Formatted data" appends to it: a multiplier and a
	// unit, as in "1.25K msg/s" (valueFormats in Grafana's package grafana-data).
	valuePattern = regexp.MustCompile(`^([-+]?[0-9.,][0-9.,'’\x{a0}\x{202f}\x{2009}]*(?:[eE][-+]?[0-9]+)?)(?: ?(Mil|[KkM]))?(?: +([\pL/%]+))?$`)
	// numberAndWords matches a number that is followed by something else, such as "1 200" or "5 per second".
	numberAndWords = regexp.MustCompile(`^[0-9.,]+ [^:]*$`)
	multipliers    = map[string]float64{"": 1, "K": 1e3, "k": 1e3, "M": 1e6, "Mil": 1e6}

	// perPeriod matches the period of a unit such as "msg/s", "orders per minute" or "per_5_min".
	perPeriod = regexp.MustCompile(`(?:/|\bper ) *([0-9]{1,4})? *(s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?)(?:$|[ )\]])`)
	// promFunction matches the functions of PromQL and LogQL that count events, and their range.
	promFunction = regexp.MustCompile(`\b(i?rate|increase|count_over_time)\(.*\[([\w${}]+)\]`)
	// stepRange matches Grafana's variables for a range that is one step long.
	stepRange = regexp.MustCompile(`^\$\{?__(interval|auto)\}?$`)
	// arithmetic matches a factor or divisor after a call, which changes the unit.
	arithmetic = regexp.MustCompile(`\) *[*/]|[0-9] *\*`)
	// countPrefix matches the words of names such as "num_orders", but not of "order_num", which is an id.
	countPrefix = regexp.MustCompile(`^(number of|no of |num |n |nb )`)
	// answerName matches the names that the questions of this package suggest.
	answerName = regexp.MustCompile(`^(?i:count|(msgs?|messages)/(s|min|h))$`)
)

// isMissing reports whether a cell is empty, or has a marker for a missing value.
func isMissing(text string) bool {
	isPlaceholder := text == "-" || text == "#N/A"
	return text == "" || isPlaceholder || slices.Contains(missingWords, strings.ToLower(text))
}

// splitValue returns the number of a cell and its unit, if it has one.
func splitValue(text string) (number, unit string) {
	parts := valuePattern.FindStringSubmatch(text)
	if parts == nil {
		return "", ""
	}
	return parts[1], parts[3]
}

// parseValue returns the value of a cell that is not missing, and its unit, if it has one.
func parseValue(text string, numbers *textfile.Numbers) (value float64, unit string, err error) {
	parts := valuePattern.FindStringSubmatch(text)
	if parts == nil {
		return 0, "", fmt.Errorf("%w: %.40q", errBadValue, text)
	}
	number, multiplier, unit := parts[1], parts[2], parts[3]

	plain, err := numbers.Plain(number)
	if err != nil {
		return 0, "", err
	}
	value, err = strconv.ParseFloat(plain, 64)
	value *= multipliers[multiplier]

	isOutOfRange := value < 0 || value > maxValue
	hasWrongUnit := unit != "" && !isMessageRate(unit)
	if err != nil || isOutOfRange || hasWrongUnit {
		return 0, "", fmt.Errorf("%w: %.40q", errBadValue, text)
	}
	return value, unit, nil
}

// isMessageRate reports whether a unit counts messages per period, as "msg/s" does, and "MB/s" or "%" do not.
func isMessageRate(unit string) bool {
	countsBytes := strings.Contains(unit, "B/") || strings.Contains(unit, "b/")
	return periodOf(unit) != 0 && !countsBytes
}

// periodOf returns the time for which a name or a unit says that a value counts messages: a second
// for "msg/s". It is 0 if the name does not say.
func periodOf(name string) time.Duration {
	if call := promFunction.FindStringSubmatch(name); call != nil {
		return promPeriod(name, call[1], call[2])
	}

	spaced := strings.NewReplacer("_", " ", "-", " ", "Per", " per ").Replace(name)
	if parts := perPeriod.FindStringSubmatch(strings.ToLower(spaced)); parts != nil {
		number, _ := strconv.Atoi(parts[1]) // 0 if there is none
		initial := parts[2][0]
		period := map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour}[initial]
		return time.Duration(max(number, 1)) * period
	}

	switch {
	case hasKeyword(name, []string{"rps", "qps", "mps", "tps"}):
		return time.Second
	case hasKeyword(name, []string{"rpm"}):
		return time.Minute
	default:
		return 0
	}
}

// promPeriod is periodOf for a query, which Grafana uses as the name of a series without labels.
// PromQL's rate is per second, and the other functions count per range, whatever the step.
func promPeriod(query, function, window string) time.Duration {
	if arithmetic.MatchString(query) {
		return 0
	}
	if strings.HasSuffix(function, "rate") {
		return time.Second
	}
	period, _ := time.ParseDuration(window) // 0 for a variable
	return period.Truncate(time.Second)
}

// namedInterval returns the interval after which a time column is named, such as "hour"; or 0.
func namedInterval(name string) time.Duration {
	switch strings.Join(secret.NameWords(name), " ") {
	case "minute", "minutes", "min", "time min":
		return time.Minute
	case "hour", "hours", "hour of day", "time h":
		return time.Hour
	default:
		return 0
	}
}

// isCountName reports whether a name such as "RequestCount" or "NumberOfMessagesSent" suggests counts.
func isCountName(name string) bool {
	return hasKeyword(name, []string{"count", "counts", "cnt"}) || countPrefix.MatchString(strings.Join(secret.NameWords(name), " "))
}

// isCounter reports whether values only grow, apart from rare restarts, like a counter's total.
func isCounter(values []float64) bool {
	const minRises, risesPerRestart = 10, 50
	rises := 0
	falls := 0
	for i := 1; i < len(values); i++ {
		switch {
		case values[i] > values[i-1]:
			rises++
		case values[i] < values[i-1]:
			falls++
		}
	}
	return rises >= minRises && falls*risesPerRestart <= rises
}
