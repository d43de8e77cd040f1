package compare

import (
	"slices"
	"testing"
)

func TestChangedKeys(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		a, b string
		want []Difference
	}{
		"a maximum that follows": {
			`{"workers": {"service": {"mean": 0.12, "p99": 0.6, "max": 1.2}}}`, `{"workers": {"service": {"mean": 0.144, "p99": 0.72, "max": 1.44}}}`,
			[]Difference{{"workers.service.mean", "120ms", "144ms", ""}, {"workers.service.p99", "600ms", "720ms", ""}},
		},
		"a stated one": {
			`{"workers": {"service": {"mean": 0.12, "p99": 0.6, "max": 1.2}}}`, `{"workers": {"service": {"mean": 0.12, "p99": 0.6, "max": 2}}}`,
			[]Difference{{"workers.service.max", "1.2s", "2s", ""}},
		},
		"of a class": {
			`{"load": {"classes": [{"name": "a", "service": {"p50": 0.1, "p99": 1, "max": 2}}]}}`, `{"load": {"classes": [{"name": "a", "service": {"p50": 0.1, "p99": 2, "max": 4}}]}}`,
			[]Difference{{"load.classes.0.service.p99", "1s", "2s", ""}},
		},
		"a unit":           {`{"load": {"size": 512}}`, `{"load": {"size": 1024}}`, []Difference{{"load.size", "512", "1024", "bytes"}}},
		"a name with dots": {`{"service": {"env": {"a.b": "1"}}}`, `{"service": {"env": {"a.b": "2"}}}`, []Difference{{"service.env.a.b", "1", "2", ""}}},
	} {
		c := &Comparison{AllA: of(row.a), AllB: of(row.b), Settings: SettingDifferences(of(row.a), of(row.b))}
		if got := c.ChangedKeys(); !slices.Equal(got, row.want) {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}
