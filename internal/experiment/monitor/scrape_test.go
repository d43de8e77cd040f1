package monitor

import (
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/measure/metrics"
	"spillway/internal/testutil/must"
)

func TestOnlyAPrometheusThatStaysIsWaitedFor(t *testing.T) {
	t.Parallel()
	server := must.Get(metrics.Serve(t.Context(), prometheus.NewRegistry(), "127.0.0.1:0"))(t)
	defer func() { _ = server.Close(context.WithoutCancel(t.Context())) }()
	ofStack, ofOthers := &Endpoint{target: "target.json", server: server}, &Endpoint{server: server}
	for _, step := range []struct {
		who          string // comes
		first, later bool   // what the first process of a container does, and what others do
	}{{"the stack's", false, false}, {"another", true, false}} {
		scrapeAs(t, server.Addr(), step.who)
		if first, later := ofStack.mustWait(1), ofStack.mustWait(2); first != step.first || later != step.later {
			t.Errorf("after %s Prometheus: process 1 waits %v, others %v; want %v and %v", step.who, first, later, step.first, step.later)
		}
	}
	if !ofOthers.mustWait(1) || !ofOthers.mustWait(2) {
		t.Error("nothing stays for the Prometheus of others")
	}
}

// scrapeAs asks as a Prometheus of that name.
func scrapeAs(t *testing.T, address, name string) {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/metrics", http.NoBody))(t)
	request.Header.Set("User-Agent", name)
	request.Header.Set("X-Prometheus-Scrape-Timeout-Seconds", "1")
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	must.Do(t, err)
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil { // its end comes after the scrape was counted
		t.Fatal(err)
	}
}
