package live

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	_ "embed" // the page's HTML and icon
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"runtime/pprof"
	"strconv"
	"strings"
	"time"

	"spillway/internal/observe/livefeed"
	"spillway/internal/report/web"
)

// DefaultAddr is a free port on loopback.
const DefaultAddr = "127.0.0.1:0"

// headerTimeout bounds the time a browser takes to send its request, so that idle connections do
// not pile up.
const headerTimeout = 5 * time.Second

// Config configures a Server.
type Config struct {
	Page   *Page
	Addr   string // host:port; an empty host is loopback, and port 0 is any free port
	Assets web.Page
	Stop   func() // called by the page's stop button
}

// Server serves a page. Call Serve, and Close when done.
type Server struct {
	listener net.Listener
	http     *http.Server
	token    string
	stopped  chan struct{} // closed when the accept loop has ended
}

// Serve starts serving the page in the background. ctx applies only to startup.
func Serve(ctx context.Context, c Config) (*Server, error) {
	host, port, err := splitAddr(c.Addr)
	if err != nil {
		return nil, err
	}
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, fmt.Errorf("serve the live page: %w", err)
	}
	s := &Server{listener: listener, token: rand.Text(), stopped: make(chan struct{})}
	s.http = &http.Server{Handler: guardRequests(c.routes(), host, s.token), ReadHeaderTimeout: headerTimeout}
	go pprof.Do(context.Background(), livefeed.PprofLabels, s.acceptConnections) // connections inherit the labels
	return s, nil
}

func (s *Server) acceptConnections(context.Context) {
	defer close(s.stopped)
	_ = s.http.Serve(s.listener) // returns ErrServerClosed; after any other error the page fails to load
}

// URL returns the address of the page, including its token.
func (s *Server) URL() string {
	addr := s.listener.Addr().(*net.TCPAddr).AddrPort()
	if addr.Addr().IsUnspecified() {
		addr = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), addr.Port())
	}
	return fmt.Sprintf("http://%s/%s/", addr, s.token)
}

// Exposed reports whether other machines may reach the page.
func (s *Server) Exposed() bool {
	return !s.listener.Addr().(*net.TCPAddr).IP.IsLoopback()
}

// Close stops the server. Call Page.Finish first: Close waits until browsers have received the
// outcome, and disconnects them if ctx ends before that.
func (s *Server) Close(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(fmt.Errorf("stop serving the live page: %w", err), s.http.Close())
	}
	<-s.stopped
	return err
}

// routes returns the handler for the paths after the /TOKEN prefix, which guardRequests removes.
func (c Config) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", serveText("text/html", indexPage))
	mux.HandleFunc("GET /icon.svg", serveText("image/svg+xml", icon))
	mux.HandleFunc("GET /style.css", serveText("text/css", c.Assets.Style))
	mux.HandleFunc("GET /live.js", serveText("text/javascript", c.Assets.Script))
	mux.Handle("GET /events", limitConcurrency(maxStreams, http.HandlerFunc(c.Page.streamEvents)))
	mux.HandleFunc("POST /stop", func(w http.ResponseWriter, _ *http.Request) {
		c.Stop()
		w.WriteHeader(http.StatusAccepted)
	})
	return mux
}

//go:embed page/index.html
var indexPage string

//go:embed page/icon.svg
var icon string

func serveText(kind, content string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", kind+"; charset=utf-8")
		_, _ = io.WriteString(w, content) // fails only if the browser has disconnected
	}
}

// limitConcurrency rejects requests while n are in progress.
func limitConcurrency(n int, next http.Handler) http.Handler {
	slots := make(chan struct{}, n)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
			next.ServeHTTP(w, r)
		default:
			http.Error(w, "too many browsers are connected to this run", http.StatusServiceUnavailable)
		}
	})
}

// ErrAddr is returned for a malformed listen address.
var ErrAddr = errors.New("want host:port, such as 127.0.0.1:8080 or 127.0.0.1:0 for any free port")

// CheckAddr returns ErrAddr if Serve would reject addr as malformed.
func CheckAddr(addr string) error {
	_, _, err := splitAddr(addr)
	return err
}

// splitAddr splits host:port. An empty host means loopback; listening on all interfaces requires an
// explicit 0.0.0.0 or [::].
func splitAddr(addr string) (host, port string, err error) {
	host, port, err = net.SplitHostPort(addr)
	if err != nil {
		return "", "", ErrAddr
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", "", ErrAddr
	}
	if host == "" || host == "localhost" {
		host = "127.0.0.1"
	}
	return host, port, nil
}

// policy is the Content-Security-Policy. It allows only the page's own resources, and forbids forms
// and framing, which would allow clickjacking of the stop button.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// guardRequests protects the run from other websites in the user's browser and from other users of the
// machine. It makes three independent checks: the Host header must be trusted, which defeats DNS
// rebinding; the path must begin with the token; and a request that changes state must be
// same-origin.
func guardRequests(next http.Handler, host, token string) http.Handler {
	protected := http.StripPrefix("/"+token, http.NewCrossOriginProtection().Handler(next))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		switch presented, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/"); {
		case !trustedHost(r.Host, host):
			http.Error(w, fmt.Sprintf("host %q is not allowed: open the page by its IP address, or allow the name with --ui=NAME:PORT", r.Host), http.StatusForbidden)
		case subtle.ConstantTimeCompare([]byte(presented), []byte(token)) != 1:
			http.Error(w, "missing or invalid token: open the full URL that spillway printed", http.StatusNotFound)
		case r.URL.Path == "/"+token: // the trailing slash is easily lost in copying, and relative URLs need it
			http.Redirect(w, r, "/"+token+"/", http.StatusSeeOther)
		default:
			protected.ServeHTTP(w, r)
		}
	})
}

// trustedHost reports whether a Host header is safe from DNS rebinding: an IP address, localhost,
// or the name that the user specified. The port may differ, as with an SSH tunnel.
func trustedHost(header, allowed string) bool {
	name, _, err := net.SplitHostPort(header)
	if err != nil {
		name = header
	}
	name = strings.Trim(name, "[]")
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	return strings.EqualFold(name, "localhost") || strings.EqualFold(name, allowed)
}
