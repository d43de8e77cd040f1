package envelope

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"spillway/internal/testutil/must"
)

func TestPlainPrefix_findsEveryEscape(t *testing.T) {
	t.Parallel()
	for c := range 256 {
		one := string([]byte{byte(c)})
		plain := c < utf8.RuneSelf && string(must.Get(json.Marshal(one))(t)) == `"`+one+`"`
		for before := range 20 {
			for after := range 10 {
				text, want := strings.Repeat(" ", before)+one+strings.Repeat("~", after), before
				if plain {
					want = len(text)
				}
				if got := plainPrefix(text); got != want {
					t.Fatalf("%q begins with %d plain bytes, want %d", text, got, want)
				}
			}
		}
	}
}
