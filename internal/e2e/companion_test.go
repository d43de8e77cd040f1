//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// TestService_companionOutlivesTheFaults has two instances that a fault stops, and that write their starts and ends into
// the same file as their companion.
func TestService_companionOutlivesTheFaults(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	script := filepath.Join(dir, "wrap.sh")
	const text = `name=$1; shift; trap : TERM; echo "+$name" >>"$0.log"; "$@"; echo "-$name" >>"$0.log"`
	must.Do(t, os.WriteFile(script, []byte(text), 0o600))
	runProfile(t, declaringService(t, idAndTime, arrayBody, "service.count=2", "load.duration=4s", "faults=[{kind: service.stop, from: 1s, for: 1s}]",
		"service.command=[sh, "+script+", service, "+must.Get(declaringBinary())(t)+"]",
		"service.also={cache: [sh, "+script+", cache, sleep, '600']}", "service.companions=[cache]",
		"service.env.INSERT=insert into orders (id) select $1::text where not exists (select from orders where id = $1::text)"), 0)
	events := strings.Join(strings.Fields(string(must.Get(os.ReadFile(script+".log"))(t))), " ")
	between, isFirst := strings.CutPrefix(events, "+cache ")
	between, isLast := strings.CutSuffix(between, " -cache")
	if !isFirst || !isLast || strings.Contains(between, "cache") || strings.Count(between, "+service") != 4 {
		t.Errorf("the events are %s", events)
	}
}
