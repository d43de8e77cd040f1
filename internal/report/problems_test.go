package report

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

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

func wantInPage(t *testing.T, page string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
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
	wantInPage(t, pageOf(t, must.Get(Open(dir))(t)), "585 of 585 lost messages were due during postgres.stop", `"data":[[0.5,1.5,2.5,3.5],[0,0,585,0]]`,
		"<code>service-1.log</code>", "spillway explain "+dir+" 01a2", "&lt;b&gt;note")

	must.Do(t, os.WriteFile(filepath.Join(dir, journal.FileTimelines), []byte("{"), 0o600))
	wantInPage(t, pageOf(t, must.Get(Open(dir))(t)), "A file could not be read: ", "timelines.jsonl: record 1")
}

func TestSojournSentenceSaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	for want, m := range map[string]result.Messages{
		"Half of the messages were processed": {Offered: 2000, Applied: 1990, Refused: 10},
		"585 of 2,000 messages (29.2 %) were never processed. Of those that were processed, half were":            {Offered: 2000, Applied: 1415, Lost: 500, Parked: 85},
		"For 5 of 10 messages it is unknown whether they were processed. Of those that were processed, half were": {Offered: 10, Applied: 5, NotAudited: 5},
	} {
		got := sojournSentence(&result.Result{Messages: m, Latency: result.Latencies{Sojourn: &result.Latency{P50: 0.01, P99: 0.353}}})
		if want += " within 10.0 ms of being due, 99 % within 353 ms."; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestThePageShowsWhatAServiceDid(t *testing.T) {
	t.Parallel()
	res := &result.Result{
		Messages: result.Messages{Queues: []result.QueueAtEnd{{Name: "<errors>", Role: result.RoleParking, Messages: 10}}},
		Service: &result.UserService{
			Observed: result.ObservedWire, Connections: new(int64(2)),
			Consumers: []result.ServiceConsumer{{Queue: "orders", Deliveries: 1500, Acked: 1400, Requeued: 90, Rejected: 7, Released: 3}},
			Publishes: []result.ServicePublishes{{RoutingKey: "error", Published: 10, Returned: new(int64(0))}},
		},
	}
	wantInPage(t, pageOf(t, &Run{Result: res}), "&lt;errors&gt;</bdi></th><td>parking</td><td>10</td>",
		"<td>unlimited</td><td>manual</td><td>1,500</td><td>1,400</td><td>90</td><td>7</td><td>3</td>",
		"<td>error</td><td>10</td><td>not measured</td><td>not measured</td><td>0</td>")
	res.Service = &result.UserService{Observed: result.ObservedOutside}
	wantInPage(t, pageOf(t, &Run{Result: res}), "from outside, so its deliveries, acks and publishes were not measured")
}

func TestAnUnmeasuredCountIsNotShownAsZero(t *testing.T) {
	t.Parallel()
	run := &Run{Result: &result.Result{NotMeasured: []string{"messages.delivered"}, Faults: []result.Fault{{Kind: "postgres.stop", Storm: &result.Storm{}}}}}
	wantInPage(t, pageOf(t, run), "Not measured: deliveries.", "<td>0 s to 0 s</td><td>–</td></tr>", "Not measured: outcome; deliveries per message; ")
	var table strings.Builder
	must.Do(t, CSV(&table, run))
	if got := table.String(); strings.Contains(got, "messages.delivered,") || !strings.Contains(got, "messages.redelivered,0") {
		t.Errorf("CSV:\n%s", got)
	}
}
