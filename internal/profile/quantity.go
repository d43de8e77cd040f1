package profile

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// This file parses numbers as people write them, for keys, thresholds and flags.

// Quantity says what a number measures, and so which suffixes it may have.
type Quantity int

// The quantities. A duration has its own parser.
const (
	Unitless Quantity = iota // no suffix
	Count                    // 500k, 2M
	Rate                     // 100/s, 1M/day; without a period, per second
	Fraction                 // 10%
	Share                    // relative to other shares, so no suffix
	Bytes                    // 2kB, 4KiB
)

// Examples returns what a value of the quantity looks like, for error messages.
func (q Quantity) Examples() string {
	return [...]string{
		Unitless: "a number such as 2 or 0.5",
		Count:    "a count such as 1500, 500k or 2M",
		Rate:     "a rate such as 100/s, 600/min, 5k/h or 1M/day",
		Fraction: "a fraction such as 0.1 or 10%",
		Share:    "a number such as 1 or 9",
		Bytes:    "a size such as 512, 2kB or 4KiB",
	}[q]
}

// suffixedNumber matches a number, a multiplier or a percent sign, and a period. It takes the wrong letters too, so
// that an error can give the right ones.
var suffixedNumber = regexp.MustCompile(`^([-+]?[0-9.]+(?:[eE][-+]?[0-9]+)?) *([kKmM%]?) *(?:/ *([a-z]+))?$`)

// Read-only tables of the suffixes.
var (
	suffixExponents = map[string]string{"": "", "k": "e3", "M": "e6", "%": "e-2"}
	periodSeconds   = map[string]float64{
		"": 1, "s": 1, "sec": 1, "second": 1, "min": 60, "minute": 60, "h": 3600, "hour": 3600, "d": 86400, "day": 86400,
	}
)

// Parse returns the finite value of a text: a rate per second, a fraction of 1, a size in bytes. The error starts with the
// quoted text, and gives the right spelling if there is one.
func (q Quantity) Parse(text string) (float64, error) {
	if size, ok := ParseBytes(text); q == Bytes && ok {
		return size, nil
	}

	invalid := fmt.Errorf("%s is not %s", quoteShort(text), q.Examples())
	parts := suffixedNumber.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return 0, invalid
	}
	number, suffix, period := parts[1], parts[2], parts[3]
	if advice := q.spellingAdvice(number, suffix, period); advice != "" {
		return 0, errors.New(quoteShort(text) + " " + advice)
	}

	x, isFinite := scaled(number, suffix)
	seconds, isPeriod := periodSeconds[period]
	fitsQuantity := q.takes(suffix) && (period == "" || q == Rate)
	if !isFinite || !isPeriod || !fitsQuantity {
		return 0, invalid
	}
	return x / seconds, nil
}

func (q Quantity) takes(suffix string) bool {
	switch suffix {
	case "k", "M":
		return q == Count || q == Rate
	case "%":
		return q == Fraction
	default:
		return suffix == ""
	}
}

// spellingAdvice says how to write a usual mistake, or returns "".
func (q Quantity) spellingAdvice(number, suffix, period string) string {
	perPeriod := strings.TrimSuffix("/"+period, "/")
	fraction, isFinite := scaled(number, "%")
	switch {
	case !isFinite:
		return ""
	case q == Rate && period == "m":
		return "is ambiguous; write " + number + suffix + "/min"
	case q.takes("M") && suffix == "m":
		return "is ambiguous; for millions, write " + number + "M" + perPeriod
	case q.takes("k") && suffix == "K":
		return "has a capital K; for thousands, write " + number + "k" + perPeriod
	case q == Count && suffix == "%":
		return "is a percentage, but this is a count; write the number itself, such as 100 or 5k"
	case q == Share && suffix == "%":
		return "is a percentage, but shares are relative to each other; write " + number + ", and give the others shares that add up to the rest"
	case q == Unitless && suffix == "%":
		return "is a percentage, but this is no fraction; write " + plainNumber(fraction)
	default:
		return ""
	}
}

