//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// The parking queue takes no message, so the broker drops every dead letter.
const fullParking = `{"queues": [
  {"name": "orders", "vhost": "/", "durable": true, "arguments": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "orders.dead"}},
  {"name": "orders.dead", "vhost": "/", "durable": true, "arguments": {"x-max-length": 0, "x-overflow": "reject-publish"}}
]}`

func TestInvalidMessages_thatWereDeadLetteredAreNoLoss(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		defect   string
		settings []string
		code     int
		want     string
	}{
		"by default":                 {"none", nil, 0, "deliberately invalid messages were rejected and lost from orders"},
		"unless the profile says so": {"none", []string{"service.discards_invalid=false"}, 4, "deliberately invalid messages were rejected and lost from orders"},
		"but a valid one is":         {"rejects=50", nil, 4, "2 messages were rejected and lost from orders"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			definitions := filepath.Join(t.TempDir(), "definitions.json")
			must.Do(t, os.WriteFile(definitions, []byte(fullParking), 0o600))
			settings := []string{"setup.definitions=" + definitions, "load.bad=[{kind: bad-json, share: 0.05}]", "drain.timeout=20s"}
			r := runDefective(t, row.defect, row.code, slices.Concat(settings, row.settings)...)
			if f, _ := r.Finding(result.CodeRejectedWithoutDeadLetter); !strings.Contains(f.What, row.want) {
				t.Errorf("got %+v, want %q\n%s", f, row.want, r.stdout)
			}
		})
	}
}
