package metrics_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"spillway/internal/observe/metrics"
	"spillway/internal/testutil/must"
)

// serve starts a server on addr, or on any free port if addr is empty. It is closed when the test
// ends.
func serve(t *testing.T, g prometheus.Gatherer, addr string) *metrics.Server {
	t.Helper()
	if addr == "" {
		addr = "127.0.0.1:0"
	}
	s := must.Get(metrics.Serve(t.Context(), g, addr))(t)
	t.Cleanup(func() {
		must.Do(t, s.Close(context.Background()))
	})
	return s
}

// request gets a path over a new connection and returns the status and body.
func request(t *testing.T, s *metrics.Server, path string) (int, string) {
	t.Helper()
	status, body, err := get(t.Context(), s, path)
	must.Do(t, err)
	return status, body
}

func get(ctx context.Context, s *metrics.Server, path string) (status int, body string, err error) {
	ask, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Addr()+path, nil)
	if err != nil {
		return 0, "", err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(ask)
	if err != nil {
		return 0, "", err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

func scrape(t *testing.T, s *metrics.Server) string {
	t.Helper()
	status, body := request(t, s, "/metrics")
	if status != http.StatusOK {
		t.Fatalf("status %d: %s", status, body)
	}
	return body
}

func contains(text, part string) bool { return strings.Contains(text, part) }

func TestServe(t *testing.T) {
	t.Parallel()
	m, reg := setup(t)
	m.SetInFlight(42)
	s := serve(t, reg, "")
	if text := scrape(t, s); !contains(text, `spillway_in_flight_messages{broker="jetstream",label_team="blue",profile="steady",run_id="run-1"} 42`) {
		t.Errorf("the scrape lacks the gauge:\n%s", text)
	}
	if status, _ := request(t, s, "/"); status != http.StatusNotFound {
		t.Errorf("another path has status %d, want 404", status)
	}
	if got := s.Scrapes(); got != 1 {
		t.Errorf("%d scrapes, want 1", got)
	}
}

func TestServe_portInUse(t *testing.T) {
	t.Parallel()
	first := serve(t, prometheus.NewRegistry(), "")
	second := serve(t, prometheus.NewRegistry(), first.Addr())
	a, b := netip.MustParseAddrPort(first.Addr()), netip.MustParseAddrPort(second.Addr())
	if a.Port() == b.Port() || !b.Addr().IsLoopback() {
		t.Errorf("the second is at %s, the first at %s", b, a)
	}
}

func TestServe_fallsBackToAnyPort(t *testing.T) {
	t.Parallel()
	var config net.ListenConfig
	last, err := config.Listen(t.Context(), "tcp", "127.0.0.1:65535")
	if err == nil { // otherwise another program holds it, and may release it
		defer func() { _ = last.Close() }()
	}
	s := serve(t, prometheus.NewRegistry(), "127.0.0.1:65535")
	if got := netip.MustParseAddrPort(s.Addr()).Port(); (err == nil && got == 65535) || got == 0 {
		t.Errorf("served on port %d, want another", got)
	}
}

func TestServe_invalidAddress(t *testing.T) {
	t.Parallel()
	for _, addr := range []string{"127.0.0.1", "127.0.0.1:http", "127.0.0.1:65536"} {
		if s, err := metrics.Serve(t.Context(), prometheus.NewRegistry(), addr); err == nil {
			_ = s.Close(t.Context())
			t.Errorf("%s is served", addr)
		}
	}
}

func TestServe_allInterfaces(t *testing.T) {
	t.Parallel()
	s := must.Get(metrics.Serve(t.Context(), prometheus.NewRegistry(), ":0"))(t)
	defer func() { must.Do(t, s.Close(context.Background())) }()
	if at := netip.MustParseAddrPort(s.Addr()).Addr(); !at.IsUnspecified() {
		t.Errorf("served at %s alone, want every address of this machine", at)
	}
	scrape(t, s)
	if err := metrics.CheckAddr("lead.test"); err == nil {
		t.Error("an address without a port is taken")
	}
}

func TestServe_defaultsToLoopback(t *testing.T) {
	t.Parallel()
	for _, addr := range []string{"localhost:0", metrics.DefaultAddr, ""} {
		s := must.Get(metrics.Serve(t.Context(), prometheus.NewRegistry(), addr))(t)
		if !netip.MustParseAddrPort(s.Addr()).Addr().IsLoopback() {
			t.Errorf("%q became %s", addr, s.Addr())
		}
		must.Do(t, s.Close(context.Background()))
	}
}

// held is a gatherer that blocks in the middle of a scrape.
type held struct{ entered, leave chan struct{} }

func (h held) gather() (out []*dto.MetricFamily, err error) {
	h.entered <- struct{}{}
	<-h.leave
	return nil, nil
}

func TestServer_rejectedScrapeIsNotCounted(t *testing.T) {
	t.Parallel()
	s := serve(t, prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return nil, io.ErrUnexpectedEOF }), "")
	if status, _ := request(t, s, "/metrics"); status != http.StatusInternalServerError {
		t.Errorf("status %d, want 500", status)
	}
	if got := s.Scrapes(); got != 0 {
		t.Errorf("%d scrapes, want 0", got)
	}
}

func TestClose_abortsStuckScrape(t *testing.T) {
	t.Parallel()
	h := held{entered: make(chan struct{}), leave: make(chan struct{})}
	s := must.Get(metrics.Serve(t.Context(), prometheus.GathererFunc(h.gather), "127.0.0.1:0"))(t)
	failed := make(chan error, 1)
	go func() {
		_, _, err := get(t.Context(), s, "/metrics")
		failed <- err
	}()
	<-h.entered
	bound, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Close(bound); !errors.Is(err, context.Canceled) {
		t.Errorf("close: error %v, want %v", err, context.Canceled)
	}
	if err := <-failed; err == nil {
		t.Error("the scrape was answered after the cut")
	}
	h.leave <- struct{}{}
}
