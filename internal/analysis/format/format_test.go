package format_test

import (
	"math"
	"testing"

	"spillway/internal/analysis/format"
)

func TestFormat(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ got, want string }{
		{format.Percent(0.954), "95 %"},
		{format.Share(0), "0 %"},
		{format.Share(1e-6), "< 0.1 %"},
		{format.Share(0.125), "12.5 %"},
		{format.Share(1 - 1e-6), "> 99.9 %"},
		{format.Share(1), "100 %"},
		{format.Change(0.095), "+9.5 %"},
		{format.Change(-0.0001), "0.0 %"},
		{format.Change(math.Inf(1)), "from 0"},
		{format.Magnitude(0.012), "1.2 %"},
		{format.Magnitude(11), "12 times"},
		{format.Magnitude(math.NaN()), "unknown"},
		{format.Count(18000.6), "18,001"},
		{format.Rate(1700), "1,700 msg/s"},
		{format.Bytes(1.5e9), "1.5 GB"},
		{format.Exact(1e7), "10000000"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
