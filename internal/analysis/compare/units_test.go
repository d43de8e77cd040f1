package compare

import (
	"slices"
	"testing"
)

func TestSettings_unitsAndFaultFields(t *testing.T) {
	t.Parallel()
	const kill = `{"kind": "broker.kill", "from": 1, "for": 2}`
	for name, c := range map[string]struct {
		a, b string
		want []string
	}{
		"durations": {`{"topology": {"tiers": [0.5]}}`, `{"topology": {"tiers": [5, 30]}}`, []string{"topology.tiers: [500ms] vs [5s, 30s]"}},
		"a number":  {`{"load": {"size": 512}}`, `{"load": {"size": 1024}}`, []string{"load.size: 512 vs 1024 bytes"}},
		"two fields of a fault": {
			`{"faults": [{"kind": "workers.fail", "from": 1, "for": 2, "fail": {"transient": 1}}]}`,
			`{"faults": [{"kind": "workers.fail", "from": 1, "for": 0.25, "fail": {"transient": 0.5}}]}`,
			[]string{"faults.0.fail.transient: 1 vs 0.5", "faults.0.for: 2s vs 250ms"},
		},
		"a fault more": {`{"faults": []}`, `{"faults": [` + kill + `]}`,
			[]string{"faults.0.for: nothing vs 2s", "faults.0.from: nothing vs 1s", "faults.0.kind: nothing vs broker.kill"}},
	} {
		if got := textsOf(SettingDifferences(of(c.a), of(c.b))); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func textsOf(differences []Difference) (texts []string) {
	for _, d := range differences {
		texts = append(texts, d.String())
	}
	return texts
}
