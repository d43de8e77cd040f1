package recording_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/recording"
)

func TestReadArrivalsReadsPsqlTables(t *testing.T) {
	t.Parallel()
	want := []time.Duration{0, 250 * time.Millisecond, time.Second}
	for name, table := range map[string]string{
		"one column":  "        created_at         \n---------------------------\n 2026-03-01 12:00:00+00\n 2026-03-01 12:00:00.25+00\n 2026-03-01 12:00:01+00\n(3 rows)\n\n",
		"two columns": " id |       created_at       \n----+------------------------\n  9 | 2026-03-01 12:00:00\n 10 | 2026-03-01 12:00:00.25\n 11 | 2026-03-01 12:00:01\n(3 rows)\n\n",
		"numbers":     " time \n------\n    0\n 0.25\n    1\n(3 rows)\n",
	} {
		if got, err := recording.ReadArrivals(strings.NewReader(table), ""); err != nil || !slices.Equal(got.Times, want) {
			t.Errorf("%s: %v, error %v", name, got.Times, err)
		}
	}
	if _, err := recording.ReadArrivals(strings.NewReader("time\n0\n---\n1\n"), ""); !errors.Is(err, recording.ErrBadTime) {
		t.Errorf("dashes for a missing time: error %v", err)
	}
}
