package result

import (
	"strings"
	"testing"
)

func TestNameOf(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"latency_seconds.sojourn.p99":       "Latency p99",
		"latency_seconds.confirm.p999":      "Confirm latency p99.9",
		"oldest_age_seconds.unsettled.max":  OldestAgeName,
		"oldest_age_seconds.tiers.5s.max":   "Age in tier 5s max",
		"retry_storm.smoothed_per_second":   "Retry storm size",
		"retry_storm.size_per_second":       "Unsmoothed retry storm size",
		"inbox.applied_per_second":          InboxThroughputName,
		"faults.0.storm.recovery_seconds":   "Recovery time, fault 0",
		"faults.1.evidence.blocked_seconds": "Fault 1 time with blocked publishers",
		"messages.queued_at_end":            "Messages queued at end",
		"signals.breaker_open_seconds":      "Breaker open time",
		"process.allocations_per_message":   "spillway's allocations per message",
		"not.a_path":                        "Not a path",
		"":                                  "",
	} {
		if got := NameOf(path); got != want {
			t.Errorf("NameOf(%q) = %q, want %q", path, got, want)
		}
	}
}

func TestNameOf_everyNumberHasItsOwnName(t *testing.T) {
	t.Parallel()
	paths := map[string]string{}
	for _, path := range Paths() {
		if path = strings.ReplaceAll(path, "*", "0"); CheckPath(path) != nil {
			continue
		}
		name := NameOf(path)
		if other, taken := paths[name]; taken || strings.Contains(name, "_") {
			t.Errorf("%s is named %q; same name as %q", path, name, other)
		}
		paths[name] = path
	}
	for prefix := range pathNames {
		if typeAt(prefix) == nil {
			t.Errorf("%s has a name, but is not in result.json", prefix)
		}
	}
}
