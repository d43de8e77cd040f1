package trace_test

import (
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/trace"
	"spillway/internal/observe/trace/tracetest"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

func TestExporter_sendsHeaders(t *testing.T) {
	t.Parallel()
	to := tracetest.Start(t)
	cfg := configOf(t, to.URL)
	var err error
	cfg.Endpoint, err = trace.ParseEndpoint(to.URL, func(name string) string {
		return map[string]string{
			"OTEL_EXPORTER_OTLP_HEADERS":        "authorization=of all",
			"OTEL_EXPORTER_OTLP_TRACES_HEADERS": "authorization=Bearer%20s3cret, X-Scope-OrgID = me ",
		}[name]
	})
	must.Do(t, err)
	r := startWith(t, cfg)
	publish(r, 0, time.Second)
	r.End(asReported)
	if h := to.Headers(); h.Get("Authorization") != "Bearer s3cret" || h.Get("X-Scope-Orgid") != "me" {
		t.Errorf("the receiver had the headers %v", h)
	}
}

// flood is more messages than the queue and a batch under way hold together.
const flood = 3 * trace.QueueSize

// events emits a flood of sampled messages, and returns how long that took.
func events(r *trace.Recorder) time.Duration {
	startedAt := time.Now()
	for seq := int64(0); seq < 100*flood; seq += 100 {
		publish(r, seq, time.Second)
		clampAttempt(r, seq, 1, 2*time.Second, event.Applied)
	}
	return time.Since(startedAt)
}

func TestExporter_failingReceiverDoesNotBlock(t *testing.T) {
	t.Parallel()
	unblock, asked := make(chan struct{}), make(chan struct{}, 1)
	silent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		select {
		case asked <- struct{}{}:
		default:
		}
		<-unblock
	}))
	t.Cleanup(func() { close(unblock); silent.Close() })
	serve := func(handler http.HandlerFunc) string {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return server.URL
	}
	for name, c := range map[string]struct{ url, why string }{
		"no listener":        {"http://" + porttest.Closed(t), "connection refused"},
		"no response":        {silent.URL, "the request timed out"},
		"login required":     {serve(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }), "403 Forbidden"},
		"redirect":           {serve(http.RedirectHandler("http://"+porttest.Closed(t), http.StatusFound).ServeHTTP), "302 Found"},
		"web page":           {serve(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html>Sign in</html>")) }), "web page"},
		"always unavailable": {serve(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }), "503 Service Unavailable"},
		"spans rejected":     {serve(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte{0x0a, 0x03, 0x08, 0x80, 0x04}) }), "rejected them"},
		"more rejected than sent": {serve(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write([]byte{0x0a, 0x04, 0x08, 0x80, 0x80, 0x7f})
		}), "rejected them"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := start(t, c.url)
			if took := events(r); took > 2*time.Minute {
				t.Errorf("the events took %v", took)
			}
			if c.url == silent.URL {
				<-asked
			}
			for c.url != silent.URL && !trace.Exported(r) { // bounded by the test timeout
				time.Sleep(10 * time.Millisecond)
			}
			startedAt := time.Now()
			sum := r.End(asReported)
			if took := time.Since(startedAt); took > 2*time.Minute {
				t.Errorf("the end took %v", took)
			}
			if sum.Sent < 0 || sum.Unsent == 0 || sum.Err == nil || !strings.Contains(sum.Err.Error(), c.why) {
				t.Errorf("%d spans sent, %d unsent: %v; want %q", sum.Sent, sum.Unsent, sum.Err, c.why)
			}
			if sum.Traced+sum.Dropped != flood {
				t.Errorf("%d traces and %d left out of %d", sum.Traced, sum.Dropped, flood)
			}
		})
	}
}

func TestExporter_retries(t *testing.T) {
	t.Parallel()
	for status, wantRetry := range map[int]bool{429: true, 502: true, 503: true, 504: true, 400: false, 500: false} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			t.Parallel()
			requests := make(chan time.Time, 100)
			var failed atomic.Bool
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				requests <- time.Now()
				if !failed.Swap(true) {
					w.Header().Set("Retry-After", "1")
					w.WriteHeader(status)
				}
			}))
			t.Cleanup(server.Close)
			sent, unsent, why := trace.SendBatches(t, server.URL, 2)
			if !wantRetry {
				if sent != 1 || unsent != 1 || why == nil || !strings.Contains(why.Error(), strconv.Itoa(status)) {
					t.Errorf("%d sent, %d unsent (%v); want one of each, and the status although a later batch was accepted", sent, unsent, why)
				}
				return
			}
			if first, second := <-requests, <-requests; sent != 2 || unsent != 0 || second.Sub(first) < time.Second {
				t.Errorf("%d sent, %d unsent (%v), retried after %v; want all sent, after Retry-After", sent, unsent, why, second.Sub(first))
			}
		})
	}
}

func TestRecorder_ignoresEventsAfterClose(t *testing.T) {
	t.Parallel()
	r, to := receive(t)
	r.Close()
	events(r)
	if n := len(to.Traces()); n > 0 {
		t.Errorf("%d traces came after the end", n)
	}
}

func TestStepAndSlotSizes(t *testing.T) {
	t.Parallel()
	if trace.StepBytes != trace.AssumedStepBytes {
		t.Errorf("a step has %d bytes, want %d", trace.StepBytes, trace.AssumedStepBytes)
	}
	if trace.SlotBytes != trace.AssumedSlotBytes {
		t.Errorf("a slot has %d bytes, want one cache line", trace.SlotBytes)
	}
}

// TestRecorder_memoryBound fills some of the shards with messages that evict each other. It is not
// parallel, because other tests would allocate too.
func TestRecorder_memoryBound(t *testing.T) { //nolint:paralleltest // see above
	cfg := configOf(t, tracetest.Start(t).URL)
	cfg.SampleEvery = 1
	r := startWith(t, cfg)
	before := heap()
	const filled, more = 8, 10_000
	for i := range int64(filled*trace.MaxSteps + more) {
		r.Arrived(event.Arrival{Seq: i/filled*trace.NumSlots + i%filled, Scheduled: time.Second})
	}
	if took, limit := heap()-before, int64(trace.MaxMemory/trace.Shards*filled); took > limit {
		t.Errorf("the steps take %d KiB, want at most %d", took>>10, limit>>10)
	}
	if dropped := trace.Dropped(r); dropped < more-filled { // each slot holds one more; End would take seconds to trace all
		t.Errorf("%d messages are counted as dropped, want at least %d", dropped, more-filled)
	}
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
