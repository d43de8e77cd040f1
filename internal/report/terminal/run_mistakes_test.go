package terminal

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestAnswer_dualWriteIsNotAccountedFor(t *testing.T) {
	t.Parallel()
	for verdict, severity := range map[result.Verdict]result.Severity{result.Pass: result.Warning, result.Fail: result.Error} {
		r := calmService(t)
		r.Service = nil
		r.Verdict = verdict
		r.Findings = []result.Finding{{Severity: severity, Code: result.CodeEventOnlyInMemory, What: "30 orders have no event", Why: "a crash"}}
		screen := RunScreen(r)
		if text := screen.Text(200); screen.Headline != "shop: 30 orders have no event" || strings.Contains(text, "0 lost") {
			t.Errorf("%s:\n%s", verdict, text)
		}
		if sentence := r.Sentence(); strings.Count(sentence, "30 orders have no event") != 1 || strings.Contains(sentence, "accounted for") {
			t.Errorf("%s: %s", verdict, sentence)
		}
	}
}

func TestAnswer_requeueLoopDidNotKeepUp(t *testing.T) {
	t.Parallel()
	r := calmService(t)
	r.Findings = []result.Finding{{Severity: result.Warning, Code: result.CodeRequeueLoop, What: "a loop"}}
	r.Rates.Parked = result.Number(46)
	if text := RunScreen(r).Text(200); !strings.Contains(text, "; 46 msg/s were parked") || strings.Contains(text, "kept up") {
		t.Error(text)
	}
}
