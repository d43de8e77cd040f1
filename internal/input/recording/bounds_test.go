package recording

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/input/textfile"
)

func TestAReplayIsReadWithinItsBounds(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name, text string
		times      int
		bytes      int64
		want       error
	}{
		{"as many arrivals as allowed", "1\n2\n3\n", 3, 100, nil},
		{"one more", "1\n2\n3\n4\n", 3, 100, ErrLongReplay},
		{"as many bytes as allowed", "1\n2\n3\n", 9, 6, nil},
		{"one more", "1\n2\n3\n\n", 9, 6, ErrLongReplay},
		{"comments count as bytes", strings.Repeat("#\n", 100), 9, 50, ErrLongReplay},
		{"a line without end", "1\n" + strings.Repeat("2", 1<<17), 9, 1 << 20, textfile.ErrLongLine},
	} {
		s := source{from: strings.NewReader(row.text), maxBytes: row.bytes, maxArrivals: row.times, maxSpan: maxReplaySpan}
		found, err := s.read("")
		if !errors.Is(err, row.want) || (err == nil && len(found.Arrivals.Times) != 3) {
			t.Errorf("%s: %+v, error %v, want %v", row.name, found.Arrivals, err, row.want)
		}
	}
}

func TestRead_namesTheFormsThatAreRead(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"a workbook":            "PK\x03\x04\x14\x00",
		"UTF-16 without a mark": "1\x00\n\x002\x00\n\x00",
	} {
		if _, err := Read(strings.NewReader(text), ""); !errors.Is(err, textfile.ErrNotText) || !strings.Contains(err.Error(), "save it as CSV") {
			t.Errorf("%s: error %v, want %v", name, err, textfile.ErrNotText)
		}
	}
}
