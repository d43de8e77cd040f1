package monitor

import (
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/metrics"
	"spillway/internal/testutil/must"
)

func TestEndpoint_mustWait(t *testing.T) {
	t.Parallel()
	server := must.Get(metrics.Serve(t.Context(), prometheus.NewRegistry(), "127.0.0.1:0"))(t)
	defer func() { _ = server.Close(context.WithoutCancel(t.Context())) }()
	ofStack, ofOthers := &Endpoint{target: "target.json", server: server}, &Endpoint{server: server}
	for _, step := range []struct {
		who          string // the next scraper
		first, later bool   // whether PID 1 waits, and whether other processes do
	}{{"the stack's", false, false}, {"another", true, false}} {
		scrapeAs(t, server.Addr(), step.who)
		if first, later := ofStack.mustWait(1), ofStack.mustWait(2); first != step.first || later != step.later {
			t.Errorf("after %s Prometheus: process 1 waits %v, others %v; want %v and %v", step.who, first, later, step.first, step.later)
		}
	}
	if !ofOthers.mustWait(1) || !ofOthers.mustWait(2) {
		t.Error("an endpoint without the stack's Prometheus does not wait")
	}
}

// scrapeAs scrapes the endpoint as a Prometheus with the given user agent.
func scrapeAs(t *testing.T, address, name string) {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/metrics", http.NoBody))(t)
	request.Header.Set("User-Agent", name)
	request.Header.Set("X-Prometheus-Scrape-Timeout-Seconds", "1")
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	must.Do(t, err)
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil { // the body ends after the scrape is counted
		t.Fatal(err)
	}
}
