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
	"spillway/internal/measure/trace"
	"spillway/internal/measure/trace/tracetest"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

func TestHeadersOfTheEnvironmentGoWithTheTraces(t *testing.T) {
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
	r.End(asTold)
	if h := to.Headers(); h.Get("Authorization") != "Bearer s3cret" || h.Get("X-Scope-Orgid") != "me" {
		t.Errorf("the receiver had the headers %v", h)
	}
}

// events takes many more sampled messages through their life than anything has room for, and returns how long that took.
func events(r *trace.Recorder) time.Duration {
	began := time.Now()
	for seq := int64(0); seq < 1_000_000; seq += 100 {
		publish(r, seq, time.Second)
		attempt(r, seq, 1, 2*time.Second, event.Applied)
	}
	return time.Since(began)
}

func TestAReceiverThatTakesNothingHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	deaf, asked := make(chan struct{}), make(chan struct{}, 1)
	silent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		select {
		case asked <- struct{}{}:
		default:
		}
		<-deaf
	}))
	t.Cleanup(func() { close(deaf); silent.Close() })
	answering := func(handler http.HandlerFunc) string {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return server.URL
	}
	for name, c := range map[string]struct{ url, why string }{
		"nobody listens":      {"http://" + porttest.Closed(t), "connection refused"},
		"it never answers":    {silent.URL, "did not answer in time"},
		"it wants a login":    {answering(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }), "403 Forbidden"},
		"it sends us on":      {answering(http.RedirectHandler("http://"+porttest.Closed(t), http.StatusFound).ServeHTTP), "302 Found"},
		"it is a web page":    {answering(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html>Sign in</html>")) }), "web page"},
		"it stays busy":       {answering(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }), "503 Service Unavailable"},
		"it refuses the rest": {answering(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte{0x0a, 0x03, 0x08, 0x80, 0x04}) }), "refused them"},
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
			for c.url != silent.URL && !trace.Answered(r) { // within the test's own time
				time.Sleep(10 * time.Millisecond)
			}
			began := time.Now()
			sum := r.End(asTold)
			if took := time.Since(began); took > 2*time.Minute {
				t.Errorf("the end took %v", took)
			}
			if sum.Unsent == 0 || sum.Why == nil || !strings.Contains(sum.Why.Error(), c.why) {
				t.Errorf("%d spans were not taken, since: %v; want %q", sum.Unsent, sum.Why, c.why)
			}
			if sum.Made+sum.LeftOut != 10_000 {
				t.Errorf("%d traces and %d left out of 10,000", sum.Made, sum.LeftOut)
			}
		})
	}
}

func TestReceiverRetries(t *testing.T) {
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

func TestEventsAfterTheEndAreLetBe(t *testing.T) {
	t.Parallel()
	r, to := receive(t)
	r.Close()
	events(r)
	if n := len(to.Traces()); n > 0 {
		t.Errorf("%d traces came after the end", n)
	}
}

func TestANoteIsSmall(t *testing.T) {
	t.Parallel()
	if trace.NoteBytes != trace.Counted {
		t.Errorf("a note has %d bytes, and is counted with %d", trace.NoteBytes, trace.Counted)
	}
	if trace.UsualBytes != trace.CountedUsual {
		t.Errorf("the notes of a usual message have %d bytes, want one line of a cache", trace.UsualBytes)
	}
}

// TestNotesKeepWithinTheirMemory fills some of the shards, which are all alike, with messages that take each other's place. It is not parallel:
// others would allocate, too.
func TestNotesKeepWithinTheirMemory(t *testing.T) { //nolint:paralleltest // see above
	cfg := configOf(t, tracetest.Start(t).URL)
	cfg.Every = 1
	r := startWith(t, cfg)
	before := heap()
	const filled, more = 8, 10_000
	for i := range int64(filled*trace.NotesFit + more) {
		r.Arrived(event.Arrival{Seq: i/filled*trace.Places + i%filled, Scheduled: time.Second})
	}
	if took, most := heap()-before, int64(trace.Memory/trace.Shards*filled); took > most {
		t.Errorf("the notes take %d KiB, want %d at most", took>>10, most>>10)
	}
	if sum := r.End(asTold); sum.LeftOut < more {
		t.Errorf("%d messages are told to have had no room, want %d at least", sum.LeftOut, more)
	}
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
