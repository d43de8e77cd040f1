package drill

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
)

func TestReportText(t *testing.T) {
	t.Parallel()
	warnings := []result.Finding{{Code: result.CodeUnlimitedPrefetch, What: "no prefetch limit"}}
	skipped := Skip("reordering", "no order")
	skipped.Title = "reordering"
	r := &Report{Name: "inventory", Page: "out/drills.html", Drills: []Outcome{
		{Title: "steady load", Status: Pass, Summary: "200 of 200 applied", Warnings: warnings},
		{Title: "duplicates", Status: Fail, Summary: "40 applied twice", Remedies: []string{"add an inbox"}, Warnings: warnings, Details: "explain a", Reproduce: "run a"},
		{Title: "crash", Status: Fail, Summary: "2 applied twice", Remedies: []string{"add an inbox"}, Details: "explain b", Reproduce: "run b"},
		skipped,
	}}
	const want = `FAIL  inventory: 2 of 4 drills failed, 1 passed, 1 skipped

  pass  steady load  200 of 200 applied
  FAIL  duplicates   40 applied twice
  FAIL  crash        2 applied twice
  skip  reordering   no order

  Fix:        add an inbox
  Warning:    no prefetch limit (steady load)
  Details:    explain a
  Reproduce:  run a
  Report:     out/drills.html
`
	var got strings.Builder
	must.Do(t, r.Text(&got))
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", got.String(), want)
	}
	if r.Drills = []Outcome{skipped}; r.Verdict() != result.Invalid {
		t.Errorf("a suite that was skipped has the verdict %s", r.Verdict())
	}
}

func TestReportHTML(t *testing.T) {
	t.Parallel()
	const markup = "<script>alert(1)</script>"
	r := &Report{Name: markup, Drills: []Outcome{
		{Name: "poison-message", Status: Fail, Folder: "/tmp/out/poison-message", Summary: markup, Reasons: []string{markup}, Details: markup, Reproduce: markup,
			Warnings: []result.Finding{{What: markup}}},
		Skip("reordering", markup),
	}}
	var page strings.Builder
	must.Do(t, r.HTML(&page))
	if got := page.String(); strings.Contains(got, "<script") || strings.Count(got, "<a href") != 1 || !strings.Contains(got, `<a href="poison-message/report.html">`) {
		t.Errorf("want no markup from texts, and one relative link:\n%s", got)
	}
}

func TestReportHTML_leadsWithFailures(t *testing.T) {
	t.Parallel()
	tr := trial(t, steadyLoad, func(tr *Trial, m *result.Messages, f *validate.Findings) {
		tr.Result.Run = result.Run{ID: "run-2", StartedAt: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
		m.Applied, m.Lost = 493, 7
		f.Broken("lost", "lost: 7; x-seq [19 39]")
		f.Cause(result.CodeAckedWithoutEffect, "7 messages were acked and lost: the service acks early in hunter2; ack after the commit")
	})
	failed, j := NewOutcome("crash", tr.Result, nil, 1), tr.Judge()
	j.Apply(&failed)
	failed.Redact(strings.NewReplacer("hunter2", "***").Replace)
	unchecked := result.Checks{{Name: result.CheckAcks, Status: result.CheckUnknown, Evidence: "not observed"}}
	var page strings.Builder
	must.Do(t, (&Report{Drills: []Outcome{{Status: Pass, Summary: "all applied", Checks: unchecked}, notRun("restart", "no server", 5), failed}}).HTML(&page))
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
