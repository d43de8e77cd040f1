package describe

import (
	"maps"
	"testing"

	"spillway/internal/result"
)

func TestSettings(t *testing.T) {
	t.Parallel()
	const workers = `"workers": {"count": 2, "prefetch": 1000, "concurrency": 4, "breaker": {"enabled": true}}`
	for _, row := range []struct {
		profile, text string
		values        map[string]float64
	}{
		{``, "", nil},
		{
			`{"load": {"rate": 100}, ` + workers + `}`, "100 msg/s · 2 workers · prefetch 1,000 · concurrency 4 · breaker on",
			map[string]float64{"load.rate": 100, "workers.count": 2, "workers.prefetch": 1000, "workers.concurrency": 4, "workers.breaker.enabled": 1},
		},
		{
			`{"load": {"mode": "closed", "rate": 100}, "workers": {"count": 1, "prefetch": 1, "concurrency": 1}}`,
			"closed loop · 1 worker · prefetch 1 · concurrency 1 · breaker off",
			map[string]float64{"workers.count": 1, "workers.prefetch": 1, "workers.concurrency": 1, "workers.breaker.enabled": 0},
		},
		{
			`{"load": {"rate": 50}, "service": {"command": ["consumer"], "queue": "orders", "count": 3}, ` + workers + `}`,
			"50 msg/s · 3 instances", map[string]float64{"load.rate": 50},
		},
	} {
		got := RunSettings((&result.Result{Profile: []byte(row.profile)}))
		if got.Text != row.text || !maps.Equal(got.Values, row.values) {
			t.Errorf("%s: %+v, want %q and %v", row.profile, got, row.text, row.values)
		}
	}
}
