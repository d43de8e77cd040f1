package drill

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
	"spillway/internal/validate/trial"
)

// The files are results of real drills of consumers with their libraries' default timers, without the
// measures. Each took up to a minute, and its outcome depended on when a timer expired.
func TestJudge_savedRuns(t *testing.T) {
	t.Parallel()
	for file, row := range map[string]struct {
		drill   string
		status  Status
		summary string
	}{
		"kafka-rebalance-cut-short":    {"crash-before-ack", Inconclusive, "did not outlast the group's rebalance; set drain.timeout to 56s"},
		"kafka-rebalance-waited-out":   {"crash-before-ack", Pass, "in hand: nothing lost; loops not checked"},
		"sqs-poison-hidden":            {trial.PoisonMessage, Pass, "2 still queued; loops not checked"},
		"jetstream-duplicates-unacked": {"duplicate-delivery", Fail, "applied messages were never acked"},
	} {
		res := must.Get(upgrade.ReadResult(filepath.Join("testdata", file+".json")))(t)
		trial := Trial{Drill: serviceDrill(row.drill), Profile: profile.Recorded(res.Profile), Result: res}
		if j := trial.Judge(); j.Status != row.status || !strings.Contains(j.Summary, row.summary) {
			t.Errorf("%s: %s with %q, want %s with %q", file, j.Status, j.Summary, row.status, row.summary)
		}
	}
}
