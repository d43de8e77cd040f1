package profiles_test

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
	"spillway/profiles"
)

func TestAdaptToKafka(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"crash-after-commit": "faults.0.for=50s, load.duration=51s",
		"ack-auto":           "faults.0.for=20s, load.duration=21s, expect.lost=13200",
		"broker-kill":        "thresholds.1=signals.reconnects>=1",
		"broker-restart":     "thresholds.1=signals.reconnects>=1",
		"worker-freeze":      "thresholds.1=signals.reconnects>=1",
		"reorder-sharded":    "",
	} {
		p := must.Get(profiles.Parse(must.Get(profiles.Drill(name))(t), setsOf(t, "broker=kafka")))(t)
		if got, _, _ := strings.Cut(strings.Join(p.Adapted, "; "), ": "); got != want {
			t.Errorf("%s: adapted %q, want %q", name, p.Adapted, want)
		}
	}
}

func TestAdaptToKafka_slowsHandlersOnlyForAutoAck(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]time.Duration{"ack-auto": 250 * time.Millisecond, "ack-on-delivery": 0} {
		p := must.Get(profiles.Parse(must.Get(profiles.Drill(name))(t), setsOf(t, "broker=kafka")))(t)
		if p.Workers.Service.Mean != want {
			t.Errorf("%s: service time %v, want %v", name, p.Workers.Service.Mean, want)
		}
	}
}
