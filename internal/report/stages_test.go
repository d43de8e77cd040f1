package report_test

import (
	"regexp"
	"strings"
	"testing"

	"spillway/internal/report"
	"spillway/internal/result"
)

// addStages adds a bottleneck, stages (one of them null) and hostile texts to a result.
func addStages(r *result.Result) {
	x := result.Number
	r.Bottleneck = &result.Bottleneck{Name: "prefetch", Evidence: "Handlers are idle. " + hostile, Advice: "Try more.", Set: []string{"workers.prefetch=20"}}
	r.Stages = &result.Stages{Messages: 1200, Total: x(2), BeforePublish: x(0), Broker: x(0.001), Ready: x(1.5), Handler: x(0.499)}
	r.Utilization = &result.Utilization{Handlers: x(0.19), Prefetch: x(1), ReadyMean: x(2400), Unknown: []string{hostile},
		DatabaseWaits: []result.DatabaseWait{{Type: "Lock", Event: "transactionid", Sessions: 3.5}, {Type: "CPU", Sessions: 0.25}}}
}

func contains(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("missing %q", want)
		}
	}
}

func TestReportShowsBottleneckAndStages(t *testing.T) {
	t.Parallel()
	run := open(t, folder(t, 10, 0))
	page := written(t, report.HTML, run)
	header, _, _ := strings.Cut(page, "</header>")
	contains(t, header, "<dt>Bottleneck</dt><dd><bdi>Prefetch. Handlers are idle.", ">--set workers.prefetch=20</code>")
	contains(t, page, `class="stage-ready" style="flex-grow: 75"`, "ready in the queue</th><td>1.50 s</td><td>75.0 %</td>",
		"broker</th><td>1.00 ms</td><td>&lt; 0.1 %</td>", "producer, until sent</th><td>0 s</td><td>0 %</td>",
		"handlers busy</th><td>19.0 %", "Lock: transactionid</bdi></th><td>3.50</td>", ">CPU</bdi>")
	if n := strings.Count(page, `style="flex-grow`); n != 3 {
		t.Errorf("%d segments, want one for each of the 3 stages that took time", n)
	}
	if strings.Contains(page, "<script>alert") {
		t.Error("a text became markup")
	}
	md := written(t, report.Markdown, run)
	contains(t, md, "**Bottleneck:** Prefetch. Handlers are idle.", "| ready in the queue | 1.50 s (75.0 %) ███████████████ |",
		"| handlers busy | 19.0 % |", " transactionid | 3.50 |")
	if strings.Contains(md, "<script") {
		t.Error("a text became markup in Markdown")
	}
	if row := regexp.MustCompile(`.*(<td>not measured</td>|\| (not measured|–) \|).*`).FindString(page + md); row != "" {
		t.Errorf("a row has no measurement: %s", row)
	}
	contains(t, md, "\nNot measured: Confirm latency; Inbox throughput; ")
}

func TestReportOfAnEarlierReleaseSaysItHasNoStages(t *testing.T) {
	t.Parallel()
	dir := folder(t, 10, 0)
	old, current := open(t, dir), open(t, dir)
	old.Result.Stages, old.Result.Utilization, old.Result.Bottleneck = nil, nil, nil
	for _, text := range []string{written(t, report.HTML, old), written(t, report.Markdown, old), written(t, report.HTML, current, old)} {
		contains(t, text, "This result has no stages")
	}
	contains(t, written(t, report.Markdown, old, current), "| handler | not measured | 499 ms", "| CPU | not measured | 0.25 |")
}

func TestUnreadWaitEventsAreNotShownAsNone(t *testing.T) {
	t.Parallel()
	run := open(t, folder(t, 10, 0))
	run.Result.Stages, run.Result.Utilization = nil, &result.Utilization{}
	contains(t, written(t, report.HTML, run), "Database wait events: not measured.", "The stages were not measured")
	run.Result.Utilization.DatabaseWaits = []result.DatabaseWait{}
	contains(t, written(t, report.HTML, run), "Database wait events: no session was active")
}
