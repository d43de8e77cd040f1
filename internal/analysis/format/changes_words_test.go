package format_test

import (
	"strings"
	"testing"

	"spillway/internal/analysis/format"
)

func TestChangesInWords(t *testing.T) {
	t.Parallel()
	for want, changes := range map[string][]format.SettingChange{
		"priority for reset, a rate limit of 50/s and 3 workers": {
			{"workers.count", "4", "3"}, {"workers.ack_batch", "16", "7"}, {"workers.rate_limit", "0", "50"}, {"load.classes.reset.priority", "", "9"},
		},
		"a rate limit of 50/s":                       {{"workers.count", "2", "2"}, {"workers.rate_limit", "0", "50"}},
		"a rate limit of 600/min":                    {{"workers.rate_limit", "0", "600/min"}},
		"workers.ack_batch=7":                        {{"workers.ack_batch", "16", "7"}},
		"no breaker, delays of 5s, 2m and 1 attempt": {{"retry.attempts", "4", "1"}, {"topology.tiers", "[5s]", "[5s, 2m]"}, {"workers.breaker.enabled", "true", "false"}},
		"separate queues and 1 worker for urgent": {
			{"topology.queues.urgent.workers.count", "", "1"}, {"topology.queues", "[]", "[{name: urgent}, {name: bulk}]"},
		},
		"priority 2 for class 0 and another service.command": {{"service.command", "", strings.Repeat("x", 99)}, {"load.classes.0.priority", "9", "2"}},
	} {
		if got := format.List(format.ChangesInWords(changes)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