// scaled returns the value of a number with a suffix. It shifts the decimal point, since 1.1 x 1000 is not 1100.
func scaled(number, suffix string) (float64, bool) {
	x, ok := parseNumber(number)
	if !ok {
		return 0, false
	}
	return parseNumber(plainNumber(x) + suffixExponents[suffix])
}

// parseNumber parses a finite decimal number. It rejects hexadecimal and underscores, which other
// YAML tools interpret differently.
func parseNumber(text string) (float64, bool) {
	if strings.ContainsAny(text, "xXpP_") {
		return 0, false
	}
	x, err := strconv.ParseFloat(text, 64)
	return x, err == nil && !math.IsInf(x, 0) && !math.IsNaN(x)
}

// byteUnits lists the size suffixes, in lower case.
var byteUnits = []struct {
	unit  string
	bytes float64
}{{"kib", 1 << 10}, {"mib", 1 << 20}, {"gib", 1 << 30}, {"tib", 1 << 40}, {"kb", 1e3}, {"mb", 1e6}, {"gb", 1e9}, {"tb", 1e12}, {"b", 1}}

// ParseBytes parses a number of bytes with an optional unit, such as kB (1,000) or KiB (1,024).
func ParseBytes(text string) (float64, bool) {
	number := strings.ToLower(strings.TrimSpace(text))
	factor := 1.0
	for _, u := range byteUnits {
		if rest, has := strings.CutSuffix(number, u.unit); has {
			number = strings.TrimSpace(rest)
			factor = u.bytes
			break
		}
	}
	x, ok := parseNumber(number)
	return x * factor, ok && !math.IsInf(x*factor, 0)
}

// DurationExamples says what a duration looks like, for error messages.
const DurationExamples = "a duration such as 250ms, 30s, 15min, 1h30m, 2d, or 30 for seconds"

var (
	// unitSpaces matches spaces between a number and its unit, or between a unit and the next number.
	unitSpaces = regexp.MustCompile(`([0-9]) +([a-zµ])|([a-z]) +([0-9])`)
	// leadingDays matches the days of a duration, and what follows them.
	leadingDays = regexp.MustCompile(`^([0-9.]+)d([0-9].*[a-z])?$`)
)

// ParseDuration parses a plain number as seconds, and anything else in Go's notation, with min for minutes, d for days,
// and optional spaces as in "1 min 30 s". It returns false if the text is invalid or overflows.
func ParseDuration(text string) (time.Duration, bool) {
	text = strings.TrimSpace(text)
	if compact := unitSpaces.ReplaceAllString(text, "$1$3$2$4"); compact != text {
		return ParseDuration(compact)
	}
	if seconds, ok := parseNumber(text); ok {
		return time.Duration(math.Round(seconds * 1e9)), math.Abs(seconds) < math.MaxInt64/1e9
	}

	if parts := leadingDays.FindStringSubmatch(text); parts != nil {
		days, ok := parseNumber(parts[1])
		if !ok {
			return 0, false
		}
		text = plainNumber(24*days) + "h" + parts[2]
	}
	d, err := time.ParseDuration(minutesUnit.ReplaceAllString(text, "m$1"))
	return d, err == nil
}

var minutesUnit = regexp.MustCompile(`min([0-9]|$)`)

// suspectSeconds is the bare number from which a handler time or a latency is more likely to mean milliseconds.
const suspectSeconds = 20

// millisecondsWarning says what such a number means, or returns "" for any other text.
func millisecondsWarning(text string) string {
	if seconds, isBare := parseNumber(text); !isBare || seconds < suspectSeconds {
		return ""
	}
	return fmt.Sprintf("%[1]s means %[1]s seconds; write %[1]sms, or %[1]ss if you mean that", text)
}
