package metrics

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sys/unix"
)

// DefaultAddr is where metrics are served when nothing else is asked for.
const DefaultAddr = "127.0.0.1:9464"

const (
	// portsTried is how many ports are tried, upwards from the one asked for, before the system picks one: as many
	// runs as a person starts at once, and then some.
	portsTried = 20
	// headerTimeout bounds the time a scraper takes to send its request, so that idle connections do not pile up.
	headerTimeout = 5 * time.Second
	// answerTimeout bounds the time in which a scraper takes its answer, so that a slow one gives its place back. A Prometheus waits no longer either.
	answerTimeout = 10 * time.Second
	// scrapesAtOnce bounds the scrapes served at the same time: Prometheus and a person or two.
	scrapesAtOnce = 4
)

// Server serves /metrics. It is safe for concurrent use; call Serve, and Close when done.
type Server struct {
	listener net.Listener
	http     *http.Server
	stopped  chan struct{} // closed when the accept loop has ended

	mu       sync.Mutex         // guards the next four
	begun    int64              // scrapes begun
	finished int64              // scrapes answered in full
	scrapers map[string]scraper // by host and program
	changed  chan struct{}
}

// Serve starts to serve what g gathers under http://addr/metrics and returns at once. addr is host:port, DefaultAddr when
// empty. When the port is taken the next ones are tried, and then any: Addr says which it became. ctx bounds the start
// alone, so that a run that is being stopped is still scraped until Close.
func Serve(ctx context.Context, g prometheus.Gatherer, addr string) (*Server, error) {
	if addr == "" {
		addr = DefaultAddr
	}
	listener, err := listen(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("serve metrics on %s: %w", addr, err)
	}
	return Take(listener, g, nil), nil
}

// Take serves what g gathers on a port that is open already. Those who are known, see Leave, are waited for by WaitScrape.
func Take(listener net.Listener, g prometheus.Gatherer, known []string) *Server {
	s := &Server{listener: listener, stopped: make(chan struct{}), changed: make(chan struct{}), scrapers: make(map[string]scraper, len(known))}
	for _, who := range known {
		s.scrapers[who] = scraper{prometheus: true}
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", s.count(promhttp.HandlerFor(g, promhttp.HandlerOpts{
		MaxRequestsInFlight: scrapesAtOnce, EnableOpenMetrics: true, DisableCompression: true, // the network has more to spare than the processors of a run
	})))
	s.http = &http.Server{Handler: mux, ReadHeaderTimeout: headerTimeout, WriteTimeout: answerTimeout}
	go s.accept()
	return s
}

// Leave returns the port for another process, which the caller closes, and every Prometheus that was here.
func (s *Server) Leave() (port *os.File, known []string, err error) {
	if port, err = duplicate(s.listener.(*net.TCPListener)); err != nil {
		return nil, nil, fmt.Errorf("leave the port of metrics: %w", err)
	}
	return port, s.Prometheuses(), nil
}

// duplicate is listener.File, except that the socket stays non-blocking when os/exec passes the file on. The mode is shared with the listener,
// whose Close would hang on a blocking accept.
func duplicate(listener *net.TCPListener) (*os.File, error) {
	raw, err := listener.SyscallConn()
	if err != nil {
		return nil, err
	}
	var copied int
	var copyErr error
	err = raw.Control(func(fd uintptr) { copied, copyErr = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if err = errors.Join(err, copyErr); err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(copied), "metrics"), nil
}

// Prometheuses returns every Prometheus that was here, by host and program.
func (s *Server) Prometheuses() (known []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for who, one := range s.scrapers {
		if one.prometheus {
			known = append(known, who)
		}
	}
	return known
}

func (s *Server) accept() {
	defer close(s.stopped)
	_ = s.http.Serve(s.listener) // ends with ErrServerClosed; a lost listener shows as scrapes that stop
}

// Addr returns the address that is served, host:port.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Close stops serving: scrapes under way are finished, and cut off when ctx ends first.
func (s *Server) Close(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(fmt.Errorf("stop serving metrics: %w", err), s.http.Close())
	}
	<-s.stopped
	return err
}

