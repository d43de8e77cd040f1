package envelope

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
)

// PlainText is a string value of a JSON document that a service may store as it is.
type PlainText struct {
	Path string // a JSON pointer, such as /order/note
	End  int    // the offset of its closing quote
}

// parsedText matches the start of a UUID or a time, and a number. A service would fail to parse those, and never send
// them to its database.
var parsedText = regexp.MustCompile(`^(?:[[:xdigit:]]{8}-[[:xdigit:]]{4}-|\d{4}-\d\d-\d\d|[\d.-]+$)`)

var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

// PlainTexts returns the plain texts of a JSON document, in their order. Any other body has none.
func PlainTexts(body []byte) []PlainText {
	if !json.Valid(body) {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	return appendPlainTexts(nil, d, "")
}

// appendPlainTexts reads the next value of a valid document, so no token has an error.
func appendPlainTexts(texts []PlainText, d *json.Decoder, path string) []PlainText {
	token, _ := d.Token()
	if text, isString := token.(string); isString && !parsedText.MatchString(text) {
		return append(texts, PlainText{Path: path, End: int(d.InputOffset()) - 1})
	}
	opening, hasElements := token.(json.Delim)
	if !hasElements {
		return texts
	}
	for i := 0; d.More(); i++ {
		name := strconv.Itoa(i)
		if opening == '{' {
			key, _ := d.Token()
			name, _ = key.(string)
		}
		texts = appendPlainTexts(texts, d, path+"/"+pointerEscaper.Replace(name))
	}
	_, _ = d.Token() // the closing bracket
	return texts
}
