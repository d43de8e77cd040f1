package drill_test

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/drill"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
)

func TestReportHTML_leadsWithFailures(t *testing.T) {
	t.Parallel()
	tr := drill.NewTrial(t, drill.SteadyLoad, func(tr *drill.Trial, m *result.Messages, f *validate.Findings) {
		tr.Result.Run = result.Run{ID: "run-2", StartedAt: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
		m.Applied, m.Lost = 493, 7
		f.Broken("lost", "lost: 7").Detail = "x-seq [19 39]"
		cause := f.Cause(result.CodeAckedWithoutEffect, "7 messages were acked and lost")
		cause.Why, cause.Fix = "the service acks early in hunter2", "ack after the commit"
	})
	failed, j := drill.NewResult("crash", tr.Result, nil, 1), tr.Judge()
	j.Apply(&failed)
	failed.Redact(strings.NewReplacer("hunter2", "***").Replace)
	unchecked := result.Checks{{Name: result.CheckAcks, Status: result.CheckUnknown, Evidence: "not observed"}}
	var page strings.Builder
	must.Do(t, report.Suite(&page, &drill.Report{Drills: []drill.Result{{Status: drill.Pass, Summary: "all applied", Checks: unchecked}, drill.NotRun("restart", "no server", 5), failed}}))
	_, rest, _ := strings.Cut(page.String(), "<body>")
	if strings.Contains(rest, "x-seq") || strings.Count(rest, "acked and lost") != 1 {
		t.Errorf("want the loss once, without ids:\n%s", rest)
	}
	for _, want := range []string{
		"1 March 2026, 12:00 UTC", "run-2", ">7 messages were acked and lost<", ">The service acks early in ***.<", ">Ack after the commit.<", "no server", "all applied", "acks: not observed",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("the page lacks %q, or has it too early", want)
		}
	}
}
