package frame_test

import (
	"testing"

	"spillway/internal/broker/rabbit/frame"
)

func TestTextOf_findsHeader(t *testing.T) {
	t.Parallel()
	fields := "\x02idS\x00\x00\x00\x03abc" + "\x01nl\x00\x00\x00\x00\x00\x00\x00\x07" + "\x05emptyS\x00\x00\x00\x00"
	raw := "\x00\x3c\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x20\x00\x00\x00\x00" + string(rune(len(fields))) + fields
	for name, want := range map[string]string{"id": "abc", "n": "", "empty": "", "other": ""} {
		if got := frame.TextOf(raw, name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	if got := frame.TextOf(raw[:len(raw)-3], "id"); got != "" {
		t.Errorf("a header that is torn gives %q", got)
	}
}
