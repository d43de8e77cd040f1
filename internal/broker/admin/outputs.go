package admin

import (
	"bytes"
	"encoding/json"
	"maps"
	"strings"
)

// Outputs says which places that the profile does not name hold the output of a user's service, and so
// hide no missing message. The zero value knows of none.
type Outputs struct {
	Declared  []string // names of topics, streams or queues; see service.outputs
	Steady    Fills    // the topics that filled under steady load; only read
	Learnt    Fills    // unless nil, the search always runs, and stores here what it finds
	BodyBytes int      // the usual length of a message's body
}

// Searching is a Hosting namespace whose Read searches the places that the profile does not name.
type Searching interface {
	// SetOutputs must precede Read.
	SetOutputs(Outputs)
}

// Record is a record of a topic.
type Record struct {
	Key, Value []byte
	Headers    map[string][]byte
}

// Fills has what each topic has received during a run, but for the topics that a consumer group reads.
type Fills map[string]*Fill

// Filled returns the topics that have a record for at least every other one of the messages. One that fills
// only a little may take the messages that failed once.
func (fs Fills) Filled(messages int64) Fills {
	filled := maps.Clone(fs)
	maps.DeleteFunc(filled, func(_ string, f *Fill) bool { return 2*f.records < messages })
	return filled
}

// Fill describes the records of a topic, so that a copy of a failed message stands out among them.
type Fill struct {
	records int64
	longest int
	values  map[string]map[string]bool // by field; more than maxValues mean any value
}

// Limits of a Fill. What exceeds maxFields counts as unusual.
const (
	maxFields     = 1000
	maxValues     = 8 // more than a status has when nothing fails
	maxValueBytes = 64
)

func (fs Fills) add(topic string, r *Record) {
	f := fs[topic]
	if f == nil {
		f = &Fill{values: map[string]map[string]bool{}}
		fs[topic] = f
	}
	f.records++
	f.longest = max(f.longest, r.size())
	for _, field := range r.fields() {
		if f.values[field.path] == nil && len(f.values) < maxFields {
			f.values[field.path] = map[string]bool{}
		}
		if seen := f.values[field.path]; seen != nil && len(seen) <= maxValues {
			seen[field.value] = true
		}
	}
}

// mayBeCopy reports whether a record may keep a failed message. It may if it has more in it than the usual
// ones. If it differs only in a value, such as a status, it must have room for most of a body; a shorter one
// reports a failure, but cannot undo it.
func (f *Fill) mayBeCopy(r *Record, bodyBytes int) bool {
	differs := false
	for _, field := range r.fields() {
		seen := f.values[field.path]
		if seen == nil {
			return true
		}
		isNewValue := len(seen) <= maxValues && !seen[field.value]
		differs = differs || field.path == opaque || isNewValue
	}
	hasRoom := 3*r.size() >= 2*bodyBytes // a copy may lack the template's white space
	return 2*r.size() > 3*f.longest || (differs && hasRoom)
}

func (r *Record) size() int {
	n := len(r.Key) + len(r.Value)
	for _, value := range r.Headers {
		n += len(value)
	}
	return n
}

// field is a header of a record, or a leaf of its JSON value.
type field struct{ path, value string }

// opaque is the path of a value that is not JSON. Such values cannot be compared.
const opaque = "opaque"

func (r *Record) fields() (fields []field) {
	for name, value := range r.Headers {
		fields = append(fields, field{"header:" + generalise(name), generalise(string(value))})
	}
	var document any
	decoder := json.NewDecoder(bytes.NewReader(r.Value))
	decoder.UseNumber()
	if !json.Valid(r.Value) || decoder.Decode(&document) != nil {
		return append(fields, field{path: opaque})
	}
	return appendLeaves(fields, "body:", document)
}

func appendLeaves(fields []field, path string, value any) []field {
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			fields = appendLeaves(fields, path+"/"+generalise(name), member)
		}
	case []any:
		for _, item := range value {
			fields = appendLeaves(fields, path+"/", item)
		}
	case string:
		fields = append(fields, field{path, generalise(value)})
	case json.Number:
		fields = append(fields, field{path, generalise(value.String())})
	default:
		text, _ := json.Marshal(value) // true, false or null
		fields = append(fields, field{path, string(text)})
	}
	return fields
}

// generalise returns one text for all ids, times and long texts, which differ from run to run. Words and
// numbers as short as a status code stay.
func generalise(text string) string {
	const codeBytes = 3
	if len(text) > maxValueBytes || (len(text) > codeBytes && strings.ContainsAny(text, "0123456789")) {
		return "*"
	}
	return text
}
