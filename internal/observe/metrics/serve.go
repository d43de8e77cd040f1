package metrics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// DefaultAddr is the default listen address for metrics.
const DefaultAddr = "127.0.0.1:9464"

const (
	// portsTried is the number of consecutive ports to try before the system picks one. It exceeds
	// the number of runs that a user starts concurrently.
	portsTried = 20
	// headerTimeout bounds reading a request's headers, so that idle connections do not pile up.
	headerTimeout = 5 * time.Second
	// writeTimeout bounds writing a response, so that a slow scraper frees its slot. It equals
	// Prometheus's default scrape timeout.
	writeTimeout = 10 * time.Second
	// maxConcurrentScrapes allows for Prometheus and a user or two.
	maxConcurrentScrapes = 4
)

// Server serves /metrics. It is safe for concurrent use; call Serve, and Close when done.
type Server struct {
	listener net.Listener
	http     *http.Server
	stopped  chan struct{} // closed when the accept loop has ended

	mu       sync.Mutex         // guards all below
	started  int64              // scrapes started
	finished int64              // scrapes completed
	scrapers map[string]scraper // by host and user agent
	changed  chan struct{}      // closed and replaced whenever a scrape completes
}

// Serve starts serving g at http://addr/metrics, and returns immediately. addr is host:port, or
// empty for DefaultAddr. If the port is in use, it tries the following ports and then any free one;
// Addr returns the result. ctx bounds only the start, so a run that is being stopped can be scraped
// until Close.
func Serve(ctx context.Context, g prometheus.Gatherer, addr string) (*Server, error) {
	addr = cmp.Or(addr, DefaultAddr)
	listener, err := listen(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("serve metrics on %s: %w", addr, err)
	}
	s := &Server{listener: listener, stopped: make(chan struct{}), changed: make(chan struct{})}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", s.countScrapes(promhttp.HandlerFor(g, promhttp.HandlerOpts{
		MaxRequestsInFlight: maxConcurrentScrapes, EnableOpenMetrics: true, DisableCompression: true, // during a run, CPU is scarcer than bandwidth
	})))
	s.http = &http.Server{Handler: mux, ReadHeaderTimeout: headerTimeout, WriteTimeout: writeTimeout}
	go s.accept()
	return s, nil
}

func (s *Server) accept() {
	defer close(s.stopped)
	_ = s.http.Serve(s.listener) // returns ErrServerClosed; a lost listener shows up as missing scrapes
}

// Addr returns the address that is served, host:port.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Close stops serving. It waits for the scrapes in progress, and aborts them if ctx is done first.
func (s *Server) Close(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(fmt.Errorf("stop serving metrics: %w", err), s.http.Close())
	}
	<-s.stopped
	return err
}

// listen listens on addr, or on another port if that one is in use.
func listen(ctx context.Context, addr string) (net.Listener, error) {
	host, port, err := splitAddr(addr)
	if err != nil {
		return nil, err
	}
	var config net.ListenConfig
	for next := port; port != 0 && next < port+portsTried && next <= 65535; next++ {
		l, err := config.Listen(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(next)))
		if !errors.Is(err, syscall.EADDRINUSE) {
			return l, err
		}
	}
	return config.Listen(ctx, "tcp", net.JoinHostPort(host, "0"))
}

// CheckAddr returns an error if addr is not a valid address for Serve. "" means the default.
func CheckAddr(addr string) error {
	_, _, err := splitAddr(cmp.Or(addr, DefaultAddr))
	return err
}

// splitAddr parses addr, mapping localhost to 127.0.0.1.
func splitAddr(addr string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, err
	}
	if port, err = strconv.Atoi(text); err != nil || port < 0 || port > 65535 {
		return "", 0, &net.AddrError{Err: "the port is not a number from 0 to 65535", Addr: addr}
	}
	if host == "localhost" {
		return "127.0.0.1", port, nil
	}
	return host, port, nil
}

// Scrapes returns the number of completed scrapes.
func (s *Server) Scrapes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.finished
}

// ScrapedByPrometheus reports whether a Prometheus has completed a scrape.
func (s *Server) ScrapedByPrometheus() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, client := range s.scrapers {
		if client.isPrometheus {
			return true
		}
	}
	return false
}

// scraper is a client of /metrics.
type scraper struct {
	isPrometheus bool  // it sends timeoutHeader, as compatible scrapers also do
	latest       int64 // its latest completed scrape; the server numbers all scrapes as they start, from 1
}

// timeoutHeader is sent by Prometheus 2.0 and later, but not by browsers or curl.
const timeoutHeader = "X-Prometheus-Scrape-Timeout-Seconds"

// WaitScrape waits until every known Prometheus has completed a scrape that started after the call,
// and so has the run's final values. A scrape in progress does not count: it may have gathered
// earlier values. If no Prometheus is known, it waits for any client. It returns the context's error
// if ctx is done first.
func (s *Server) WaitScrape(ctx context.Context) error {
	s.mu.Lock()
	lastStale := s.started
	s.mu.Unlock()
	for {
		s.mu.Lock()
		seen := s.scrapedAfter(lastStale)
		changed := s.changed
		s.mu.Unlock()
		if seen {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for a last scrape: %w", context.Cause(ctx))
		}
	}
}

// scrapedAfter reports whether the scrapers that WaitScrape waits for have each completed a scrape
// with a number above lastStale. The caller holds the lock.
func (s *Server) scrapedAfter(lastStale int64) bool {
	anyFresh := false
	for _, client := range s.scrapers {
		if client.latest > lastStale {
			anyFresh = true
		} else if client.isPrometheus {
			return false
		}
	}
	return anyFresh
}

// countScrapes wraps next to count its scrapes.
func (s *Server) countScrapes(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		number := s.beginScrape()
		response := &responseWriter{ResponseWriter: w}
		next.ServeHTTP(response, r)
		if r.Method == http.MethodGet && !response.failed { // the route also matches HEAD, which is not a scrape
			s.finishScrape(number, r)
		}
	})
}

func (s *Server) beginScrape() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started++
	return s.started
}

func (s *Server) finishScrape(number int64, r *http.Request) {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // the port differs per connection
	id := host + " " + r.UserAgent()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finished++
	if s.scrapers == nil {
		s.scrapers = map[string]scraper{}
	}
	if _, known := s.scrapers[id]; known || len(s.scrapers) < maxScrapers {
		s.scrapers[id] = scraper{isPrometheus: r.Header.Get(timeoutHeader) != "", latest: max(s.scrapers[id].latest, number)}
	}
	close(s.changed)
	s.changed = make(chan struct{})
}

// maxScrapers bounds the scrapers that are remembered, since clients choose their user agent.
const maxScrapers = 100

// responseWriter records whether a response was sent successfully.
type responseWriter struct {
	http.ResponseWriter

	failed bool // the status was not 200, or a write failed
}

// WriteHeader implements http.ResponseWriter.
func (w *responseWriter) WriteHeader(status int) {
	w.failed = w.failed || status != http.StatusOK
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *responseWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p)
	w.failed = w.failed || err != nil
	return n, err
}
