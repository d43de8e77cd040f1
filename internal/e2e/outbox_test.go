//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// slowRelay takes one row at a time from a distant database, and so is slower than its load on any machine.
const slowRelay = `name: slow-relay
load: {rate: 100, duration: 3s}
publish: {mode: outbox, outbox: {relays: 1, lanes: 1, batch: 1}}
network: {database_delay: 10ms}
`

func TestOutbox_depthHasOneValue(t *testing.T) {
	t.Parallel()
	c := sharedServers(t).call("run", "-")
	c.stdin = slowRelay
	r := runProfile(t, c, 0)
	depth := *r.Publish.Relay.PendingMax
	if got := columnMax(series(t, r), "outbox_pending"); depth <= 100 || got != float64(depth) {
		t.Errorf("the outbox had up to %d rows, and %v in series.csv", depth, got)
	}
	page := string(must.Get(os.ReadFile(filepath.Join(r.dir, result.FileReport)))(t))
	sentence := result.CountText(depth) + " rows waited for the relay"
	if !strings.Contains(r.stdout, sentence) || !strings.Contains(page, sentence) || !strings.Contains(page, `"label":"in the outbox"`) {
		t.Errorf("the answer or the page lacks %q, or the page its line:\n%s", sentence, r.stdout)
	}
}
