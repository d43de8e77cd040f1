// Package format formats the percentages, counts, rates and sizes in answers and reports. Durations
// and other numbers are formatted by result.DurationText and result.NumberText.
package format

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Percent formats a fraction without decimals, such as "95 %".
func Percent(x float64) string { return fmt.Sprintf("%.0f %%", 100*x) }

// Arrivals describes the messages of a profile.Load.ArrivalProcess.
func Arrivals(process string) string {
	return map[string]string{
		profile.ArrivalsConstant: "evenly spaced",
		profile.ArrivalsPoisson:  "arriving at random",
		profile.PartReplay:       "arriving as recorded",
	}[process]
}

// Share formats a part of a total, such as "12.5 %". It shows 0 % or 100 % only for exactly 0 or 1.
func Share(x float64) string {
	switch {
	case x == 0 || x == 1:
		return Percent(x)
	case x > 0 && x < 0.001:
		return "< 0.1 %"
	case x > 0.999 && x < 1:
		return "> 99.9 %"
	}
	return fmt.Sprintf("%.1f %%", 100*x)
}

// Change formats a signed relative change, such as "+9.5 %". A change from zero has no percentage.
func Change(x float64) string {
	switch {
	case math.IsInf(x, 0) || math.IsNaN(x):
		return "from 0"
	case math.Abs(x) < 0.0005:
		return "0.0 %"
	}
	return fmt.Sprintf("%+.1f %%", 100*x)
}

// Magnitude formats the size of a relative change, such as "1.2 %". From 1,000 % on it gives a
// factor, such as "11 times".
func Magnitude(x float64) string {
	switch {
	case math.IsInf(x, 0) || math.IsNaN(x):
		return "unknown"
	case x >= 10:
		return fmt.Sprintf("%.0f times", x+1)
	}
	return fmt.Sprintf("%.1f %%", 100*x)
}

// Count rounds to an integer and groups the digits, such as "18,001".
func Count[T int | int64 | float64](n T) string { return result.NumberText(math.Round(float64(n))) }

// Rate formats messages per second, such as "1,700 msg/s".
func Rate(perSecond float64) string { return result.NumberText(perSecond) + " msg/s" }

// Bytes formats a size with a decimal unit, such as "1.5 GB".
func Bytes(n float64) string {
	units := []string{"B", "kB", "MB", "GB", "TB"}
	i := 0
	for ; n >= 1000 && i < len(units)-1; i++ {
		n /= 1000
	}
	return fmt.Sprintf("%.3g %s", n, units[i])
}

// Exact formats a number without rounding, grouping or an exponent, for flags and directory names.
func Exact(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// Clauses joins the texts that are not empty with semicolons, which replace their full stops.
func Clauses(texts ...string) string {
	texts = slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
	return strings.ReplaceAll(strings.Join(texts, "; "), ".; ", "; ")
}

// maxListed is the number of run ids that the text lists. A sweep has dozens, and the JSON has them
// all.
const maxListed = 4

// TruncatedList joins the first few ids, and counts the others.
func TruncatedList(ids []string) string { return result.FirstFew(ids, maxListed) }

// SurvivedOutage formats the seconds of profile.Profile.SurvivedOutage. Jitter and slow calls change them a little. A
// circuit breaker holds messages back, so that they survive longer.
func SurvivedOutage(seconds float64, hasBreaker bool) string {
	if hasBreaker {
		return "at least " + result.DurationText(seconds)
	}
	return "about " + result.DurationText(seconds)
}

// RoundDuration formats seconds as a whole number of hours, minutes or seconds if it can, such as "2
// h". It suits durations that a user has given.
func RoundDuration(s float64) string {
	for _, unit := range []struct {
		seconds float64
		name    string
	}{{3600, " h"}, {60, " min"}, {1, " s"}} {
		if n := s / unit.seconds; n >= 1 && n == float64(int64(n)) {
			return Count(n) + unit.name
		}
	}
	return result.DurationText(s)
}

// Limit formats the limit of a threshold without its operator.
func Limit(t profile.Threshold) string {
	if profile.IsTime(t.Path) {
		return RoundDuration(t.Value)
	}
	return cmp.Or(t.Word, result.ValueText(t.Path, t.Value))
}
