package textfile_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"spillway/internal/input/textfile"
)

func TestBytes_encodings(t *testing.T) {
	t.Parallel()
	const want = "größe: 1\n\nname: x"
	for name, saved := range map[string]string{
		"as it is":                  want,
		"with a byte order mark":    "\ufeff" + want,
		"with the ends of Windows":  "größe: 1\r\n\r\nname: x",
		"with the ends of old Macs": "größe: 1\r\rname: x",
		"with ends of both kinds":   "größe: 1\r\n\nname: x",
		"in UTF-16":                 "\xff\xfe" + utf16(want, false),
		"in UTF-16, the other way":  "\xfe\xff" + utf16(want, true),
		"in UTF-16 of Windows":      "\xff\xfe" + utf16("größe: 1\r\n\r\nname: x", false),
	} {
		if got := textfile.Bytes([]byte(saved)); string(got) != want {
			t.Errorf("%s: %q", name, got)
		}
		if got, err := io.ReadAll(textfile.Text(iotest.OneByteReader(strings.NewReader(saved)))); err != nil || string(got) != want {
			t.Errorf("%s, byte by byte: %q, error %v", name, got, err)
		}
	}
}

func TestBytes_keepsShortAndInvalidInput(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "a", "ab", "\xe4\xf6\xfc", "\xef\xbb", "\n"} {
		if got := textfile.Bytes([]byte(text)); string(got) != text {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func TestJSON_namesTheFormsThatAreRead(t *testing.T) {
	t.Parallel()
	var got []int
	if err := textfile.JSON([]byte("\xff\xfe"+utf16("[12]\r\n", false)), &got); err != nil || len(got) != 1 || got[0] != 12 {
		t.Errorf("with a byte order mark: %v, error %v", got, err)
	}
	if err := textfile.JSON([]byte(utf16("[12]", false)), &got); !errors.Is(err, textfile.ErrNotText) {
		t.Errorf("without one: error %v, want %v", err, textfile.ErrNotText)
	}
}

// utf16 encodes characters of the Basic Multilingual Plane.
func utf16(text string, big bool) string {
	var b strings.Builder
	for _, c := range text {
		if big {
			b.Write([]byte{byte(c >> 8), byte(c)})
		} else {
			b.Write([]byte{byte(c), byte(c >> 8)})
		}
	}
	return b.String()
}
