package rundoc

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/testutil/must"
)

func pageOf(t *testing.T, r *Run) string {
	t.Helper()
	var page strings.Builder
	must.Do(t, HTML(&page, r))
	return page.String()
}

func wantIn(t *testing.T, page string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(page, want) {
			t.Errorf("%q is not in\n%.3000s", want, page)
		}
	}
}

func TestThePageShowsWhenLostMessagesWereDue(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, result.Write(dir, &result.Result{Run: result.Run{ID: "run"}, Profile: []byte("{}")}))
	must.Do(t, os.WriteFile(filepath.Join(dir, "service-1.log"), nil, 0o600))
	must.Do(t, journal.Write(dir, &journal.Summary{Schema: journal.Schema, Run: "run", Notes: []string{"<b>note"}, Problems: []journal.Problem{{
		Name: journal.Lost, Count: 585, FirstDueSeconds: new(1.5), LastDueSeconds: new(2.25), FirstIDs: []string{"01a2"},
		DueDuring:    []journal.FaultCount{{Fault: "postgres.stop", Count: 585}},
		DueHistogram: journal.Histogram{StartSeconds: 0.5, StepSeconds: 1, Counts: []int64{0, 585, 0}},
	}}}, slices.Values([]*journal.Message{})))
	wantIn(t, pageOf(t, must.Get(Open(dir))(t)), "585 of 585 lost messages were due during postgres.stop", `"data":[[0.5,1.5,2.5,3.5],[0,0,585,0]]`,
		"service-1.log", "spillway explain "+dir+" 01a2", "&lt;b&gt;note")

	must.Do(t, os.WriteFile(filepath.Join(dir, journal.FileTimelines), []byte("{"), 0o600))
	wantIn(t, pageOf(t, must.Get(Open(dir))(t)), "Damaged", "timelines.jsonl: record 1")
}

// lostRun is a run of a service that acks too early.
func lostRun() *result.Result {
	return &result.Result{
		Verdict: result.Fail, Messages: result.Messages{Offered: 150, Applied: 143, Lost: 7},
		Bottleneck: &result.Bottleneck{Name: result.BottleneckNone, Evidence: "The service kept up."},
		Findings: []result.Finding{
			{Severity: result.Error, Code: "lost", What: "confirmed messages were found nowhere: lost: 7, allowed 0", Detail: "x-seq [19 39]; run `spillway explain out`"},
			{Severity: result.Error, Code: result.CodeAckedWithoutEffect, What: "7 messages were acked and lost from orders", Why: "the service acks before its commit", Fix: "ack after the commit"},
		},
	}
}

func TestPage_statesAFailureOnceAboveItsFindings(t *testing.T) {
	t.Parallel()
	_, body, _ := strings.Cut(pageOf(t, &Run{Result: lostRun()}), "<body")
	above, findings, _ := strings.Cut(body, "<bdi>Findings</bdi></h2>")
	for text, want := range map[string]int{"acked and lost": 1, "acks before its commit": 1, "after the commit": 1, "x-seq": 0, "`": 0} {
		if got := strings.Count(above, text); got != want {
			t.Errorf("the page says %q %d times, want %d", text, got, want)
		}
	}
	wantIn(t, findings, "x-seq [19 39]; run </bdi><code>spillway explain out</code>", "(acked-without-effect)")
}

func TestPage_showsWhatAServiceDid(t *testing.T) {
	t.Parallel()
	r := &result.Result{Service: &result.UserService{
		Observed: result.ObservedWire, Connections: new(int64(2)),
		Consumers: []result.ServiceConsumer{{Queue: "orders", Deliveries: 1500, Acked: 1400, Requeued: 90, Rejected: 7, Released: 3}},
		Publishes: []result.ServicePublishes{{RoutingKey: "error", Published: 10, Returned: new(int64(0))}},
	}}
	wantIn(t, pageText(t, &Run{Result: r}), "orders unlimited manual 1,500 1,400 90 7 3", "(default) error 10 not measured not measured 0")

	r.Service = &result.UserService{Observed: result.ObservedOutside}
	wantIn(t, pageText(t, &Run{Result: r}), "from outside, so its deliveries, acks and publishes were not measured")
}

// pageText returns the words of a page.
func pageText(t *testing.T, r *Run) string {
	t.Helper()
	_, body, _ := strings.Cut(strings.ReplaceAll(pageOf(t, r), "<wbr>", ""), "<body")
	return strings.Join(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(body, " ")), " ")
}

func TestSave_aRunOfASearchLeadsToItsAnswer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, result.Write(dir, &result.Result{Verdict: result.Pass, Run: result.Run{Labels: map[string]string{"command": "search"}}}))
	must.Do(t, Save(dir, "../report.html"))

	page := must.Get(os.ReadFile(filepath.Join(dir, result.FileReport)))(t)
	wantIn(t, string(page), `<a href="../report.html">Part of a search</a>`, "one run of a search, which judges it by further objectives")
}

func TestOpen_callsTruncatedFilesDamaged(t *testing.T) {
	t.Parallel()
	const whole = "elapsed_seconds,applied\n1,5\n5,5\n10,5\n"
	dir := t.TempDir()
	must.Do(t, result.Write(dir, &result.Result{Phases: []result.Phase{{Name: "load", EndSeconds: 10}}}))

	for series, isDamaged := range map[string]bool{whole: false, whole[:len(whole)-5]: true, whole[:len(whole)-7]: true, whole[:5]: true, "": true} {
		must.Do(t, os.WriteFile(filepath.Join(dir, result.FileSeries), []byte(series), 0o600))
		text := document.Terminal{}.Full(Document(must.Get(Open(dir))(t)))
		if strings.Contains(text, "damaged") != isDamaged {
			t.Errorf("%q is damaged: %t, but the text is\n%s", series, isDamaged, text)
		}
	}

	path := filepath.Join(dir, result.FileResult)
	for _, length := range []int64{1000, 1, 0} {
		must.Do(t, os.Truncate(path, length))
		if _, err := Open(dir); !errors.Is(err, result.ErrDamaged) {
			t.Errorf("%d bytes of a result: got %v, want that it is damaged", length, err)
		}
	}
}
