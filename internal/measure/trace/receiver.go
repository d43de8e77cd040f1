package trace

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// receiver sends spans over HTTP. OpenTelemetry's own client links gRPC, which would make the program a fifth larger.
// It never fails: what was not taken is counted, and told when the run is over.
type receiver struct {
	endpoint Endpoint
	client   *http.Client
	timeout  time.Duration // of one batch
	life     context.Context
	abort    context.CancelFunc // ends what is under way; all that comes after is given up at once

	mu      sync.Mutex // guards all below
	sent    int64      // spans
	unsent  int64
	why     error // of the last batch that failed
	failing bool  // the latest batch failed, or the first has no response yet
}

// sendTimeout usually bounds the sending of one batch.
const sendTimeout = 5 * time.Second

// answerBytes bounds what is read of an answer.
const answerBytes = 64 << 10

func newReceiver(e Endpoint) *receiver {
	r := &receiver{endpoint: e, timeout: sendTimeout, client: &http.Client{
		Transport:     http.DefaultTransport.(*http.Transport).Clone(),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // secrets are for this host alone
	}}
	r.life, r.abort = context.WithCancel(context.Background())
	return r
}

// close ends its connections. Nothing may be sent after that.
func (r *receiver) close() {
	r.abort()
	r.client.CloseIdleConnections()
}

// take sends a batch with so many spans.
func (r *receiver) take(batch []byte, spans int64) {
	r.mu.Lock()
	r.failing = r.failing || r.sent+r.unsent == 0 // until its first response
	r.mu.Unlock()
	refused, err := r.send(batch)
	if err != nil {
		refused = spans
	} else if refused > 0 {
		err = errRefused
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent, r.unsent, r.failing = r.sent+spans-refused, r.unsent+refused, err != nil
	if err != nil && (r.why == nil || !errors.Is(err, errSilent)) { // an earlier cause says more than a timeout
		r.why = err
	}
}

var (
	errRefused = errors.New("it refused them")
	errSilent  = errors.New("it did not answer in time")
	errWebPage = errors.New("it answered with a web page, so it is no OTLP receiver; receivers of OTLP over HTTP usually have port 4318")
)

// A batch is retried with exponential backoff, within its timeout (OTLP 1.0, "Retryable Response Codes" and "OTLP/HTTP Throttling").
const (
	maxAttempts  = 4
	firstBackoff = 100 * time.Millisecond
)

// retryableError is a failure that a later attempt may not meet.
type retryableError struct {
	error
	after time.Duration // from Retry-After; 0 without
}

// send posts a batch, and returns how many of its spans the receiver rejected.
func (r *receiver) send(batch []byte) (refused int64, err error) {
	ctx, cancel := context.WithTimeout(r.life, r.timeout)
	defer cancel()
	for attempt, backoff := 1, firstBackoff; ; attempt, backoff = attempt+1, 2*backoff {
		refused, err = r.post(ctx, batch)
		retry, ok := errors.AsType[retryableError](err)
		if !ok || attempt == maxAttempts {
			return refused, err
		}
		select {
		case <-time.After(max(retry.after, backoff)):
		case <-ctx.Done():
			return 0, err
		}
	}
}

func (r *receiver) post(ctx context.Context, batch []byte) (refused int64, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, r.endpoint.url, bytes.NewReader(batch))
	if err != nil {
		return 0, err
	}
	request.Header = r.endpoint.headers.Clone()
	request.Header.Set("Content-Type", "application/x-protobuf")
	response, err := r.client.Do(request)
	if where, ok := errors.AsType[*url.Error](err); ok {
		err = where.Err // without the address, which the finding has anyway
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return 0, errSilent
	case err != nil:
		return 0, retryableError{error: err}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, answerBytes))
	if err := responseError(response); err != nil {
		return 0, err
	}
	return refusedOf(body), err
}

// responseError returns nil for a response that accepts the batch, in whole or in part.
func responseError(response *http.Response) error {
	err := fmt.Errorf("it answered %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	switch code := response.StatusCode; {
	case code == http.StatusTooManyRequests, code == http.StatusBadGateway, code == http.StatusServiceUnavailable, code == http.StatusGatewayTimeout:
		return retryableError{err, retryAfter(response.Header.Get("Retry-After"))}
	case code/100 != 2:
		return err
	case strings.HasPrefix(strings.ToLower(response.Header.Get("Content-Type")), "text/html"):
		return errWebPage
	default:
		return nil
	}
}

// retryAfter parses the header of that name: seconds, or a date. It returns 0 or less for anything else.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	at, _ := http.ParseTime(header)
	return time.Until(at)
}

// refusedOf reads the number of refused spans from an ExportTraceServiceResponse: the first field of its first (OTLP 1.0, partial success).
func refusedOf(answer []byte) int64 {
	partial, ok := field(answer, protowire.BytesType)
	if !ok {
		return 0
	}
	inner, _ := protowire.ConsumeBytes(partial)
	if number, ok := field(inner, protowire.VarintType); ok {
		n, _ := protowire.ConsumeVarint(number)
		return int64(n)
	}
	return 0
}

// field returns a message from the value of its field 1 on.
func field(message []byte, want protowire.Type) (value []byte, ok bool) {
	for len(message) > 0 {
		number, kind, tag := protowire.ConsumeTag(message)
		if tag < 0 {
			return nil, false
		}
		if number == 1 && kind == want {
			return message[tag:], true
		}
		size := protowire.ConsumeFieldValue(number, kind, message[tag:])
		if size < 0 {
			return nil, false
		}
		message = message[tag+size:]
	}
	return nil, false
}

// state returns how many spans were accepted, how many were not, and why.
func (r *receiver) state() (sent, unsent int64, why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sent, r.unsent, r.why
}

func (r *receiver) isFailing() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failing
}
