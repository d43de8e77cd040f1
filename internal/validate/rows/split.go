package rows

import (
	"encoding/json"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file splits the value of a column into fields, so that one part of it can vary while the others are
// compared. For example, {"at": "2026-01-02", "tags": ["a", "b"], "stock": {"sku-17": 5}} has these fields:
//
//	path      part     atoms
//	/at       content  <time>
//	/at       times    2026-01-02
//	/tags     layout   ["a","b"]
//	/tags/*   content  a and b
//	/stock/*  content  5, with the key "sku-17: "

// fieldID identifies a part of a column.
type fieldID struct {
	column string
	path   string // within a document or an array, such as /lines/*/count
	part   part
}

// part is the aspect of a column that a field holds.
type part uint8

const (
	content part = iota // the values, with a placeholder for each time
	times               // the times within them
	layout              // the whole text of a list or of an object in it, which shows how its values are arranged

	// table.addItem makes these two from the table's keys.
	seededKey // the content of a key in a seeded row, which no sequence renumbers
	parent    // what a foreign key refers to

	// These two have no values. A Variation records under them whether a count varies.
	rowCount // the number of rows
	commits  // the number of commits in which each message wrote the column
)

// atom is one value of a field. A field of an array or a list has several in one row.
type atom struct {
	key      string // the map keys that its path replaces with *, or ""; see isMapKey
	text     string
	number   float64 // for a time, its seconds since 1970
	isNumber bool
}

// splitter collects the fields of one column.
type splitter struct {
	column string
	fields map[fieldID][]atom
}

// maxDepth is the nesting beyond which a document is compared as one text.
const maxDepth = 32

// splitValue returns the fields of a value of the given type.
func splitValue(column, typ, text string) map[fieldID][]atom {
	s := splitter{column, map[fieldID][]atom{}}
	if strings.HasSuffix(typ, "[]") {
		s.addValue("", "", arrayItems(text), 0)
		s.addAtom("", layout, atom{text: layoutText(text)})
	} else {
		s.addValue("", "", text, 0)
	}
	return s.fields
}

func (s *splitter) addAtom(path string, p part, a atom) {
	id := fieldID{s.column, path, p}
	s.fields[id] = append(s.fields[id], a)
}

// addValue adds a value as encoding/json decodes it. A string that contains JSON is decoded in turn. key becomes
// atom.key of each atom that is added.
func (s *splitter) addValue(path, key string, value any, depth int) {
	switch v := value.(type) {
	case string:
		if document, ok := parseDocument(v); ok && depth < maxDepth {
			s.addValue(path, key, document, depth+1)
		} else {
			s.addText(path, key, v)
		}
	case map[string]any:
		s.addObject(path, key, v, depth)
	case []any:
		s.addArray(path, key, v, depth)
	case json.Number:
		s.addText(path, key, v.String())
	default: // a boolean or null
		s.addAtom(path, content, atom{key: key, text: encodeJSON(v)})
	}
}

func (s *splitter) addObject(path, key string, members map[string]any, depth int) {
	if len(members) == 0 || depth >= maxDepth {
		s.addAtom(path, content, atom{key: key, text: encodeJSON(members)})
		return
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if isMapKey(name) {
			mapKey := s.extractTimes(path+"/*", key, name) // a map may be keyed by date
			s.addValue(path+"/*", key+mapKey+": ", members[name], depth+1)
		} else {
			s.addValue(path+"/"+name, key, members[name], depth+1)
		}
	}
}

func (s *splitter) addArray(path, key string, items []any, depth int) {
	if len(items) == 0 || depth >= maxDepth {
		s.addAtom(path, content, atom{key: key, text: encodeJSON(items)})
		return
	}
	s.addAtom(path, layout, atom{key: key, text: layoutText(encodeJSON(items))})
	for _, item := range items {
		s.addValue(path+"/*", key, item, depth+1)
		// The fields of the members do not show which values were in the same object, such as a SKU and its count.
		if _, isObject := item.(map[string]any); isObject {
			s.addAtom(path+"/*", layout, atom{key: key, text: layoutText(encodeJSON(item))})
		}
	}
}

// isMapKey reports whether a name in a JSON object is the key of a map, such as an id, and not the
// name of a member. All keys share one path, since each would otherwise make a field of its own.
func isMapKey(name string) bool {
	isData := strings.LastIndexAny(name, "@ /") > 0 // such as a mail address, but not "@type"
	looksLikeID := strings.ContainsAny(name, "0123456789") && !memberName.MatchString(name)
	return isData || looksLikeID
}

var memberName = regexp.MustCompile(`^[A-Za-z_]+\d[A-Za-z_]*$`) // such as line2 or utf8Name

// addText adds a text. If it has delimiters, it is a list of items.
func (s *splitter) addText(path, key, text string) {
	if digits, isNumber := plainNumber(text); isNumber {
		number, _ := strconv.ParseFloat(digits, 64) // beyond the range, it is infinite
		s.addAtom(path, content, atom{key: key, text: digits, number: number, isNumber: !math.IsInf(number, 0)})
		return
	}
	text = s.extractTimes(path, key, text)
	if !strings.ContainsAny(text, delimiters) {
		s.addAtom(path, content, atom{key: key, text: text})
		return
	}
	s.addAtom(path, layout, atom{key: key, text: text})
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(delimiters, r) }) {
		s.addAtom(path, content, atom{key: key, text: item})
	}
}

