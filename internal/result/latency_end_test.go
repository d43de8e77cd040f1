package result

import (
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestRead_derivesLatencyEnd(t *testing.T) {
	t.Parallel()
	const byQuery = `"profile": {"service": {"queue": "q", "done": {"sql": "select"}}}`
	for keys, want := range map[string]string{
		byQuery: EndRow,
		byQuery + `, "observed": [], "service": {"observed": "wire"}`:                  EndRow,
		byQuery + `, "observed": [], "service": {"latency_end": "commit"}`:             EndCommit,
		byQuery + `, "observed": [], "service": {"latency_end": ""}`:                   "",
		`"profile": {"service": {"queue": "q", "done": {"event": {"exchange": "e"}}}}`: EndEvent,
		`"profile": {"service": {"queue": "q"}}, "latency_seconds": {"sojourn": {}}`:   EndAck,
		`"profile": {"service": {"queue": "q"}}`:                                       "",
		`"profile": {}`:                                                                EndCommit,
	} {
		r := must.Get(decode(strings.NewReader(`{"schema": "`+Schema+`", `+keys+`}`), noChecks))(t)
		if got := r.LatencyEnd(); got != want {
			t.Errorf("%s: latency ends at %q, want %q", keys, got, want)
		}
		if r.Observed.Lacks(SeeEffects) && !strings.Contains(keys, "observed") && (r.Known("messages.duplicate_effects") || r.Known("messages.missing_effects")) {
			t.Errorf("%s: effects are counted, although they were not seen", keys)
		}
	}
}
