package requests

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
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

// client sends requests. It follows no redirect, uses no proxy, and repeats no request.
type client struct {
	transport *http.Transport
	method    string
	timeout   time.Duration
}

func newClient(r *profile.Request) *client {
	return &client{method: r.Method, timeout: r.Timeout, transport: &http.Transport{
		MaxIdleConnsPerHost: maxInFlight, IdleConnTimeout: idleTimeout, MaxResponseHeaderBytes: maxHeaders, DisableCompression: true,
	}}
}

// do sends the request that traffic.RequestTemplates has rendered as m.
func (c *client) do(ctx context.Context, m *broker.Message) response {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	request, err := c.request(ctx, m)
	if err != nil {
		return response{orders.Unsent, statusRefused, err.Error()}
	}
	r, err := c.transport.RoundTrip(request)
	if err != nil {
		return failure(ctx, err)
	}
	defer func() { _ = r.Body.Close() }() // the status is known
	out := response{class: orders.Unknown, status: strconv.Itoa(r.StatusCode)}
	switch r.StatusCode / 100 {
	case 2:
		out.class = orders.Accepted
	case 4:
		out.class = orders.Rejected
	}
	if out.class != orders.Accepted {
		start, _ := io.ReadAll(io.LimitReader(r.Body, maxDetail)) // a part will do
		out.detail = string(start)
	}
	_, _ = io.CopyN(io.Discard, r.Body, maxBody) // so that the connection can be used again
	return out
}

// request builds a request that net/http does not consider replayable (Request.isReplayable, Go 1.26).
// It would silently send such a request again after a broken connection.
func (c *client) request(ctx context.Context, m *broker.Message) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, c.method, m.RoutingKey, bytes.NewReader(m.Body))
	if err != nil {
		return nil, err
	}
	r.GetBody = nil
	if c.method == http.MethodGet && len(m.Body) == 0 {
		r.Body = io.NopCloser(strings.NewReader(""))
	}
	if m.ContentType != "" {
		r.Header.Set("Content-Type", m.ContentType)
	}
	for _, h := range m.Extras.Headers {
		switch name := http.CanonicalHeaderKey(h.Key); name {
		case "Host":
			r.Host = h.Value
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
		return response{orders.Unsent, statusRefused, err.Error()}
	case ctx.Err() != nil:
		return response{orders.Unknown, statusTimeout, "see request.timeout"}
	default:
		return response{orders.Unknown, statusBroken, err.Error()}
	}
}
