package recording_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"spillway/internal/input/recording"
)

func BenchmarkRead(b *testing.B) {
	start := time.Date(2026, 5, 3, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name, header, layout string
		rows                 int
		step                 time.Duration
	}{
		{"arrivals", "time,order_id", time.RFC3339Nano, 1_000_000, 37 * time.Millisecond},
		{"arrivals with a late telling date", "time,order_id", "02/01/2006 15:04:05", 1_000_000, time.Second},
		{"intervals", "time,count", time.DateTime, recording.MaxIntervals, time.Second},
	} {
		b.Run(c.name, func(b *testing.B) {
			text := []byte(c.header + "\n")
			for i := range c.rows {
				text = fmt.Appendf(text, "%s,%d\n", start.Add(time.Duration(i)*c.step).Format(c.layout), 1+i*337%900)
			}
			for b.Loop() {
				if _, err := recording.Read(bytes.NewReader(text), ""); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
