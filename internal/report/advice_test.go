package report

import (
	"strings"
	"testing"

	"spillway/internal/report/terminal"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestAdvice_isInEveryFormatOnce(t *testing.T) {
	t.Parallel()
	r := &result.Result{
		Verdict:    result.Fail,
		Bottleneck: &result.Bottleneck{Name: result.BottleneckNone},
		Classes:    map[string]*result.Class{"reset": {Bottleneck: &result.Bottleneck{Name: result.BottleneckOtherClasses, Evidence: "reset waited."}}},
	}
	r.TakeAdvice(&result.Advice{Change: &result.Change{Text: "Use 6 workers", Set: []string{"workers.count=6"}, Figures: []result.AdvisedFigure{
		{Path: "latency_seconds.sojourn.p99", Measured: new(3.11), Predicted: new(0.05)},
	}}})

	var markdown, verbose strings.Builder
	must.Do(t, Markdown(&markdown, &Run{Result: r}))
	must.Do(t, terminal.Summary(&verbose, r))
	for format, text := range map[string]string{"Markdown": markdown.String(), "--verbose": verbose.String(), "screen": terminal.RunScreen(r).Text(0)} {
		text = strings.Join(strings.Fields(strings.ReplaceAll(text, `\`, "")), " ")
		hasSetting := format == "screen" || strings.Contains(text, "--set workers.count=6") // the command adds Next to the screen
		if strings.Count(text, "Use 6 workers.") != 1 || !strings.Contains(text, "from 3.11 s to about 50 ms") || !hasSetting {
			t.Errorf("%s: %s", format, text)
		}
	}

	if row := newView(&Run{Result: r}).Prediction.Rows[0]; row[2].Text != "3.11 s" || row[3].Text != "about 50 ms" {
		t.Errorf("the page has %+v", row)
	}
}
