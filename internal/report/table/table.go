// Package table builds the rows that several formats of an answer show. Its cells are plain text,
// which each format escapes and aligns in its own way.
package table

import (
	"strings"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Or formats a value, or returns missing for nil.
func Or(missing string, x *float64, text func(float64) string) string {
	if x == nil {
		return missing
	}
	return text(*x)
}

// OrDash formats a value, or returns "-" for nil.
func OrDash(x *float64, text func(float64) string) string { return Or("-", x, text) }

// RateCells returns the goodput and the p50, p95 and p99 of a rate that a search has tested.
func RateCells(p search.RatePoint, missing string) []string {
	cells := []string{Or(missing, p.Goodput, result.NumberText)}
	for _, key := range []string{"p50", "p95", "p99"} {
		cells = append(cells, p.PercentileText(key, missing))
	}
	return cells
}

// Bottleneck returns the label of a bottleneck, or "-" for nil.
func Bottleneck(b *result.Bottleneck) string {
	if b == nil {
		return "-"
	}
	return b.Label()
}

// SetFlags returns settings as flags for a shell.
func SetFlags(sets []string) string {
	flags := make([]string, len(sets))
	for i, set := range sets {
		flags[i] = "--set " + profile.ShellWord(set)
	}
	return strings.Join(flags, " ")
}
