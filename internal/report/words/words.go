// Package words has the phrases that the documents of several commands share. They are plain text, which each format
// escapes.
package words

import (
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// OrDash formats a value, or returns document.NoValue for nil.
func OrDash(x *float64, text func(float64) string) string { return Or(document.NoValue, x, text) }

// Or formats a value, or returns missing for nil.
func Or(missing string, x *float64, text func(float64) string) string {
	if x == nil {
		return missing
	}
	return text(*x)
}

// SetFlags returns settings as flags for a shell.
func SetFlags(sets []string) string {
	flags := make([]string, len(sets))
	for i, set := range sets {
		flags[i] = "--set " + profile.ShellWord(set)
	}
	return strings.Join(flags, " ")
}

var operatorSigns = strings.NewReplacer("<=", "≤", ">=", "≥", "==", "=")

// Limit formats the operator and the limit of a threshold, such as "< 2 s". It returns "" for the zero value.
func Limit(t profile.Threshold) string {
	if t.Op == "" {
		return ""
	}
	return operatorSigns.Replace(t.Op) + " " + format.Limit(t)
}

// Threshold returns an expression in words, such as "Confirm latency p99 < 1 s". Any other text is its own name.
func Threshold(expression string) string {
	t, err := profile.ParseThreshold(expression)
	if err != nil {
		return expression
	}
	return result.NameOf(t.Path) + " " + Limit(t)
}

// ToneOf returns the colour of an objective's outcome.
func ToneOf(o result.ThresholdOutcome) document.Tone {
	switch {
	case o.OK:
		return document.Good
	case o.Undecided:
		return document.Warn
	default:
		return document.Bad
	}
}
