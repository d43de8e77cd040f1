package result_test

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
)

func TestCheckThresholdSections(t *testing.T) {
	t.Parallel()
	const source = "load: {rate: 50, duration: 5s, classes: [{name: a}, {name: b}]}"
	for _, row := range []struct{ threshold, key, value, lacking string }{
		{"drain<1s", "load.backlog", "100", "load.backlog"},
		{"a.drain<1s", "load.backlog", "100", "a backlog of class a"},
		{"batches.mean_size>1", "workers.batch.size", "5", "workers.batch.size"},
		{"quota.refused=0", "workers.service.quota", "100", "workers.service.quota"},
		{"redrive.moved>0", "redrive.rate", "10", "redrive.rate"},
	} {
		text := source + "\nthresholds: [p99<1s, " + row.threshold + "]"
		_, err := profile.Parse(profile.Source{Name: "a.yaml", Data: []byte(text)}, nil, result.CheckThresholdSections)
		if err == nil || !strings.Contains(err.Error(), "thresholds.1: ") || !strings.Contains(err.Error(), "is not measured without "+row.lacking+";") {
			t.Errorf("%s: %v", row.threshold, err)
		}

		sets := []profile.Set{{Path: row.key, Value: row.value}}
		if _, err := profile.Parse(profile.Source{Name: "a.yaml", Data: []byte(text)}, sets, result.CheckThresholdSections); err != nil {
			t.Errorf("%s with %s: %v", row.threshold, row.key, err)
		}
	}
}
