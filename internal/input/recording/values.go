package recording

import (
	"errors"
	"fmt"
	"math"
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
	valuePattern = regexp.MustCompile(`^([-+]?[0-9.,][0-9.,'’\x{a0}\x{202f}\x{2009}]*(?:[eE][-+]?[0-9]+)?)(?: ?(Mil|[KkM]))?(?: +([\pL/%]+)|(/\pL+))?$`)
	// numberAndWords matches a number that is followed by something else, such as "1 200" or "5 per second".
	numberAndWords = regexp.MustCompile(`^[0-9.,]+ [^:]*$`)
	multipliers    = map[string]float64{"": 1, "K": 1e3, "k": 1e3, "M": 1e6, "Mil": 1e6}

	// perPeriod matches the period of a unit such as "msg/s", "orders per minute" or "per_5_min".
	perPeriod = regexp.MustCompile(`(?:/|\bper ) *([0-9]{1,4})? *(s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?)(?:$|[ ()\]])`)
	// promFunction matches the functions of PromQL and LogQL that count events, and their range.
	promFunction = regexp.MustCompile(`\b(i?rate|increase|count_over_time)\(.*\[([\w${}]+)\]`)
	// arithmetic matches a factor or divisor after a call, which changes the unit.
	arithmetic = regexp.MustCompile(`\) *[*/]|[0-9] *\*`)
)

// isMissing reports whether a cell is empty, or has a marker for a missing value.
func isMissing(text string) bool {
	isPlaceholder := text == "-" || text == "#N/A" || text == "(null)"
	return text == "" || isPlaceholder || slices.Contains(missingWords, strings.ToLower(text))
}

// splitValue returns the number of a cell and its unit, if it has one.
func splitValue(text string) (number, unit string) {
	parts := valuePattern.FindStringSubmatch(text)
	if parts == nil {
		return "", ""
	}
	return parts[1], parts[3] + parts[4]
}

// parseValue returns the value of a cell that is not missing, and its unit, if it has one. A prefix is applied, and is no
// part of the unit.
func parseValue(text string, numbers *textfile.Numbers) (value float64, unit string, err error) {
	parts := valuePattern.FindStringSubmatch(text)
	if parts == nil {
		return 0, "", fmt.Errorf("%w: %.40q", errBadValue, text)
	}

	plain, err := numbers.Plain(parts[1])
	if err != nil {
		return 0, "", err
	}
	value, err = strconv.ParseFloat(plain, 64)
	value *= multipliers[parts[2]]
	if unit = parts[3] + parts[4]; unit != "" && prefixedUnit.MatchString(unit) {
		value *= multipliers[unit[:1]]
		unit = unit[1:]
	}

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
	return periodOf(unit) != 0 && !countsBytes && !mayScale.MatchString(perPeriod.ReplaceAllString(unit, ""))
}

// periodOf returns the time for which a name or a unit says that a value counts messages: a second
// for "msg/s". It is 0 if the name does not say.
func periodOf(name string) time.Duration {
	if call := promFunction.FindStringSubmatch(name); call != nil {
		return promPeriod(name, call[1], call[2])
	}

	spaced := strings.NewReplacer("_", " ", "-", " ", "Per", " per ").Replace(name)
	if parts := perPeriod.FindStringSubmatch(strings.ToLower(spaced)); parts != nil {
		return multipleOf(parts[1], parts[2])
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

// isBucketName reports whether a time column is named like the groups of a query, as in SQL's GROUP BY
// minute, CloudWatch's bin(1m) and Kibana's "@timestamp per 5 minutes".
func isBucketName(name string) bool {
	return namedInterval(name) > 0 || hasKeyword(name, []string{"bucket", "bin", "trunc", "per"})
}

func areWhole(values []float64) bool {
	return !slices.ContainsFunc(values, func(value float64) bool { return value != math.Trunc(value) })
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

var (
	// prefixedUnit matches a unit with a clear scale, such as "kreq/s". Grafana writes p for packets.
	prefixedUnit = regexp.MustCompile(`^[kKM](?i:req|request|msg|message|event|order|job|op|p|[mqrt]ps|rpm)s?\b`)
	// mayScale matches what may be a scale: a word, a letter, another prefix, or a power of ten from 1,000 on.
	mayScale = regexp.MustCompile(strings.Join([]string{
		`(?i:\b(?:hundred|thousand|tsd|kilo|mil|mio|mln|mega|billion|bn\b|giga|dozen|lakh|crore|trillion)\w*)`,
		`\b(?:10{0,2} ?)?(?:[kKMGm]|[KM]i|mm|mn)\b`,
		`\b(?:[kKMGm]|[KM]i)(?i:req|msg|message|event|order|job|ops|[qrt]ps|rpm)\w*`,
		`(?:^|[^\pN.,])(?:10{0,2}(?:[ ,.'’\x{a0}\x{202f}]?000)+|0(?:00,?0)*00|1(?:\.0)?[eE]\+?\d+)(?:$|[^\pN])`,
		`10 ?(?:\^|\*\*|[³⁴⁵⁶⁷⁸⁹])`,
	}, "|"))
	// labelSet matches the labels of a metric, which are part of its name.
	labelSet      = regexp.MustCompile(`\{.*\}`)
	anyCasePeriod = regexp.MustCompile(`(?i)` + perPeriod.String())
	wordStart     = regexp.MustCompile(`(\p{Ll})(\p{Lu})`)
)

// doubtOnScale returns an error if a name may scale its values. Other numbers belong to the name, as in "HTTP 200 req/s".
func doubtOnScale(name string) error {
	rest := labelSet.ReplaceAllString(promFunction.ReplaceAllString(name, " "), " ")
	rest = strings.ReplaceAll(wordStart.ReplaceAllString(rest, "$1 $2"), "_", " ")
	if found := mayScale.FindString(anyCasePeriod.ReplaceAllString(rest, " ")); found != "" {
		return fmt.Errorf("does %q in %.80q scale the values?", strings.Trim(found, " ()[]"), name)
	}
	return nil
}
