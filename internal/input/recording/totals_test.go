package recording_test

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/input/recording"
	"spillway/internal/input/textfile"
)

func TestReadArrivals_rejectsRowOfTotals(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		table    string
		arrivals int // 0 if the last row is one of totals
	}{
		"labelled":                        {"id,time\na,0.5\nb,1.25\nTotal,1.75\n", 0},
		"below a column named total":      {"id;time;total\na;1;5\nb;4;5\nSumme:;5;10\n", 0},
		"below dates":                     {"id,time,size\na,2026-03-01T12:00:00Z,1\nTOTAL,,1\n", 0},
		"a sum without a label":           {"0.1\n0.2\n0.3\n0.4\n0.5\n0.6\n0.7\n0.8\n0.9\n1.0\n5.5\n", 0},
		"a late arrival":                  {"0.1\n0.2\n0.3\n0.4\n0.5\n0.6\n0.7\n0.8\n0.9\n1.0\n5.6\n", 11},
		"a sum by chance":                 {"0\n1\n2\n3\n", 4},
		"a value that other rows have":    {"call,time\nsum,1\nlist,2\nsum,3\n", 3},
		"a value in the middle of a file": {"call,time\nlist,1\ntotal,2\nlist,3\n", 3},
	} {
		got, err := recording.ReadArrivals(strings.NewReader(c.table), "")
		if len(got.Times) != c.arrivals || errors.Is(err, textfile.ErrTotals) != (c.arrivals == 0) {
			t.Errorf("%s: %d arrivals and %v, want %d", name, len(got.Times), err, c.arrivals)
		}
	}
}
