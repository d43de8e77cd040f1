package envelope

import (
	"encoding/json"
	"math/bits"
)

// appendText appends a string of JSON.
func appendText(dst []byte, value string) []byte {
	if plainPrefix(value) == len(value) {
		dst = append(dst, '"')
		dst = append(dst, value...)
		return append(dst, '"')
	}
	quoted, err := json.Marshal(value)
	if err != nil { // a string always marshals; kept so that a change of type cannot corrupt a body in silence
		return append(dst, `""`...)
	}
	return append(dst, quoted...)
}

// plainPrefix returns how many bytes stand before the first that encoding/json escapes, or may. It looks at eight in a step.
func plainPrefix(s string) int {
	last := len(s) - 8
	if last < 0 {
		var short uint64 // zeros follow the text, and they are not plain
		for i := range len(s) {
			short |= uint64(s[i]) << (8 * i)
		}
		return bits.TrailingZeros64(special(short)) / 8
	}
	for at := 0; ; at = min(at+8, last) { // the last step overlaps the one before it
		if found := special(word(s[at:])); found != 0 || at == last {
			return at + bits.TrailingZeros64(found)/8
		}
	}
}

// word returns the first eight bytes, the first of them lowest.
func word(s string) uint64 {
	_ = s[7]
	return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 | uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
}

// special sets the top bit of the lowest byte that is not plain, and of none below it. A byte gets that bit when a subtraction takes it below zero.
func special(w uint64) uint64 {
	const each = 0x0101010101010101
	control := w - ' '*each
	quote := ((w | 4*each) ^ '&'*each) - each // " and & differ in one bit
	angle := ((w | 2*each) ^ '>'*each) - each // so do < and >
	backslash := (w ^ '\\'*each) - each
	return (w | control | quote | angle | backslash) & (0x80 * each) // outside ASCII, w has the bit itself
}
