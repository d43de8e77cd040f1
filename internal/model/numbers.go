package model

import (
	"math"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/broker/topology"
)

// RoundedUp rounds a positive number up to two significant digits.
func RoundedUp(x float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(x))-1)
	units := math.Ceil(x/unit - 1e-9) // a floating-point error must not raise a number that is already round
	// Formatting and parsing turns a product such as 0.30000000000000004 into 0.3, and cannot fail.
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(units*unit, 'g', 2, 64), 64)
	return rounded
}

// InstancesText formats a number of instances with its noun.
func InstancesText(n int) string {
	if n == 1 {
		return "1 instance"
	}
	return format.Count(n) + " instances"
}

// DelayNames formats delays as "30s, 5m".
func DelayNames(delays []time.Duration) string {
	names := make([]string, len(delays))
	for i, d := range delays {
		names[i] = topology.TierName(d)
	}
	return strings.Join(names, ", ")
}

// RetriesText describes retry settings.
func RetriesText(delays []time.Duration, attempts int) string {
	if attempts == 1 {
		return "no retries"
	}
	return "delays of " + DelayNames(delays) + " with " + strconv.Itoa(attempts) + " attempts"
}

// Seconds converts a number of seconds to a duration.
func Seconds(x float64) time.Duration { return time.Duration(x * float64(time.Second)) }
