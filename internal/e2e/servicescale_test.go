//go:build all

package e2e

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestService_timeScaleShortensItsDelay(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.env.RETRY=yes", "topology.time_scale=0.001"), 0)
	want := []result.ShortenedQueue{{Name: "orders.retry", ProductionTTLSeconds: 3600, TTLSeconds: 3.6}}
	if scale, _ := r.TimeScale(); r.Messages.Applied != 100 || scale != 0.001 || !slices.Equal(r.Service.Shortened.Queues, want) {
		t.Errorf("%d applied at scale %v, shortened %+v", r.Messages.Applied, scale, r.Service.Shortened)
	}
}

func TestService_tooSmallTimeScaleEndsTheLoad(t *testing.T) {
	t.Parallel()
	end := spillway(t, declaringService(t, idAndTime, arrayBody, "service.env.RETRY=yes", "topology.time_scale=0.000001", "load.duration=1h"))
	if end.code != 6 || !strings.Contains(end.stderr, "the smallest usable value is") {
		t.Errorf("exit %d, want 6 and a usable value:\n%s", end.code, end.output())
	}
}
