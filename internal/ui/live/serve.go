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

	"spillway/internal/ui/web"
)

// DefaultAddr is where the page is served when nothing else is asked for: a free port that only this machine reaches.
const DefaultAddr = "127.0.0.1:0"

// headerTimeout bounds the time a browser takes to send its request, so that idle connections do not pile up.
const headerTimeout = 5 * time.Second

// Labels mark the goroutines that work for the page in a CPU profile, so that its cost can be read there:
// go tool pprof -tagfocus part=live.
var Labels = pprof.Labels("part", "live")

// Config is what a Server needs.
type Config struct {
	Page *Page
	Addr string // host:port; without a host it is loopback, without a port a free one
	Look web.Page
	Stop func() // what the button does
}

// Server serves a page. Call Serve, and Close when done.
type Server struct {
	listener net.Listener
	http     *http.Server
	token    string
	stopped  chan struct{} // closed when the accept loop has ended
}

// Serve starts to serve the page and returns at once. ctx bounds the start alone.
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
	s.http = &http.Server{Handler: guard(c.routes(), host, s.token), ReadHeaderTimeout: headerTimeout}
	go pprof.Do(context.Background(), Labels, s.accept) // connections inherit the labels
	return s, nil
}

func (s *Server) accept(context.Context) {
	defer close(s.stopped)
	_ = s.http.Serve(s.listener) // ends with ErrServerClosed; a lost listener shows as a page that does not load
}

// URL returns the address of the page, with the token that opens it.
func (s *Server) URL() string {
	at := s.listener.Addr().(*net.TCPAddr).AddrPort()
	if at.Addr().IsUnspecified() {
		at = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), at.Port())
	}
	return fmt.Sprintf("http://%s/%s/", at, s.token)
}

// Exposed reports whether other machines may reach the page.
func (s *Server) Exposed() bool {
	return !s.listener.Addr().(*net.TCPAddr).IP.IsLoopback()
}

// Close stops serving. The page must be finished: browsers are given its end first, and cut off when ctx ends before they
// have it.
func (s *Server) Close(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(fmt.Errorf("stop serving the live page: %w", err), s.http.Close())
	}
	<-s.stopped
	return err
}

// routes returns what is served below the token.
func (c Config) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", text("text/html", document))
	mux.HandleFunc("GET /icon.svg", text("image/svg+xml", icon))
	mux.HandleFunc("GET /style.css", text("text/css", c.Look.Style))
	mux.HandleFunc("GET /live.js", text("text/javascript", c.Look.Script))
	mux.Handle("GET /events", atMost(browsersAtOnce, http.HandlerFunc(c.Page.stream)))
	mux.HandleFunc("POST /stop", func(w http.ResponseWriter, _ *http.Request) {
		c.Stop()
		w.WriteHeader(http.StatusAccepted)
	})
	return mux
}

//go:embed page/index.html
var document string

//go:embed page/icon.svg
var icon string

func text(kind, content string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", kind+"; charset=utf-8")
		_, _ = io.WriteString(w, content) // a browser that is gone has no use for it
	}
}

// atMost refuses requests while n are being served.
func atMost(n int, next http.Handler) http.Handler {
	places := make(chan struct{}, n)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case places <- struct{}{}:
			defer func() { <-places }()
			next.ServeHTTP(w, r)
		default:
			http.Error(w, "too many browsers watch this run", http.StatusServiceUnavailable)
		}
	})
}

// ErrAddr is returned for an address that cannot be listened on by its form.
var ErrAddr = errors.New("want host:port, such as 127.0.0.1:8080 or 127.0.0.1:0 for any free port")

// CheckAddr returns why Serve would refuse the form of an address, nil when it would not.
func CheckAddr(addr string) error {
	_, _, err := splitAddr(addr)
	return err
}

// splitAddr takes an address apart. Without a host it is loopback: who means every address of the machine has to write one
// that says so, 0.0.0.0 or [::].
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

// policy lets the page load what it is served with and nothing else, send forms nowhere, and stand in no other page, where
// somebody could be made to press its button.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// guard keeps other websites in the user's browser, and other users of the machine, from the run. Three things hold on their
// own: a request must name a host that nobody else can point here (a website that rebinds its own name to this machine does
// not), it must begin with the token, which only the address that was printed has, and what changes anything must come from
// this very page.
func guard(next http.Handler, host, token string) http.Handler {
	inside := http.StripPrefix("/"+token, http.NewCrossOriginProtection().Handler(next))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		switch given, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/"); {
		case !ownHost(r.Host, host):
			http.Error(w, fmt.Sprintf("%q is not a name of this page: open it by its IP address, or give the name with --ui=NAME:PORT", r.Host), http.StatusForbidden)
		case subtle.ConstantTimeCompare([]byte(given), []byte(token)) != 1:
			http.Error(w, "open the address that spillway printed, with all that follows the port", http.StatusNotFound)
		case r.URL.Path == "/"+token: // the last slash is easily lost in copying, and names below it are relative
			http.Redirect(w, r, "/"+token+"/", http.StatusSeeOther)
		default:
			inside.ServeHTTP(w, r)
		}
	})
}

// ownHost reports whether a Host header names this machine in a way that no DNS record of a stranger can: an IP address,
// localhost, or the name that the user gave. The port may be another one, as through an SSH tunnel.
func ownHost(header, given string) bool {
	name, _, err := net.SplitHostPort(header)
	if err != nil {
		name = header
	}
	name = strings.Trim(name, "[]")
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	return strings.EqualFold(name, "localhost") || strings.EqualFold(name, given)
}
