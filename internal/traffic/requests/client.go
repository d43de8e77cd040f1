package requests

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/profile"
	"spillway/internal/secret"
	"spillway/internal/validate/orders"
)

// What stands in for the status of a request without a response.
const (
	statusTimeout = "timeout"
	statusBroken  = "broken"
	statusRefused = "refused"
	statusShed    = "shed"
)

// response is the outcome of a request.
type response struct {
	class  orders.Class
	status string
	detail string // the start of the body of an error, or why there was no response
	key    string // see request.key

	redirect    orders.Redirect
	needsLogin  bool // the service may not know the session
	onReuse     bool // its reused connection broke before any response
	loginDenied bool

	credentials *credentials  // of the request
	proof       proof         // what the request has shown of them
	renewal     time.Duration // the time that expired credentials have cost
}

const (
	// maxInFlight bounds the open connections, and with them the memory. Further requests are shed.
	maxInFlight = 4096
	// maxBody is how much of a response is read. The connection of a longer one is closed.
	maxBody    = 1 << 20
	maxHeaders = 64 << 10
	maxDetail  = 200
	// idleTimeout is below that of common servers (2 s in Gunicorn), so that no request is written to a
	// connection that the server is closing.
	idleTimeout = time.Second
)

// client sends requests. It follows no redirect, uses no proxy, and repeats only a request whose
// credentials were refused.
type client struct {
	transport *http.Transport
	profile   *profile.Request
	keyAt     envelope.IDPlace
	session   session
	secrets   *secret.Set // receives the cookies and tokens
	closes    atomic.Bool // no connection is reused
}

func newClient(r *profile.Request, login profile.Login) *client {
	c := &client{profile: r, session: session{login: login, turn: make(chan struct{}, 1)}, secrets: &secret.Set{}, transport: &http.Transport{
		MaxIdleConnsPerHost: maxInFlight, IdleConnTimeout: idleTimeout, MaxResponseHeaderBytes: maxHeaders, DisableCompression: true,
	}}
	c.keyAt, _ = envelope.ParseIDPlace(r.Key) // validated with the profile
	return c
}

// attempt sends a request once.
func (c *client) attempt(ctx context.Context, m *broker.Message) response {
	ctx, cancel := context.WithTimeout(ctx, c.profile.Timeout)
	defer cancel()
	start := time.Now()
	credentials, failed := c.credentials(ctx)
	if failed != nil {
		return *failed
	}
	waited := time.Since(start)
	var reused, responded atomic.Bool
	request, err := c.request(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:              func(info httptrace.GotConnInfo) { reused.Store(info.Reused) },
		GotFirstResponseByte: func() { responded.Store(true) },
	}), m)
	if err != nil {
		return response{class: orders.Unsent, status: statusRefused, detail: err.Error()}
	}
	shown := credentials.addTo(request)
	out := c.send(request, credentials)
	out.credentials = credentials
	out.proof = shown
	if credentials.afterExpiry {
		out.renewal = waited
	}
	out.onReuse = out.status == statusBroken && reused.Load() && !responded.Load()
	if out.status == statusBroken || out.status == statusRefused {
		c.session.end(credentials)
	}
	return out
}

func (c *client) send(request *http.Request, used *credentials) response {
	r, err := c.transport.RoundTrip(request)
	if err != nil {
		return failure(request.Context(), err)
	}
	defer func() { _ = r.Body.Close() }() // the status is known
	c.keepCookies(used, request, r)
	out := response{class: c.classOf(r.StatusCode), status: strconv.Itoa(r.StatusCode)}
	out.needsLogin = asksForLogin(r.StatusCode, out.class)
	if target := targetOf(r); target != nil {
		out.redirect = redirectTo(target)
		if c.session.isLoginPage(target, request.URL) {
			out.class = orders.Rejected
			out.needsLogin = true
		}
	}
	switch {
	case out.class != orders.Accepted:
		start, _ := io.ReadAll(io.LimitReader(r.Body, maxDetail)) // a part will do
		out.detail = string(start)
	case c.profile.Key != "":
		out.key = c.keyOf(r)
	}
	_, _ = io.CopyN(io.Discard, r.Body, maxBody) // so that the connection can be used again
	return out
}

// asksForLogin reports whether a status may mean that the credentials do not hold.
func asksForLogin(status int, class orders.Class) bool {
	mayBeExpiredSession := status == http.StatusForbidden || status == statusPageExpired
	return status == http.StatusUnauthorized || (class == orders.Rejected && mayBeExpiredSession)
}

func (c *client) classOf(status int) orders.Class {
	switch {
	case slices.Contains(c.profile.Refusal, status):
		return orders.Refused
	case status/100 == 2, slices.Contains(c.profile.Success, status):
		return orders.Accepted
	case status/100 == 4:
		return orders.Rejected
	default:
		return orders.Unknown
	}
}

// targetOf returns where a response redirects to, or nil.
func targetOf(r *http.Response) *url.URL {
	if r.StatusCode/100 != 3 {
		return nil
	}
	target, _ := r.Location() // nil if it is missing or invalid
	return target
}

// idInURL matches the parts of a path or a query that may be ids.
var idInURL = regexp.MustCompile(`[^/?&=]*\d[^/?&=]*`)

// redirectTo leaves out the host, since each run of a drill has another port.
func redirectTo(target *url.URL) orders.Redirect {
	text := target.RequestURI()
	return orders.Redirect{Target: hashOf(text), Pattern: hashOf(idInURL.ReplaceAllString(text, "*"))}
}

// keyOf returns the key of the order in a response, or "".
func (c *client) keyOf(r *http.Response) string {
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxBody)) // a part has no key
	key := valueAt(&c.keyAt, r.Header, body)
	if location, err := url.Parse(key); err == nil && key != "" && strings.EqualFold(c.keyAt.Header, "Location") {
		return path.Base(location.Path)
	}
	return key
}

// request builds a request that net/http does not consider replayable (Request.isReplayable, Go 1.27).
// It would silently send such a request again after a broken connection.
func (c *client) request(ctx context.Context, m *broker.Message) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, c.profile.Method, m.RoutingKey, bytes.NewReader(m.Body))
	if err != nil {
		return nil, err
	}
	r.GetBody, r.Close = nil, c.closes.Load()
	if r.Method == http.MethodGet && len(m.Body) == 0 {
		r.Body = io.NopCloser(strings.NewReader(""))
	}
	if m.ContentType != "" {
		r.Header.Set("Content-Type", m.ContentType)
	}
	for _, h := range m.Extras.Headers {
		switch name := http.CanonicalHeaderKey(h.Key); name {
		case "Host":
			r.Host = h.Value
		case "Connection": // it reuses connections regardless of the header (RFC 9112, section 9.6)
			r.Header[name], r.Close = []string{h.Value}, r.Close || strings.Contains(strings.ToLower(h.Value), "close")
		case "Idempotency-Key", "X-Idempotency-Key": // it looks only for these spellings
			r.Header[strings.ToLower(name)] = []string{h.Value}
		default:
			r.Header[name] = []string{h.Value}
		}
	}
	return r, nil
}

func failure(ctx context.Context, err error) response {
	switch op, ok := errors.AsType[*net.OpError](err); {
	case ok && op.Op == "dial":
		return response{class: orders.Unsent, status: statusRefused, detail: err.Error()}
	case ctx.Err() != nil:
		return response{class: orders.Unknown, status: statusTimeout, detail: "see request.timeout"}
	default:
		return response{class: orders.Unknown, status: statusBroken, detail: err.Error()}
	}
}
