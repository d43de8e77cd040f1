package textfile_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"spillway/internal/input/textfile"
)

func TestText_encodings(t *testing.T) {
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
		"in UTF-16 without a mark":  utf16(want, false),
		"in UTF-16, both":           utf16(want, true),
		"in UTF-16 of Windows":      "\xff\xfe" + utf16("größe: 1\r\n\r\nname: x", false),
		"in UTF-32":                 "\xff\xfe\x00\x00" + utf32(want),
	} {
		if got, err := textfile.Bytes([]byte(saved)); err != nil || string(got) != want {
			t.Errorf("%s: %q, error %v", name, got, err)
		}
		slow := textfile.Text(iotest.OneByteReader(strings.NewReader(saved)))
		if got, err := io.ReadAll(slow); err != nil || string(got) != want {
			t.Errorf("%s, byte by byte: %q, error %v", name, got, err)
		}
	}
}

func TestText_keepsShortAndInvalidInput(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "a", "ab", "\xe4\xf6\xfc", "\n"} {
		if got, err := textfile.Bytes([]byte(text)); err != nil || string(got) != text {
			t.Errorf("%q: %q, error %v", text, got, err)
		}
	}
}

func TestText_rejectsBinaryFormats(t *testing.T) {
	t.Parallel()
	_, err := textfile.Bytes([]byte("PK\x03\x04\x14\x00"))
	if !errors.Is(err, textfile.ErrNotText) || !strings.Contains(err.Error(), "save the sheet as CSV") {
		t.Errorf("error %v, want that it is a workbook, and what to do", err)
	}
}

// utf16 and utf32 encode characters of the Basic Multilingual Plane.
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

func utf32(text string) string {
	var b strings.Builder
	for _, c := range text {
		b.Write([]byte{byte(c), byte(c >> 8), 0, 0})
	}
	return b.String()
}

func FuzzBytesAreWhatTextReads(f *testing.F) {
	for _, seed := range []string{"", "a\n", "\ufeffa", "\ufeff\ufeffa", "\ufeffa\r\n", "a\x00", "a\x00b\x00c\x00", "\x00a", "\x1f\x8b", "\xff\xfe"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, saved string) {
		want, wantErr := io.ReadAll(textfile.Text(strings.NewReader(saved)))
		data := []byte(saved)
		if got, err := textfile.Bytes(data); string(got) != string(want) || (err == nil) != (wantErr == nil) || string(data) != saved {
			t.Errorf("%q gives %q, %v and is %q then; want %q, %v", saved, got, err, data, want, wantErr)
		}
	})
}
