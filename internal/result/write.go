package result

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/sys/wholefile"
)

// Write writes dir/result.json atomically, and sets r.Schema and r.Dir. It changes nothing else in
// r. A NaN or an infinity in a field that cannot be null is an error.
func Write(dir string, r *Result) error {
	path := filepath.Join(dir, FileResult)
	r.Schema = Schema
	text, err := json.Marshal(r, jsonOptions, jsontext.WithIndent("  "))
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}

	r.Dir = dir
	return wholefile.Write(path, append(text, '\n'))
}

// jsonOptions are those of encoding/json, which sorts map keys and replaces invalid UTF-8, except
// that a nil list or map is written as an empty one.
var jsonOptions = json.JoinOptions(
	jsonv1.DefaultOptionsV1(),
	json.FormatNilSliceAsNull(false),
	json.FormatNilMapAsNull(false),
	jsonv1.ReportErrorsWithLegacySemantics(false), // errors name the path
	jsontext.EscapeForHTML(false),                 // the caller's encoder decides
)

// unknownValues writes null for a measure that is not finite, and for the lists and maps in which
// nil means unknown.
var unknownValues = json.JoinMarshalers(
	nullIf(func(_ *jsontext.Encoder, x *float64) bool { return x != nil && Number(*x) == nil }),
	nullIf(isNilMap[*Class]),
	nullIf(isNilMap[*Queue]),
	nullIf(isNilList[QueueAtEnd]),
	nullIf(isNilList[Effects]),
	nullIf(isNilList[ServiceConsumer]),
	nullIf(isNilList[ServicePublishes]),
	nullIf(isNilList[DatabaseWait]),
	nullIf(isNilList[Statement]),
	nullIf(isNilList[Table]),
)

func isNilMap[E any](_ *jsontext.Encoder, m map[string]E) bool { return m == nil }

func isNilList[E any](_ *jsontext.Encoder, list []E) bool { return list == nil }

func nullIf[T any](isUnknown func(*jsontext.Encoder, T) bool) *json.Marshalers {
	return json.MarshalToFunc(func(e *jsontext.Encoder, value *T) error {
		if isUnknown(e, *value) {
			return e.WriteToken(jsontext.Null)
		}
		return errors.ErrUnsupported // selects the default form
	})
}

// MarshalJSON writes the form of result.json, also of a result that was never saved.
func (r *Result) MarshalJSON() ([]byte, error) {
	type plain Result // the same fields without this method, to avoid recursion
	return marshalAt(r, "", (*plain)(r))
}

// MessagesJSON returns the key "messages" of result.json.
func MessagesJSON(r *Result) jsonv1.RawMessage {
	text, _ := marshalAt(r, "messages.", &r.Messages) // counts always encode
	return text
}

// marshalAt encodes the part of r whose paths have a prefix, with null for the counts that were not measured.
func marshalAt(r *Result, prefix string, part any) ([]byte, error) {
	notMeasured := nullIf(func(e *jsontext.Encoder, _ int64) bool {
		return len(r.NotMeasured) > 0 && !r.Known(prefix+strings.Join(slices.Collect(e.StackPointer().Tokens()), "."))
	})
	return json.Marshal(part, jsonOptions, json.WithMarshalers(json.JoinMarshalers(notMeasured, unknownValues)))
}

// MarshalJSON writes the form of result.json, also in the answer of a search or a sweep.
func (b *Bottleneck) MarshalJSON() ([]byte, error) {
	type plain Bottleneck
	return json.Marshal((*plain)(b), jsonOptions, json.WithMarshalers(unknownValues))
}

// MarshalJSON writes the form of result.json, also in the answer of a search.
func (a *Advice) MarshalJSON() ([]byte, error) {
	type plain Advice
	return json.Marshal((*plain)(a), jsonOptions, json.WithMarshalers(unknownValues))
}
