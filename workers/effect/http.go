package effect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// KeyHeader is the header by which a service recognises a repeated request. Its value is a quoted
// string (IETF draft httpapi-idempotency-key-header-07, section 2.1).
const KeyHeader = "Idempotency-Key"

// HTTP posts the message's body to a service.
type HTTP struct {
	url            string
	keyed          bool
	bare           bool // whether the key is sent without quotes
	traced         bool // whether requests carry the trace context
	conflictIsBusy bool // whether 409 means that an earlier request for the message is still in progress
	client         *http.Client
}

const (
	// maxIdleConns keeps a connection for each possible handler, since connecting would dominate
	// the cost of a call.
	maxIdleConns = 1024
	idleTimeout  = 30 * time.Second
	// maxResponseBytes is how much of a response is drained so that its connection can be reused.
	maxResponseBytes = 64 << 10
)

// NewHTTP returns an effect that posts to url. If keyed is set, each request carries the message id
// as its idempotency key. Proxy environment variables are ignored and redirects are not followed,
// because only the host in url was checked against the hosts that a run may contact.
func NewHTTP(url string, keyed bool) *HTTP {
	return &HTTP{url: url, keyed: keyed, conflictIsBusy: keyed, client: &http.Client{
		Transport:     &http.Transport{MaxIdleConnsPerHost: maxIdleConns, IdleConnTimeout: idleTimeout},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// RefusedByConflict makes 409 Conflict a business refusal even if requests carry an idempotency
// key, for services that use the status that way; see Do. Call it before the first Do.
func (h *HTTP) RefusedByConflict() { h.conflictIsBusy = false }

// BareKey sends the idempotency key without quotes. Call it before the first Do.
func (h *HTTP) BareKey() { h.bare = true }

// Trace adds the message's trace context (W3C Trace Context) to each request. Call it before the
// first Do.
func (h *HTTP) Trace() { h.traced = true }

// Do implements Effect. 2xx is Done. 408, 425, 429, 5xx and connection errors are Transient. 409 is
// Refused without an idempotency key; with one it is Transient, because an earlier request with
// that key is still in progress (section 2.7 of the draft). Any other status is Permanent.
func (h *HTTP) Do(ctx context.Context, c Call) Answer {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, h.url, bytes.NewReader(c.Body))
	if err != nil {
		return Answer{Outcome: Permanent, Err: fmt.Errorf("call %s: %w", h.url, err)}
	}

	request.Header.Set("Content-Type", "application/json")
	if h.keyed {
		request.Header.Set(KeyHeader, h.key(c.MessageID))
	}
	if h.traced && c.TraceParent != "" {
		request.Header.Set("traceparent", c.TraceParent)
	}

	response, err := h.client.Do(request)
	if err != nil {
		return Answer{Outcome: Transient, Err: err}
	}

	_, _ = io.CopyN(io.Discard, response.Body, maxResponseBytes) // only the status matters; an error surfaces in the next call
	_ = response.Body.Close()
	if response.StatusCode == http.StatusConflict && h.conflictIsBusy {
		return Answer{Outcome: Transient, Err: errBusy}
	}
	return answerOf(response.StatusCode)
}

func (h *HTTP) key(messageID string) string {
	if h.bare {
		return messageID
	}
	return quoted(messageID)
}

// quoted encodes a structured field string (RFC 8941, section 3.3.3). Message ids are ASCII.
func quoted(s string) string { return `"` + quoteEscaper.Replace(s) + `"` }

var quoteEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func answerOf(status int) Answer {
	err := fmt.Errorf("%w %d %s", errStatus, status, http.StatusText(status))
	switch {
	case status >= 200 && status < 300:
		return Answer{Outcome: Done}
	case status == http.StatusConflict:
		return Answer{Outcome: Refused, Err: errRefused}
	case status == http.StatusRequestTimeout, status == http.StatusTooEarly, status == http.StatusTooManyRequests, status >= 500:
		return Answer{Outcome: Transient, Err: err}
	default:
		return Answer{Outcome: Permanent, Err: err}
	}
}

var (
	errStatus = errors.New("the service responded")
	errBusy   = errors.New("the service responded 409 Conflict: an earlier request with this idempotency key is still in progress")
)

// Close closes the idle connections. It implements Effect.
func (h *HTTP) Close() { h.client.CloseIdleConnections() }
