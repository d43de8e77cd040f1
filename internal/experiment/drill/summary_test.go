package drill

import (
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestReportText(t *testing.T) {
	t.Parallel()
	warnings := []result.Finding{{Code: result.CodeUnlimitedPrefetch, Message: "no prefetch limit"}}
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
			Warnings: []result.Finding{{Message: markup}}},
		Skip("reordering", markup),
	}}
	var page strings.Builder
	must.Do(t, r.HTML(&page))
	if got := page.String(); strings.Contains(got, "<script") || strings.Count(got, "<a href") != 1 || !strings.Contains(got, `<a href="poison-message/report.html">`) {
		t.Errorf("want no markup from texts, and one relative link:\n%s", got)
	}
}
