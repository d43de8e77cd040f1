package profile

import (
	"slices"
	"testing"
)

func TestChanges(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		recorded string
		want     []Change
	}{
		"defaults":  {`{"workers": {"breaker": {"enabled": false}}}`, nil},
		"a boolean": {`{"workers": {"breaker": {"enabled": true}}}`, []Change{{"workers.breaker.enabled", "true", "false"}}},
		"a choice":  {`{"load": {"arrivals": "poisson"}}`, []Change{{"load.arrivals", "poisson", "constant"}}},
		"a list":    {`{"topology": {"tiers": [1, 2]}}`, []Change{{"topology.tiers", "[1s, 2s]", "[5s, 30s, 5m]"}}},
		"an item with a zero that is not the default": {
			`{"load": {"shape": [{"kind": "flat", "level": 0}]}}`, []Change{{"load.shape.0.kind", "flat", ""}, {"load.shape.0.level", "0", "1"}},
		},
		"what judges a run": {`{"seed": 7, "thresholds": ["messages.lost==0"], "expect": {"busy_machine": true}}`, nil},
		"free text": {
			`{"name": "hunter2", "labels": {"a": "hunter2"}, "load": {"arrivals": "hunter2"}, "request": {"url": "http://127.0.0.1/hunter2"},
			  "message": {"headers": {"a": "hunter2"}}, "service": {"env": {"A": "hunter2"}}, "setup": {"sql": ["hunter2"]}}`, nil,
		},
	} {
		if got := Recorded([]byte(row.recorded)).Changes(); !slices.Equal(got, row.want) {
			t.Errorf("%s: got %v, want %v", name, got, row.want)
		}
	}
}
