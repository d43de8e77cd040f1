package migration

import (
	"slices"
	"strings"
)

// annotation is a comment line that is addressed to a migration tool.
type annotation struct {
	kind       annotationKind
	tool       tool // goose or dbmate; "" for the annotations of other tools
	autocommit bool // with annotationUp: the Up part runs without a transaction
}

type annotationKind int

const (
	notAnnotation annotationKind = iota
	annotationUp
	annotationDown
	annotationBoundary // ends a statement
	annotationNoTransaction
	annotationEnvsubOn
	annotationEnvsubOff
	annotationUnknown
)

// maxAnnotationBytes is longer than any annotation, so longer comment lines need no parsing.
const maxAnnotationBytes = 200

var gooseAnnotations = map[string]annotationKind{
	"up": annotationUp, "down": annotationDown, "statementbegin": annotationBoundary, "statementend": annotationBoundary,
	"no transaction": annotationNoTransaction, "envsub on": annotationEnvsubOn, "envsub off": annotationEnvsubOff,
}

// otherDownAnnotations are the comments that begin the Down part in files of sql-migrate, tern, Play
// Evolutions, MyBatis Migrations and node-pg-migrate. Such files are read as plain SQL, without
// their Down part.
var otherDownAnnotations = []string{"+migrate down", "+migrate down notransaction", "create above / drop below", "!downs", "//@undo", "down migration"}

// parseAnnotation parses a line that begins with "--".
func parseAnnotation(line string) annotation {
	line = strings.Trim(line, "- \t\r")
	if line == "" || len(line) > maxAnnotationBytes {
		return annotation{}
	}
	words := strings.Fields(strings.ToLower(line))
	text := strings.Join(words, " ")
	switch first, rest, _ := strings.Cut(text, " "); {
	case first == "+goose":
		kind, known := gooseAnnotations[rest]
		if !known {
			kind = annotationUnknown
		}
		return annotation{kind: kind, tool: goose}
	case first == "migrate:up":
		return annotation{kind: annotationUp, tool: dbmate, autocommit: slices.Contains(words, "transaction:false")}
	case first == "migrate:down":
		return annotation{kind: annotationDown, tool: dbmate}
	case slices.Contains(otherDownAnnotations, text):
		return annotation{kind: annotationDown}
	case first == "+migrate" && strings.HasPrefix(rest, "up"), text == "!ups", text == "up migration":
		return annotation{kind: annotationUp}
	default:
		return annotation{}
	}
}
