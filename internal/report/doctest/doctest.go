// Package doctest renders answers for tests, from their JSON as the commands do.
package doctest

import (
	"strings"
	"testing"

	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/testutil/must"
)

// Document returns the document of the value of an answer.json, and checks that its formats agree.
func Document(t *testing.T, answer any) *document.Document {
	t.Helper()
	stored := must.Get(report.AnswerOf(answer, ""))(t)
	return documenttest.Checked(t, must.Get(stored.Document(""))(t))
}

// Screen returns what a command prints into a pipe.
func Screen(t *testing.T, answer any) string {
	t.Helper()
	return document.Terminal{}.Screen(Document(t, answer))
}

// Text returns what a command prints with --verbose.
func Text(t *testing.T, answer any) string {
	t.Helper()
	return document.Terminal{}.Full(Document(t, answer))
}

// Headline returns the first line of the text.
func Headline(t *testing.T, answer any) string {
	t.Helper()
	first, _, _ := strings.Cut(Text(t, answer), "\n")
	return first
}

// Words returns a text with single spaces for all its padding and line breaks.
func Words(text string) string { return strings.Join(strings.Fields(text), " ") }
