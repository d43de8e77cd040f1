//go:build all

package e2e

import (
	"strings"
	"testing"

	"spillway/internal/drill"
)

// The example stores no versions, so the message carries its version as the count, and the query
// determines which version the service appears to have kept.
func TestDrill_reorderingDetectsStaleVersion(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		query   string
		code    int
		status  drill.Status
		summary string
	}{
		"the newest wins": {"select order_id, max(count) from reservations group by 1", 0, drill.Pass, "newest version"},
		"the last wins":   {"select distinct on (order_id) order_id, count from reservations order by order_id, id desc", 4, drill.Fail, "ended at an old version"},
		"unknown orders":  {"select sku || 'x', 1 from stock", 5, drill.Inconclusive, "must end with {{order}}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			outcomes, _ := drillExample(t, sharedServers(t).env(), row.code, []change{{"order.json", "{{int 1 5}}", "{{version}}"}},
				"--only", "reordering", "--set", "service.done.versions="+row.query)
			if o := outcomes[0]; o.Status != row.status || !strings.Contains(o.Line(), row.summary) {
				t.Errorf("%s: %s, want %s: %s", o.Status, o.Line(), row.status, row.summary)
			}
		})
	}
}
