package report

import (
	"strings"

	"spillway/internal/result"
)

// Note is a labelled sentence.
type Note struct {
	Label string `json:"label"`
	Text  string `json:"text"`
	Code  string `json:"code"` // flags to try; may be empty
}

// noteList builds notes.
type noteList []Note

// add appends a clause as a sentence, unless it is empty.
func (l *noteList) add(label, clause string) {
	if clause != "" {
		*l = append(*l, Note{Label: label, Text: asSentence(clause)})
	}
}

// asSentence capitalises a clause and ends it with a full stop.
func asSentence(text string) string { return strings.TrimSuffix(result.Capitalised(text), ".") + "." }
