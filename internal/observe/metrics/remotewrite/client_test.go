package remotewrite

import (
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func clientOf(t *testing.T, l limits, handler http.HandlerFunc) *Client {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body) // lets the server notice a closed connection
		handler(w, r)
	}))
	t.Cleanup(server.Close)
	c := must.Get(newClient(Options{URL: server.URL}, l))(t)
	t.Cleanup(func() { c.Close() })
	return c
}

func oneGauge() (prometheus.Gatherer, prometheus.Gauge) {
	registry, gauge := prometheus.NewRegistry(), prometheus.NewGauge(prometheus.GaugeOpts{Name: "g"})
	registry.MustRegister(gauge)
	return registry, gauge
}

// shortRun queues a first sample, a last one and a stale marker.
func shortRun(c *Client) {
	g, _ := oneGauge()
	c.Watch(g, os.DevNull, "r")()
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want %q in it", err, part)
		}
	}
}

func TestNilClientDoesNothing(t *testing.T) {
	t.Parallel()
	var c *Client
	shortRun(c)
	must.Do(t, c.Close())
}

func TestWatchEndsWithLastSampleAndStaleMarker(t *testing.T) {
	t.Parallel()
	c := must.Get(New(Options{URL: "http://" + porttest.Closed(t)}))(t)
	c.startOnce.Do(func() {}) // without a sender, the samples stay in the queue
	g, gauge := oneGauge()
	stop := c.Watch(g, os.DevNull, "r")
	gauge.Set(7)
	stop()
	stop()
	end := c.queue[len(c.queue)-2:]
	if end[0].value != 7 || math.Float64bits(end[1].value) != staleBits {
		t.Errorf("the series ends with %v", end)
	}
	for i := 1; i < len(c.queue); i++ {
		if c.queue[i].at <= c.queue[i-1].at {
			t.Errorf("timestamps do not increase: %v", c.queue)
		}
	}
}

func TestRetriesServerErrorsAndRateLimits(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusServiceUnavailable} {
		var requests atomic.Int32
		l := defaultLimits
		l.flushTimeout = time.Minute
		c := clientOf(t, l, func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) == 1 {
				w.WriteHeader(status)
			}
		})
		shortRun(c)
		if err := c.Close(); err != nil || requests.Load() < 2 {
			t.Errorf("status %d: %v after %d requests", status, err, requests.Load())
		}
	}
}

func TestRejectionsAreCountedAndNotRetried(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		status     int
		body, want string
	}{
		{400, "invalid label", `"invalid label"; see the receiver's log`},
		{400, "out of bounds", "out_of_order_time_window"},
		{400, "its timestamp is too old (err-mimir-sample-timestamp-too-old)", "promtool tsdb create-blocks-from"},
		{400, "out of order sample", "already has samples of this run"},
		{401, "", "SPILLWAY_REMOTE_WRITE_USERNAME"},
		{403, "", "SigV4 needs a signing proxy"},
		{404, "", "--web.enable-remote-write-receiver"},
		{302, "", "give the final URL"},
		{200, "<html>Sign in</html>", "web page"},
	} {
		c := clientOf(t, defaultLimits, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Retry-Attempt") != "" || r.URL.Path != "/api/v1/write" {
				t.Errorf("status %d led to another request", tc.status)
			}
			w.Header().Set("Location", "/login")
			w.WriteHeader(tc.status)
			io.WriteString(w, tc.body)
		})
		shortRun(c)
		wantError(t, c.Close(), "dropped", "spillway push", tc.want)
		if c.dropped != c.totalQueued {
			t.Errorf("status %d: dropped %d of %d", tc.status, c.dropped, c.totalQueued)
		}
	}
}

func TestRetryOfAStoredRequestDropsNothing(t *testing.T) {
	t.Parallel()
	l := defaultLimits
	l.flushTimeout = time.Minute
	c := clientOf(t, l, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Retry-Attempt") == "" {
			w.WriteHeader(http.StatusGatewayTimeout)
			return
		}
		http.Error(w, "out of order sample", http.StatusBadRequest)
	})
	shortRun(c)
	must.Do(t, c.Close())
}

func TestWatchSamplesAtItsInterval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := must.Get(New(Options{URL: "http://127.0.0.1:1", Interval: 15 * time.Second}))(t)
		c.startOnce.Do(func() {}) // without a sender, the samples stay in the queue
		g, _ := oneGauge()
		stop := c.Watch(g, os.DevNull, "r")
		time.Sleep(40 * time.Second)
		stop()
		var offsets []int64
		for _, s := range c.queue {
			offsets = append(offsets, s.at-c.queue[0].at)
		}
		if want := []int64{0, 15_000, 30_000, 40_000, 40_001}; !slices.Equal(offsets, want) {
			t.Errorf("samples at %v ms, want %v", offsets, want)
		}
	})
}

func TestReceiverDown(t *testing.T) {
	t.Parallel()
	l := defaultLimits
	l.flushTimeout, l.retryTimeout = time.Second, time.Second
	c := must.Get(newClient(Options{URL: "http://" + porttest.Closed(t)}, l))(t)
	shortRun(c)
	_, err := c.Push(t.Context(), load(t, storedRun(t, table)), Held{})
	wantError(t, err, "connection refused")
	wantError(t, c.Close(), "dropped", "connection refused", "receiver is running")
	must.Do(t, c.Close()) // one warning only
}

func TestSlowReceiverBlocksNoRunAndQueueKeepsNewest(t *testing.T) {
	t.Parallel()
	l := defaultLimits
	l.queueSize, l.requestTimeout, l.flushTimeout = 4, time.Hour, time.Millisecond
	stuck := make(chan struct{})
	arrived := sync.OnceFunc(func() { close(stuck) })
	c := clientOf(t, l, func(_ http.ResponseWriter, r *http.Request) {
		arrived()
		<-r.Context().Done()
	})
	shortRun(c)
	<-stuck
	for range 10 {
		shortRun(c)
	}
	if len(c.queue) != l.queueSize || c.queue[l.queueSize-1].at != c.lastTimestamp {
		t.Errorf("the queue is %v, want the %d newest samples", c.queue, l.queueSize)
	}
	wantError(t, c.Close(), "dropped", "timeout waiting for the receiver", "spillway push")
}

func TestRetriesAfterRequestTimeout(t *testing.T) {
	t.Parallel()
	l := defaultLimits
	l.requestTimeout, l.flushTimeout = 200*time.Millisecond, time.Minute
	c := clientOf(t, l, func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Retry-Attempt") == "" {
			<-r.Context().Done()
		}
	})
	shortRun(c)
	must.Do(t, c.Close())
}

func TestLabelsAreSortedAndNotEmpty(t *testing.T) {
	t.Parallel()
	got := newSeries("m", nil, []label{{"z", "1"}, {"empty", ""}, {"A", "2"}})
	if want := encodeLabels([]label{{"A", "2"}, {"__name__", "m"}, {"z", "1"}}); !slices.Equal(got.encodedLabels, want) {
		t.Errorf("got %q, want %q", got.encodedLabels, want)
	}
}
