package compare

import (
	"slices"
	"testing"
)

func TestChangedKeys(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		a, b string
		want []string
	}{
		"a maximum that follows": {
			`{"workers": {"service": {"mean": 0.12, "p99": 0.6, "max": 1.2}}}`, `{"workers": {"service": {"mean": 0.144, "p99": 0.72, "max": 1.44}}}`,
			[]string{"workers.service.mean: now 144ms, was 120ms", "workers.service.p99: now 720ms, was 600ms"},
		},
		"a stated one": {
			`{"workers": {"service": {"mean": 0.12, "p99": 0.6, "max": 1.2}}}`, `{"workers": {"service": {"mean": 0.12, "p99": 0.6, "max": 2}}}`,
			[]string{"workers.service.max: now 2s, was 1.2s"},
		},
		"of a class": {
			`{"load": {"classes": [{"name": "a", "service": {"p50": 0.1, "p99": 1, "max": 2}}]}}`, `{"load": {"classes": [{"name": "a", "service": {"p50": 0.1, "p99": 2, "max": 4}}]}}`,
			[]string{"load.classes.0.service.p99: now 2s, was 1s"},
		},
		"a unit":           {`{"load": {"size": 512}}`, `{"load": {"size": 1024}}`, []string{"load.size: now 1024 bytes, was 512 bytes"}},
		"a name with dots": {`{"service": {"env": {"a.b": "1"}}}`, `{"service": {"env": {"a.b": "2"}}}`, []string{"service.env.a.b: now 2, was 1"}},
	} {
		c := &Comparison{AllA: of(row.a), AllB: of(row.b), Settings: SettingDifferences(of(row.a), of(row.b))}
		if got := c.ChangedKeys(); !slices.Equal(got, row.want) {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}
