package settings_test

import (
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/testutil/must"
	"spillway/loadgen/arrival"
)

func TestAShapeScalesWithRateAndDuration(t *testing.T) {
	t.Parallel()
	parts := []profile.ShapePart{
		{Kind: "ramp", Share: 1, From: 0, To: 1},
		{Kind: "spike", Share: 1, Level: 0.5, Peak: 1.5, At: 0.4, Width: 0.2},
		{Kind: "steps", Share: 1, Levels: []float64{0.2, 0.6}},
		{Kind: "sine", Share: 1, Level: 1, Amplitude: 0.5, Cycles: 2},
		{Kind: "flat", Share: 4, Level: 0.25},
	}
	for _, tt := range []struct {
		name     string
		load     profile.Load
		offered  int64
		rateAt   time.Duration
		wantRate float64
	}{
		{"without a shape the load is flat, warm-up included", profile.Load{Rate: 100, Warmup: 2 * time.Second, Duration: 8 * time.Second}, 1000, time.Second, 100},
		{"parts share the duration", profile.Load{Rate: 100, Duration: 8 * time.Second, Shape: parts}, 50 + 70 + 40 + 100 + 100, 7 * time.Second, 25},
		{"parts that do not divide the duration lose nothing of it", profile.Load{Rate: 1000, Duration: 10 * time.Second,
			Shape: []profile.ShapePart{{Kind: "flat", Share: 1, Level: 1}, {Kind: "flat", Share: 1, Level: 1}, {Kind: "flat", Share: 1, Level: 1}}}, 10_000, time.Second, 1000},
		{"nor do shares without an exact sum", profile.Load{Rate: 1000, Duration: 8 * time.Second,
			Shape: []profile.ShapePart{{Kind: "flat", Share: 1, Level: 1}, {Kind: "flat", Share: 0.1, Level: 1}}}, 8000, time.Second, 1000},
		{"twice the rate is twice the arrivals", profile.Load{Rate: 200, Duration: 8 * time.Second, Shape: parts}, 2 * 360, 1500 * time.Millisecond, 300},
		{"twice the duration is, too", profile.Load{Rate: 100, Duration: 16 * time.Second, Shape: parts}, 2 * 360, 14 * time.Second, 25},
		{"the warm-up has the level with which the shape begins", profile.Load{Rate: 100, Warmup: 2 * time.Second, Duration: 4 * time.Second,
			Shape: []profile.ShapePart{{Kind: "ramp", Share: 1, From: 0.5, To: 1}}}, 100 + 300, time.Second, 50},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			shape := must.Get(settings.Shape(&tt.load, nil))(t)
			process := must.Get(arrival.FromShape(shape, arrival.Constant, 1))(t)
			if process.Total() != tt.offered || shape.Span() != tt.load.Warmup+tt.load.Duration {
				t.Errorf("%d arrivals in %v, want %d in %v", process.Total(), shape.Span(), tt.offered, tt.load.Warmup+tt.load.Duration)
			}
			if got := shape.Rate(tt.rateAt); got != tt.wantRate {
				t.Errorf("the rate at %v is %v, want %v", tt.rateAt, got, tt.wantRate)
			}
		})
	}
}
