package profile

import (
	"strings"
	"testing"
)

func TestKeyFormatNeedsKey(t *testing.T) {
	t.Parallel()
	for effect, valid := range map[string]bool{
		"{kind: http, key_format: bare}":             true,
		"{kind: http, key_format: bare, key: false}": false,
		"{key_format: bare}":                         false,
	} {
		_, err := Parse(Source{Data: []byte("name: a\nload: {rate: 5, duration: 1s}\neffect: " + effect)}, nil)
		if valid != (err == nil) || (err != nil && !strings.Contains(err.Error(), "effect.key_format")) {
			t.Errorf("effect: %s gives %v, want valid = %t", effect, err, valid)
		}
	}
}
