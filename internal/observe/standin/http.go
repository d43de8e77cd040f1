package standin

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/observe/attribution"
	"spillway/internal/profile"
)

// Server is an HTTP server on a free loopback port.
type Server struct {
	URL    string // without a path
	server *http.Server
}

const headerTimeout = 10 * time.Second

// Serve starts a Server.
func Serve(handler http.Handler) (*Server, error) {
	listener, err := listen()
	if err != nil {
		return nil, err
	}
	s := &Server{URL: "http://" + listener.Addr().String(), server: &http.Server{Handler: handler, ReadHeaderTimeout: headerTimeout}}
	go func() { _ = s.server.Serve(listener) }() // serves until Close
	return s, nil
}

// Close stops the server immediately.
func (s *Server) Close() error { return s.server.Close() }

// Dependency stands in for an HTTP API. It gives each request that it accepts the same response,
// with {{seq}} filled in. A request that it refuses has no effect.
type Dependency struct {
	*Tally
	*Server

	cfg    DependencyConfig
	remote *Remote
	losses losses
	outage outage
}

// DependencyConfig configures a Dependency.
type DependencyConfig struct {
	Key      envelope.IDPlace // of the idempotency key
	Response string           // the body, in which {{seq}} is that of the request's message
	Headers  map[string]string
	Remote   profile.Remote // time and failures of a call
	Slots    int            // calls that are processed at once; 0 for no limit
}

// StartDependency starts a Dependency.
func StartDependency(cfg DependencyConfig) (d *Dependency, err error) {
	d = &Dependency{Tally: newTally(), cfg: cfg, remote: NewRemote(cfg.Remote, cfg.Slots)}
	d.Server, err = Serve(d)
	return d, err
}

// SlotTime is Remote.SlotTime.
func (d *Dependency) SlotTime() time.Duration { return d.remote.SlotTime() }

// ServeHTTP implements http.Handler.
func (d *Dependency) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, tooLarge, err := readBody(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if status, hasEffect := d.process(r, body); !hasEffect {
		d.addHeaders(w)
		w.Header().Del("Content-Encoding") // it describes the body of a success; Error replaces the type and the length
		http.Error(w, http.StatusText(status), status)
		return
	}
	seq := int64(0)
	if seqs := d.record(r, body, tooLarge); len(seqs) > 0 {
		seq = seqs[0]
		isResponseLost := d.losses.lose(r, seq, time.Now())
		if isResponseLost {
			panic(http.ErrAbortHandler) // closes the connection
		}
	}
	response := []byte(strings.ReplaceAll(d.cfg.Response, "{{seq}}", strconv.FormatInt(seq, 10)))
	if json.Valid(response) {
		w.Header().Set("Content-Type", "application/json")
	}
	d.addHeaders(w)
	_, _ = w.Write(response) // the effect stands even if the caller has gone
}

func (d *Dependency) addHeaders(w http.ResponseWriter) {
	for name, value := range d.cfg.Headers {
		w.Header().Set(name, value)
	}
}

// process decides whether a request is accepted. Before Watch, while the service starts up, a request has no
// simulated delay or failure.
func (d *Dependency) process(r *http.Request, body []byte) (status int, hasEffect bool) {
	switch {
	case d.outage.active.Load():
		d.countRefusal(r, body, time.Now())
		return http.StatusServiceUnavailable, false
	case d.find.Load() == nil: // Watch has not been called yet
		return http.StatusOK, true
	default:
		return d.remote.Process()
	}
}

func readBody(r *http.Request) (body []byte, tooLarge bool, err error) {
	body, tooLarge, err = readStart(r.Body)
	if err != nil {
		return nil, false, err
	}
	expanded, expandsBeyond := attribution.Decompress(body, MaxBytes)
	if bytes.Equal(expanded, body) && r.Header.Get("Content-Encoding") == "deflate" { // some clients omit zlib's header
		expanded, expandsBeyond, _ = readStart(io.LimitReader(flate.NewReader(bytes.NewReader(body)), MaxBytes+1))
	}
	return expanded, tooLarge || expandsBeyond, nil
}

// record counts the effect of a request, and returns the messages that its response is about. Safe methods have
// no effect, and PUT and DELETE have one for each URL (RFC 9110, section 9.2).
func (d *Dependency) record(r *http.Request, body []byte, tooLarge bool) []int64 {
	target := targetOf(r)
	key := d.cfg.Key.Find("", "", r.Header.Get, body)
	e := effect{content: d.hash(target + string(body)), keyed: key != ""}
	switch {
	case r.Method == http.MethodGet, r.Method == http.MethodHead, r.Method == http.MethodOptions, r.Method == http.MethodTrace:
		d.addRead()
		return nil
	case tokenRequest.Match(body):
		return nil
	case r.Method == http.MethodPut, r.Method == http.MethodDelete:
		e.identity = d.hash(target)
	case e.keyed:
		e.identity = d.hash(target + key)
		e.key = d.hash(key)
	}
	return d.add(searchedText(r, body), e, tooLarge)
}

func targetOf(r *http.Request) string { return r.Method + " " + r.RequestURI + "\n" }

// searchedText returns the text in which a request may name a message.
func searchedText(r *http.Request, body []byte) string {
	return fmt.Sprintln(targetOf(r), r.Header, string(body))
}

// tokenRequest matches the body of a request for an OAuth token (RFC 6749, sections 4 and 6).
var tokenRequest = regexp.MustCompile(`grant_type\W{1,8}(authorization_code|client_credentials|password|refresh_token|urn)\b`)
