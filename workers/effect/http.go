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

// KeyHeader names the header by which a service knows a call that comes again. Its value is a string in quotes (IETF draft
// httpapi-idempotency-key-header-07, section 2.1).
const KeyHeader = "Idempotency-Key"

// HTTP posts the message's body to a service.
type HTTP struct {
	url    string
	keyed  bool
	bare   bool // whether the key is sent without quotes
	traced bool // whether calls say to which trace they belong
	busy   bool // whether 409 says that an earlier call of the message is still under way
	client *http.Client
}

const (
	// idlePerHandler keeps the connections of as many handlers as there may be: a new one for each call would be most of its cost.
	idlePerHandler = 1024
	idleTimeout    = 30 * time.Second
	// answerBytes is how much of an answer is read, so that its connection can serve the next call.
	answerBytes = 64 << 10
)

// NewHTTP returns calls of a URL. keyed says whether each carries the message's id as its idempotency key. Proxies of the environment
// are not used and redirects not followed: the host was checked, and another would not have been.
func NewHTTP(url string, keyed bool) *HTTP {
	return &HTTP{url: url, keyed: keyed, busy: keyed, client: &http.Client{
		Transport:     &http.Transport{MaxIdleConnsPerHost: idlePerHandler, IdleConnTimeout: idleTimeout},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// RefusedByConflict makes 409 a refusal also where calls carry a key, for a service that says it so. It comes before the first Do.
func (h *HTTP) RefusedByConflict() { h.busy = false }

// BareKey sends the idempotency key without quotes. Call it before the first Do.
func (h *HTTP) BareKey() { h.bare = true }

// Trace lets each call carry the context of the message's trace (W3C Trace Context). It comes before the first Do.
func (h *HTTP) Trace() { h.traced = true }

// Do implements Effect: 2xx is done, 408, 425, 429 and 5xx are transient as a lost connection is, and all else is permanent but 409. That is a
// refusal, or with a key transient: the service has not got to the end of an earlier call with that key (section 2.7 of the draft).
func (h *HTTP) Do(ctx context.Context, c Call) Answer { return h.post(ctx, c).normalised() }

func (h *HTTP) post(ctx context.Context, c Call) Answer {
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
	_, _ = io.CopyN(io.Discard, response.Body, answerBytes) // its status says all; an error shows in the next call
	_ = response.Body.Close()
	if response.StatusCode == http.StatusConflict && h.busy {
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

// quoted writes a string of a structured field (RFC 8941, section 3.3.3). Ids have no characters but ASCII ones.
func quoted(s string) string { return `"` + escaped.Replace(s) + `"` }

var escaped = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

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
	errStatus = errors.New("the service answered")
	errBusy   = errors.New("the service answered 409 Conflict: it is still at work on an earlier call with this idempotency key")
)

// Close implements Effect.
func (h *HTTP) Close() { h.client.CloseIdleConnections() }
