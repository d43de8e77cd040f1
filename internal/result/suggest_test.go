package result

import (
	"strings"
	"testing"

	"spillway/internal/profile"
)

func TestShortNames_hideNoPath(t *testing.T) {
	t.Parallel()
	for _, short := range profile.ShortNames() {
		if err := CheckPath(short.Path); err != nil {
			t.Error(err)
		}
		for _, path := range Paths() {
			if path = strings.ReplaceAll(path, "*", short.Name); typeAt(path) != nil && profile.ExpandPath(path) != path {
				t.Errorf("%s is read as %s", path, profile.ExpandPath(path))
			}
		}
	}
}

func TestCheckThresholds_hintsAreRightOrAbsent(t *testing.T) {
	t.Parallel()
	const text = "load: {rate: 1, duration: 1s, classes: [{name: reset}]}\ntopology: {queues: [{name: urgent}]}"
	for measure, want := range map[string]string{
		"latency":                   `did you mean "p99"?`,
		"latency.max":               `did you mean "latency_seconds.sojourn.max"?`,
		"e2e.p95":                   `did you mean "p95"?`,
		"sojourn.p99":               `did you mean "p99"?`,
		"lag":                       `did you mean "age"?`,
		"thruoghput":                `did you mean "throughput"?`,
		"duplicate_effects":         `did you mean "duplicates"?`,
		"mesages.lost":              `did you mean "lost"?`,
		"rest.age":                  `did you mean "reset.age"?`,
		"urgent.age":                `did you mean "queues.urgent.age"?`,
		"reset.lag":                 `did you mean "reset.age"?`,
		"reset.messages.applied":    `did you mean "classes.reset.messages.applied"?`,
		"reset.duplicates":          `it is measured only for the whole run, as "duplicates"`,
		"bulk.p99":                  `"bulk" is no class; load.classes has reset`,
		"latency_seconds.total.p99": "lost and parked",
		"p98":                       "lost and parked",
	} {
		_, err := profile.Parse(profile.Source{Data: []byte(text)}, []profile.Set{{Path: "thresholds.0", Value: measure + "<1"}}, CheckThresholds)
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s gave %v, want %s", measure, err, want)
		}
	}
	if unknown, err := profile.ParseThreshold("errors<1%"); err != nil || CheckThreshold(unknown) == nil {
		t.Errorf("an unknown measure is refused for its limit: %v", err)
	}
	for _, usual := range usualWords {
		if err := CheckPath(usual.path); err != nil {
			t.Error(err)
		}
	}
}
