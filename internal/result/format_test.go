package result

import (
	"math"
	"testing"
)

func TestNumberFormats(t *testing.T) {
	t.Parallel()
	for n, want := range map[int64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567", -1000: "-1,000", math.MinInt64: "-9,223,372,036,854,775,808"} {
		if got := CountText(n); got != want {
			t.Errorf("whole(%d) is %s, want %s", n, got, want)
		}
	}
	for x, want := range map[float64]string{0: "0 s", 0.0000123: "12 µs", 0.00085: "850 µs", 0.0012345: "1.23 ms", 0.0123: "12.3 ms", 0.999: "999 ms", 0.9999: "1.00 s",
		4.557: "4.56 s", 71.3: "71.3 s", 119.99: "2 min 0 s", 125: "2 min 5 s", 100000: "1,666 min 40 s", -0.5: "-500 ms", -125: "-2 min 5 s", 0.0009999: "1.00 ms"} {
		if got := DurationText(x); got != want {
			t.Errorf("SpanText(%v) is %s, want %s", x, got, want)
		}
	}
	for x, want := range map[float64]string{0: "0", 5: "5", 1.617: "1.62", 12.34: "12.3", 1234.5: "1,235", 0.00123: "0.00123", 1e20: "1e+20"} {
		if got := NumberText(x); got != want {
			t.Errorf("NumberText(%v) is %s, want %s", x, got, want)
		}
	}
}

func TestUnitsOfStagesAndUtilization(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"stages_seconds.ready": "250 ms", "stages_seconds.messages": "0.25", "utilization.handlers": "0.25",
		"utilization.database_round_trip_seconds": "250 ms", "utilization.database_waits.0.sessions": "0.25",
	} {
		if got, err := ValueText(path+" < 1", 0.25), CheckPath(path); got != want || err != nil {
			t.Errorf("%s: %q, %v; want %q", path, got, err, want)
		}
	}
}
