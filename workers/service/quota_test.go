package service_test

import (
	"testing"
	"time"

	"spillway/workers/service"
)

func TestQuota_acceptsASecondsWorthAndThenItsRate(t *testing.T) {
	t.Parallel()
	for perSecond, want := range map[float64]int{50: 50 + 10*50, 0.5: 1 + 5, 0: 10_001} {
		quota := service.NewQuota(perSecond)
		accepted := 0
		for now := time.Duration(0); now <= 10*time.Second; now += time.Millisecond {
			if quota.Accept(time.Hour + now) {
				accepted++
			}
		}
		if accepted != want {
			t.Errorf("a quota of %v accepts %d calls in 10 s, want %d", perSecond, accepted, want)
		}
	}
}
