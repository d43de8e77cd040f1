package frame_test

import (
	"testing"
	"time"

	"spillway/internal/broker/rabbit/frame"
)

func TestFirstDeath_returnsOldest(t *testing.T) {
	t.Parallel()
	table := func(entries string) string { return "F\x00\x00\x00" + string(rune(len(entries))) + entries }
	later, first := table("\x05countl\x00\x00\x00\x00\x00\x00\x00\x02"+"\x04timeT\x00\x00\x00\x00\x00\x00\x00\x09"), table("\x04timeT\x00\x00\x00\x00\x00\x00\x00\x07")
	death := "\x07x-deathA\x00\x00\x00" + string(rune(len(later+first))) + later + first
	for name, row := range map[string]struct {
		fields string
		want   time.Time
	}{
		"two queues":       {"\x01tS\x00\x00\x00\x01x" + death, time.Unix(7, 0)},
		"no death":         {"\x04timeT\x00\x00\x00\x00\x00\x00\x00\x07", time.Time{}},
		"something else":   {"\x07x-deathS\x00\x00\x00\x01x", time.Time{}},
		"one that is torn": {"\x07x-deathA\x00\x00\x00\x02F\x00", time.Time{}},
	} {
		raw := "\x00\x3c\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x20\x00\x00\x00\x00" + string(rune(len(row.fields))) + row.fields
		if got := frame.FirstDeath(raw); !got.Equal(row.want) {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}
