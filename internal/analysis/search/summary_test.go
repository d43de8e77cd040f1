package search_test

import (
	"encoding/json"
	"slices"
	"testing"

	"spillway/internal/analysis/search"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestSummary_DetailsWithoutBottleneck(t *testing.T) {
	t.Parallel()
	for name, saved := range map[string]string{
		"in any words":          `{"details": ["Based on 3 runs.", "Limited by the pool."], "bottleneck_detail": "Limited by the pool."}`,
		"as a release saved it": `{"details": ["Based on 3 runs.", "Bottleneck at 52 msg/s: pool."]}`,
	} {
		var r search.RateReport
		must.Do(t, json.Unmarshal(upgrade.Answer([]byte(`{"command": "search", "summary": `+saved+`}`)), &r))
		if got := r.Summary.DetailsWithoutBottleneck(); !slices.Equal(got, []string{"Based on 3 runs."}) {
			t.Errorf("%s: %q", name, got)
		}
	}
}
