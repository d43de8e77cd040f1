package report

import (
	"path/filepath"
	"testing"

	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/must"
)

// The index reads a run without its profile.
func TestIndex_hasTheHeadlineOfEachPage(t *testing.T) {
	t.Parallel()
	entries := ReadIndex("../cli/testdata/releases/16933ef2")
	runs := 0
	for _, e := range entries {
		if e.Verdict == verdictDamaged {
			t.Errorf("%s: %s", e.Dir, e.Summary)
		}
		if e.Command != "run" {
			continue
		}
		runs++
		res := must.Get(rundoc.Read(e.Dir))(t).Result
		if want := describe.RunSettings(res).Text; e.Details[0] != want || want == "" {
			t.Errorf("%s: settings %q, want %q", filepath.Base(e.Dir), e.Details[0], want)
		}
		if want := result.Abridged(res.Run.Name+": "+rundoc.Headline(res), maxSummaryRunes); e.Summary != want {
			t.Errorf("%s: %q, want %q", filepath.Base(e.Dir), e.Summary, want)
		}
	}
	if runs < 4 {
		t.Errorf("%d runs were found", runs)
	}
}
