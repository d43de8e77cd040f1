package frame

import "strings"

// Baggage is what a message has beyond what Publish names, for a copy that is to have it, too. A user id is not in it: the broker takes
// nobody's but that of the connection.
type Baggage struct {
	ContentEncoding string
	ReplyTo         string
	AppID           string
	Priority        byte
	Fields          string // headers, as they stand on the wire
}

// BaggageOf reads it off a content header, see Header.Raw. Headers that drop names are left out.
func BaggageOf(raw string, drop func(key string) bool) (Baggage, error) {
	var h Header
	err := h.Read(raw, nobody{})
	if err != nil {
		return Baggage{}, err
	}
	h.others.Fields, err = fieldsBut(h.others.Fields, drop)
	return h.others, err
}

// fieldsBut returns the entries of a table without those that drop names.
func fieldsBut(table string, drop func(key string) bool) (string, error) {
	var kept strings.Builder
	r := reader{rest: table}
	for len(r.rest) > 0 && r.err == nil {
		from := r.rest
		key := r.short()
		r.field(key, nobody{})
		if r.err == nil && !drop(key) {
			kept.WriteString(from[:len(from)-len(r.rest)])
		}
	}
	return kept.String(), r.err
}

// nobody hears of no field.
type nobody struct{}

func (nobody) Text(string, string)   {}
func (nobody) Integer(string, int64) {}
