//go:build linux && servers

package e2e

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

func firstVerdictLine(r run) string {
	for line := range strings.Lines(r.stdout) {
		if strings.HasPrefix(line, "FAIL  ") || strings.HasPrefix(line, "PASS  ") {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

// workCase is a run of 120 messages through the inventory example, and its verdict.
type workCase struct {
	variant string
	changes []change
	sets    []string
	exit    int
	line    string
}

const allAccounted = "every one of 120 messages is accounted for"

var unreadableOrder = change{"order.json", `"sku"`, `"article"`}

func (row workCase) check(t *testing.T) {
	t.Helper()
	s := sharedServers(t)
	args := slices.Concat(inventoryExample(t, row.changes...), []string{"-r", "120", "-z", "1s"}, set("faults=[]"), set(row.sets...))
	r := runProfile(t, call{args: withVariant(cmp.Or(row.variant, "none"), args), env: s.env()}, row.exit)
	if got := strings.Replace(firstVerdictLine(r), "; timings are noisy", "", 1); got != row.line {
		t.Errorf("got  %s\nwant %s", got, row.line)
	}
	s.discard(t, r.Run.ID)
}

func TestVerdict_parkedValidMessagesFail(t *testing.T) {
	t.Parallel()
	workCase{
		changes: []change{unreadableOrder},
		exit:    3, line: "FAIL  inventory: 120 valid messages were parked without a fault or failure setting",
	}.check(t)
}
