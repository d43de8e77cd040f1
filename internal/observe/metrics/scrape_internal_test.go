package metrics

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

func TestWaitScrape_ignoresEarlierScrapes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &Server{changed: make(chan struct{})}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil)
		s.finishScrape(s.beginScrape(), r)
		var answered error
		waited := make(chan struct{})
		early := s.beginScrape()
		go func() { answered = s.WaitScrape(t.Context()); close(waited) }()
		synctest.Wait()
		s.finishScrape(early, r)
		synctest.Wait()
		select {
		case <-waited:
			t.Fatal("a scrape that began before the call was taken for the last")
		default:
		}
		s.finishScrape(s.beginScrape(), r)
		<-waited
		if answered != nil {
			t.Error(answered)
		}
	})
}

func TestWaitScrape_contextDone(t *testing.T) {
	t.Parallel()
	cause := errors.New("bound reached")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(cause)
	if err := (&Server{changed: make(chan struct{})}).WaitScrape(ctx); !errors.Is(err, cause) {
		t.Errorf("error %v, want %v", err, cause)
	}
}

func TestWaitScrape_waitsForPrometheus(t *testing.T) {
	t.Parallel()
	s := &Server{changed: make(chan struct{})}
	scrape := func(who string, prometheus bool) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil)
		r.Header.Set("User-Agent", who)
		if prometheus {
			r.Header.Set(timeoutHeader, "1")
		}
		s.finishScrape(s.beginScrape(), r)
	}
	scrape("curl", false)
	if !s.scrapedAfter(0) || s.ScrapedByPrometheus() {
		t.Error("a person is somebody, but not the Prometheus that is expected")
	}
	scrape("Prometheus/3.5", true)
	scrape("Prometheus/2.55", true)
	before := s.started
	for _, step := range []struct {
		who        string
		prometheus bool
		want       bool
	}{{"curl", false, false}, {"Prometheus/3.5", true, false}, {"Prometheus/2.55", true, true}} {
		scrape(step.who, step.prometheus)
		if got := s.scrapedAfter(before); got != step.want {
			t.Errorf("after %s: %v, want %v", step.who, got, step.want)
		}
	}
}

// deaf is a client that has disconnected.
type deaf struct{ http.ResponseWriter }

func (deaf) Write([]byte) (int, error) { return 0, http.ErrHandlerTimeout }

func TestServer_countsOnlyCompleteGets(t *testing.T) {
	t.Parallel()
	good := func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("up 1\n")) }
	bad := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
	for _, row := range []struct {
		name    string
		method  string
		client  http.ResponseWriter
		handler http.HandlerFunc
		want    int64
	}{
		{"a full answer is one", http.MethodGet, httptest.NewRecorder(), good, 1},
		{"one without a body is none", http.MethodHead, httptest.NewRecorder(), good, 0},
		{"a refusal is none", http.MethodGet, httptest.NewRecorder(), bad, 0},
		{"one that was not written is none", http.MethodGet, deaf{httptest.NewRecorder()}, good, 0},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			s := &Server{changed: make(chan struct{})}
			s.countScrapes(row.handler).ServeHTTP(row.client, httptest.NewRequestWithContext(t.Context(), row.method, "/metrics", nil))
			if got := s.Scrapes(); got != row.want {
				t.Errorf("%d scrapes, want %d", got, row.want)
			}
		})
	}
}
