package attribution

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/base64"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// MaxExpanded is how many bytes the compressed parts of one event, call or mail may expand to.
const MaxExpanded = 16 << 20

// Decompress returns the first limit bytes of what gzip or zlib has compressed, and whether there are more.
// Other data is returned as it is. The start of a truncated stream is still useful.
func Decompress(data []byte, limit int) (start []byte, tooLarge bool) {
	var r io.Reader
	var err error
	switch {
	case bytes.HasPrefix(data, []byte("\x1f\x8b")):
		r, err = gzip.NewReader(bytes.NewReader(data))
	case bytes.HasPrefix(data, []byte("\x78")):
		r, err = zlib.NewReader(bytes.NewReader(data))
	}
	if r == nil || err != nil {
		return data, false
	}
	if start, _ = io.ReadAll(io.LimitReader(r, int64(limit)+1)); len(start) == 0 {
		return data, false
	}
	return start[:min(len(start), limit)], len(start) > limit
}

// FindEncoded is Find for a text that may have the escapes of URLs or JSON, or parts in base64, which may be
// compressed. tooLarge means that the parts expand beyond MaxExpanded, and the rest was not searched.
func (n *Names) FindEncoded(text string) (seqs []int64, tooLarge bool) {
	plain := text
	if strings.ContainsAny(text, `%\`) {
		plain = escapes.ReplaceAllStringFunc(text, unescape)
		text += "\n" + plain
	}
	if seqs = n.Find(text); len(seqs) > 0 {
		return seqs, false
	}
	var decoded []byte
	for part := range strings.FieldsFuncSeq(plain, isNotBase64) {
		if len(part) < minBase64 {
			continue
		}
		data, _ := base64.RawStdEncoding.DecodeString(toStandard.Replace(part)) // it returns what precedes an error
		data, exceeds := Decompress(data, max(0, MaxExpanded-len(decoded)))
		decoded = append(append(decoded, data...), '\n')
		if exceeds {
			return n.Find(string(decoded)), true
		}
	}
	return n.Find(string(decoded)), false
}

var (
	// escapes matches the escapes of URLs, forms and JSON. They can hide a key: in "%20order-17", the 0 would
	// seem to be its first character.
	escapes    = regexp.MustCompile(`%[0-9A-Fa-f]{2}|\\u[0-9A-Fa-f]{4}|\\[nrt/]`)
	toStandard = strings.NewReplacer("-", "+", "_", "/")
)

// minBase64 is the length of the shortest key in base64.
const minBase64 = 8

func isNotBase64(r rune) bool {
	isLower := 'a' <= r && r <= 'z'
	isUpper := 'A' <= r && r <= 'Z'
	isDigit := '0' <= r && r <= '9'
	isStandardSymbol := r == '+' || r == '/'
	isURLSymbol := r == '-' || r == '_'
	return !isLower && !isUpper && !isDigit && !isStandardSymbol && !isURLSymbol
}

func unescape(escape string) string {
	if escape == `\/` {
		return "/"
	}
	if code, err := strconv.ParseUint(strings.TrimLeft(escape, `%\u`), 16, 16); err == nil {
		return string(rune(code))
	}
	return " "
}
