package gate_test

import (
	"strings"

	"spillway/internal/analysis/gate"
	"spillway/internal/report/document"
	"spillway/internal/report/gatedoc"
)

func answerOf(r *gate.Report) *gate.Answer { return gatedoc.GateAnswer(r, "") }

// headlineOf returns the stored headline, which has every reason.
func headlineOf(r *gate.Report) string { return answerOf(r).Headline }

func notesOf(r *gate.Report) string { return strings.Join(answerOf(r).Notes, "\n") }

func documentOf(r *gate.Report) *document.Document {
	return gatedoc.Gate(answerOf(r), document.Folder{})
}

func screenOf(r *gate.Report) string   { return document.Terminal{}.Screen(documentOf(r)) }
func fullTextOf(r *gate.Report) string { return document.Terminal{}.Full(documentOf(r)) }
func markdownOf(r *gate.Report) string { return document.Markdown(documentOf(r)) }