// listen listens on addr, or near it.
func listen(ctx context.Context, addr string) (net.Listener, error) {
	host, port, err := split(addr)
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

// CheckAddr returns why Serve would refuse an address, nil when it would not; "" is the default address.
func CheckAddr(addr string) error {
	if addr == "" {
		return nil
	}
	_, _, err := split(addr)
	return err
}

// split takes addr apart. The name localhost is taken for what it stands for.
func split(addr string) (host string, port int, err error) {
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

// Scrapes returns how many scrapes were answered in full.
func (s *Server) Scrapes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.finished
}

// scraper is one who takes metrics.
type scraper struct {
	prometheus bool  // it says so, as others do who scrape by its rules
	latest     int64 // the latest scrape that was answered in full
}

// timeoutHeader is in every request of a Prometheus (2.0 and later), and of none that a person makes.
const timeoutHeader = "X-Prometheus-Scrape-Timeout-Seconds"

// WaitScrape returns nil once every Prometheus that was here has had a full answer to a scrape that began after the call, so that it has
// the last values of a run; it returns the context's error when ctx ends first. A scrape already under way does not do: it may have
// gathered before the last values were set. Where none was here it waits for the first if one is expected, else for anybody.
func (s *Server) WaitScrape(ctx context.Context, expected bool) error {
	s.mu.Lock()
	before := s.begun
	s.mu.Unlock()
	return s.waitScrapeAfter(ctx, before, expected)
}

// WaitFirstScrape is WaitScrape for a server whose values never change: scrapes before the call count, too. It expects a Prometheus.
func (s *Server) WaitFirstScrape(ctx context.Context) error {
	return s.waitScrapeAfter(ctx, 0, true)
}

func (s *Server) waitScrapeAfter(ctx context.Context, before int64, expected bool) error {
	for {
		s.mu.Lock()
		seen, changed := s.taken(before, expected), s.changed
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

// taken reports whether those who count have had an answer to a scrape after another one. The caller has the lock.
func (s *Server) taken(before int64, expected bool) bool {
	anybody, known, all := false, false, true
	for _, one := range s.scrapers {
		fresh := one.latest > before
		anybody = anybody || fresh
		if one.prometheus {
			known, all = true, all && fresh
		}
	}
	if known || expected {
		return known && all
	}
	return anybody
}

// count counts the scrapes that next answers.
func (s *Server) count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		number := s.begin()
		answer := &answer{ResponseWriter: w}
		next.ServeHTTP(answer, r)
		if r.Method == http.MethodGet && answer.complete() { // a HEAD, which the route takes too, is no scrape
			s.finish(number, r)
		}
	})
}

func (s *Server) begin() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun++
	return s.begun
}

func (s *Server) finish(number int64, r *http.Request) {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // each connection has a port of its own
	who := host + " " + r.UserAgent()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finished++
	if s.scrapers == nil {
		s.scrapers = map[string]scraper{}
	}
	if _, known := s.scrapers[who]; known || len(s.scrapers) < maxScrapers {
		s.scrapers[who] = scraper{prometheus: r.Header.Get(timeoutHeader) != "", latest: max(s.scrapers[who].latest, number)}
	}
	close(s.changed)
	s.changed = make(chan struct{})
}

// maxScrapers bounds who is remembered: a name is whatever a client says.
const maxScrapers = 100

// answer notes whether a response went out as it should.
type answer struct {
	http.ResponseWriter

	refused bool // a status other than 200
	broken  bool // a write failed
}

// WriteHeader implements http.ResponseWriter.
func (a *answer) WriteHeader(status int) {
	a.refused = a.refused || status != http.StatusOK
	a.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (a *answer) Write(p []byte) (int, error) {
	n, err := a.ResponseWriter.Write(p)
	a.broken = a.broken || err != nil
	return n, err
}

func (a *answer) complete() bool { return !a.refused && !a.broken }
