package remotewrite

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"
)

// maxResponseBytes is how much of a response is read. A body holds nothing but an error message.
const maxResponseBytes = 4096

// attempt is the outcome of a request's latest attempt. The client library reports errors as text
// only, so the transport records the real error here, and finds this struct in the request's
// context.
type attempt struct{ err error }

type attemptKey struct{}

// transport adds credentials, and bounds each attempt in time and response size.
type transport struct {
	base    *http.Transport
	options Options
	timeout time.Duration
}

func newTransport(o Options, timeout time.Duration) *transport {
	return &transport{base: &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}, options: o, timeout: timeout}
}

// RoundTrip makes one attempt, and records its outcome for Client.write.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	last, _ := req.Context().Value(attemptKey{}).(*attempt) // Client.write sets it
	ctx, cancel := context.WithTimeout(req.Context(), t.timeout)
	defer cancel()
	resp, err := t.base.RoundTrip(t.withHeaders(req.Clone(ctx)))
	if err != nil {
		switch {
		case ctx.Err() == nil:
			last.err = networkError(err)
		case req.Context().Err() == nil, last.err == nil: // a retry that the caller aborted keeps the error of the previous attempt
			last.err = errSlow
		}
		return nil, err
	}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes)) // the status code alone decides success
	_ = resp.Body.Close()                                              // read only
	resp.Body = http.NoBody
	last.err = responseError(resp.StatusCode, strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html"), string(body))
	return resp, nil
}

func (t *transport) withHeaders(req *http.Request) *http.Request {
	o := t.options
	req.Header.Set("User-Agent", o.UserAgent)
	switch {
	case o.Token != "":
		req.Header.Set("Authorization", "Bearer "+o.Token)
	case o.Username != "":
		req.SetBasicAuth(o.Username, o.Password)
	}
	if o.Tenant != "" {
		req.Header.Set("X-Scope-OrgID", o.Tenant)
	}
	return req
}
