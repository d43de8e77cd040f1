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

func TestAnswerAndSummary_sayWhereLatencyEnds(t *testing.T) {
	t.Parallel()
	for end, want := range map[string][2]string{
		EndCommit: {" to commit;", "Both exclude the warm-up.\n\n"},
		EndAck:    {" to the ack;", "Latency ends at the service's ack"},
		EndEvent:  {" to the event;", "Latency ends when the event"},
		EndRow:    {"inside the transaction)", "now() is the start of the transaction"},
	} {
		r := calmService()
		r.Service.LatencyEnd = end
		for i, got := range []string{strings.Join(strings.Fields(r.Answer().Text(80)), " "), summaryOf(t, r)} {
			if !strings.Contains(got, want[i]) {
				t.Errorf("%s: want %q in\n%s", end, want[i], got)
			}
		}
	}
}

func TestAnswerAndSummary_showSettledRateOnlyIfItDiffers(t *testing.T) {
	t.Parallel()
	for _, unnamed := range []int64{0, 100} {
		r := calmService()
		r.Messages.Settled, r.Rates.Settled = unnamed, Number(*r.Rates.Applied+float64(unnamed))
		summary := summaryOf(t, r)
		if !strings.Contains(summary, "   applied 400") || strings.Contains(summary, "  left the queues ") != (unnamed > 0) ||
			strings.Contains(r.Answer().Text(100), "msg/s left the queues") != (unnamed > 0) {
			t.Errorf("%d unnamed messages:\n%s\n%s", unnamed, r.Answer().Text(100), summary)
		}
	}
}
