package historydoc_test

import (
	"strings"
	"testing"

	"spillway/internal/analysis/history"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/report/historydoc"
	"spillway/internal/testutil/must"
)

// Seven of the twelve commits make the handler about 2 % slower.
func TestBuild_marksASlowDrift(t *testing.T) {
	t.Parallel()
	entries := must.Get(history.Read("testdata/drift.csv"))(t)
	entries[11].Revision = "<script>"
	d := historydoc.Build("drift.csv", entries)
	documenttest.Golden(t, "drift", d)
	if page := documenttest.Page(t, d); strings.Count(page, "<figure") != 9 || strings.Count(page, `class="shade"`) != 3 || strings.Contains(page, "<script>") {
		t.Errorf("want nine charts, three of them with a drift, and no script:\n%s", page)
	}
}

func TestBuild_judgesNothingWithoutLimits(t *testing.T) {
	t.Parallel()
	entries := []history.Entry{{Revision: "a", Figures: []history.Figure{{Name: "x", Value: new(1.0), Ratio: new(2.0)}}}}
	if d := historydoc.Build("old.csv", entries); !strings.Contains(d.Headline, "cannot be judged") {
		t.Error(d.Headline)
	}
}
