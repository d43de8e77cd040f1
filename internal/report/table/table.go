// Package table builds the rows that several formats of an answer show. Its cells are plain text,
// which each format escapes and aligns in its own way.
package table

import "spillway/internal/result"

// OrDash formats a value, or returns "-" for nil.
func OrDash(x *float64, text func(float64) string) string {
	if x == nil {
		return "-"
	}
	return text(*x)
}

// Bottleneck returns the label of a bottleneck, or "-" for nil.
func Bottleneck(b *result.Bottleneck) string {
	if b == nil {
		return "-"
	}
	return b.Label()
}
