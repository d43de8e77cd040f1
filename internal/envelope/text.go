package envelope

import (
	"encoding/json"
	"strings"
	"unicode/utf8"
)

// appendText appends value as a JSON string.
func appendText(dst []byte, value string) []byte {
	if plainPrefix(value) == len(value) {
		dst = append(dst, '"')
		dst = append(dst, value...)
		return append(dst, '"')
	}
	quoted, _ := json.Marshal(value) // a string always encodes
	return append(dst, quoted...)
}

// plainPrefix returns the length of the longest ASCII prefix of s that encoding/json does not escape.
func plainPrefix(s string) int {
	for i := range len(s) {
		if !isPlain[s[i]] {
			return i
		}
	}
	return len(s)
}

// isPlain marks the ASCII bytes that encoding/json writes unescaped.
var isPlain = func() (plain [256]bool) {
	for c := ' '; c < utf8.RuneSelf; c++ {
		plain[c] = !strings.ContainsRune(`"\<>&`, c)
	}
	return plain
}()
