package monitor

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"spillway/internal/observe/metrics/remotewrite"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

// countingReceiver returns the URL of a receiver of remote write, and its number of requests from
// the client for the stack.
func countingReceiver(t *testing.T) (url string, requests *atomic.Int32) {
	t.Helper()
	requests = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.UserAgent() == "spillway" {
			requests.Add(1)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

func TestEndpoint_sendsEachRunToItsStack(t *testing.T) {
	t.Parallel()
	firstURL, first := countingReceiver(t)
	secondURL, second := countingReceiver(t)
	e := &Endpoint{Addr: "127.0.0.1:0"}
	beginRun(t, e, "a", firstURL)()
	pass := beginRun(t, e, "b", secondURL)
	ofFirstRun := first.Load()
	pass()
	e.Close()
	if ofFirstRun == 0 || first.Load() != ofFirstRun || second.Load() == 0 {
		t.Errorf("the first stack got %d requests, %d of them before the second run; the second got %d", first.Load(), ofFirstRun, second.Load())
	}
}

func TestEndpoint_sendsOnceIfRemoteWriteNamesTheStack(t *testing.T) {
	t.Parallel()
	stackURL, requests := countingReceiver(t)
	otherURL, _ := countingReceiver(t)
	for url, wantSent := range map[string]bool{strings.Replace(stackURL, "127.0.0.1", "localhost", 1) + "/api/v1/write": false, otherURL: true} {
		requests.Store(0)
		e := &Endpoint{Addr: "127.0.0.1:0", Remote: must.Get(remotewrite.New(remotewrite.Options{URL: url}))(t)}
		beginRun(t, e, "a", stackURL)()
		e.Close()
		must.Do(t, e.Remote.Close())
		if sent := requests.Load() > 0; sent != wantSent {
			t.Errorf("with --remote-write %s, the stack's own client sent: %v, want %v", url, sent, wantSent)
		}
	}
}

func TestEndpoint_warnsOfPrometheusThatIsGone(t *testing.T) {
	t.Parallel()
	e := &Endpoint{Addr: "127.0.0.1:0"}
	pass := beginRun(t, e, "a", "http://"+porttest.Closed(t))
	scrapeAsPrometheus(t, e.server.Addr())
	pass()
	var mu sync.Mutex
	var log strings.Builder
	e.logf = func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(&log, format+"\n", args...)
	}
	e.Close()
	for _, want := range []string{"the stack's Prometheus lacks metrics", "did not scrape the last values"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("want %q in:\n%s", want, &log)
		}
	}
}

func scrapeAsPrometheus(t *testing.T, address string) {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/metrics", http.NoBody))(t)
	request.Header.Set("X-Prometheus-Scrape-Timeout-Seconds", "1")
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	must.Do(t, err)
	defer response.Body.Close()
	must.Get(io.Copy(io.Discard, response.Body))(t) // the body ends after the scrape is counted
}
