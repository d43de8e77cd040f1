package rundoc

import (
	"strings"
	"testing"

	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/golden"
)

func TestScreen_manyClassesAndQueuesFit(t *testing.T) {
	t.Parallel()
	text := screenOf(t, resulttest.ManyParts(), 80)
	if lines := strings.Count(text, "\n"); lines > document.ScreenLines {
		t.Errorf("%d lines, want at most %d", lines, document.ScreenLines)
	}
	golden.Equal(t, "many-parts.txt", text)
}

func TestScreen_keepsTheWorstClass(t *testing.T) {
	t.Parallel()
	r := resulttest.ManyParts()
	r.Findings = append(r.Findings, result.Finding{Severity: result.Warning, What: "odd", Fix: strings.Repeat("A long instruction. ", 70)})
	wantIn(t, screenOf(t, r, 80), "\n  c07 ", "… and 31 more rows")
}

func TestMarkdown_hasClassesAndQueuesAsText(t *testing.T) {
	t.Parallel()
	r := resulttest.ManyParts()
	r.Classes["<b>|@all"] = &result.Class{Bottleneck: &result.Bottleneck{Evidence: "<img src=x> waited\n# long."}}
	wantIn(t, document.Markdown(Document(&Run{Result: r})), "| c07 | 100 | 1.00 ms | 7.00 s | 7.00 s |\n| c31 |", "\n| q19 |", `&#60;img src=x&#62; waited\\n&#35; long.`)
}