// extractTimes adds the times in a text to a field of their own, and returns the text with <time> in their place.
func (s *splitter) extractTimes(path, key, text string) string {
	if strings.Count(text, "-") < 2 { // a date has two hyphens; this spares most values the slow pattern
		return text
	}
	return timePattern.ReplaceAllStringFunc(text, func(found string) string {
		seconds, ok := parseTime(found)
		if !ok {
			return found
		}
		s.addAtom(path, times, atom{key: key, text: found, number: seconds, isNumber: true})
		return "<time>"
	})
}

const delimiters = ",;|\n"

var (
	numberPattern = regexp.MustCompile(`^-?(\$[\d,]+|\d+)(\.\d+)?([eE][+-]?\d+)?$`) // also money
	longFraction  = regexp.MustCompile(`\d+\.\d{9,}`)                               // taken for a floating-point number
	arrayItem     = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[^{},]+`)
	arrayEscape   = regexp.MustCompile(`(?s)\\(.)`)
	uuidPattern   = regexp.MustCompile(`[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}`)
)

// plainNumber returns a number without a currency sign, and without zeros at the end of its fraction.
func plainNumber(text string) (digits string, isNumber bool) {
	if _, err := strconv.ParseUint(text, 10, 64); err == nil {
		return text, true
	}
	if !numberPattern.MatchString(text) {
		return "", false
	}
	digits = strings.ReplaceAll(strings.ReplaceAll(text, "$", ""), ",", "")
	if strings.Contains(digits, ".") && !strings.ContainsAny(digits, "eE") {
		digits = strings.TrimSuffix(strings.TrimRight(digits, "0"), ".")
	}
	return digits, true
}

// layoutText returns a text without its times, and with its floating-point numbers rounded. Other
// fields compare those values.
func layoutText(text string) string {
	return longFraction.ReplaceAllStringFunc(timePattern.ReplaceAllString(text, "<time>"), func(digits string) string {
		number, _ := strconv.ParseFloat(digits, 64) // the pattern has only numbers
		return strconv.FormatFloat(number, 'g', 8, 64)
	})
}

// arrayItems returns the items of an array in PostgreSQL's text format, of any number of dimensions.
func arrayItems(text string) (items []any) {
	for _, item := range arrayItem.FindAllString(text, -1) {
		if len(item) > 1 && item[0] == '"' {
			item = arrayEscape.ReplaceAllString(item[1:len(item)-1], "$1")
		}
		items = append(items, item)
	}
	return items
}

// parseDocument parses a JSON object or array.
func parseDocument(text string) (document any, ok bool) {
	opensDocument := strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[")
	if !opensDocument || !json.Valid([]byte(text)) {
		return nil, false
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&document)
	return document, err == nil
}

// encodeJSON returns a decoded value as JSON, with sorted keys.
func encodeJSON(value any) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // it was decoded from JSON
	return strings.TrimSuffix(b.String(), "\n")
}
