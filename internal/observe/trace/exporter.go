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

	"spillway/internal/broker"

	"google.golang.org/protobuf/encoding/protowire"
)

// exporter sends spans over OTLP/HTTP. OpenTelemetry's own client links gRPC, which would make the
// binary 20% larger. Export errors do not fail the run: unsent spans are counted and reported at
// the end.
type exporter struct {
	endpoint Endpoint
	client   *http.Client
	timeout  time.Duration // per batch
	ctx      context.Context
	abort    context.CancelFunc // cancels the current request, and fails later ones immediately

	mu      sync.Mutex // guards all below
	sent    int64      // spans that the receiver accepted
	unsent  int64
	lastErr error // error of the last batch that failed
	failing bool  // the latest batch failed, or the first has no response yet
}

// sendTimeout is the default timeout for one batch.
const sendTimeout = 5 * time.Second

// maxResponseBytes bounds how much of a response is read.
const maxResponseBytes = 64 << 10

func newExporter(endpoint Endpoint) *exporter {
	r := &exporter{endpoint: endpoint, timeout: sendTimeout, client: &http.Client{
		Transport:     http.DefaultTransport.(*http.Transport).Clone(),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // never send secret headers to another host
	}}
	r.ctx, r.abort = context.WithCancel(context.Background())
	return r
}

// close closes the connections. Nothing may be sent afterwards.
func (e *exporter) close() {
	e.abort()
	e.client.CloseIdleConnections()
}

// export sends a batch that contains the given number of spans.
func (e *exporter) export(batch []byte, spans int64) {
	e.mu.Lock()
	e.failing = e.failing || e.sent+e.unsent == 0 // the receiver counts as failing until its first response
	e.mu.Unlock()
	rejected, err := e.send(batch)
	rejected = min(max(rejected, 0), spans) // the receiver's count may be invalid
	if err != nil {
		rejected = spans
	} else if rejected > 0 {
		err = errRejected
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.sent = e.sent + spans - rejected
	e.unsent += rejected
	e.failing = err != nil
	keepEarlier := e.lastErr != nil && errors.Is(err, errTimeout) // an earlier error is more informative than a timeout
	if err != nil && !keepEarlier {
		e.lastErr = err
	}
}

var (
	errRejected = errors.New("the receiver rejected them")
	errTimeout  = errors.New("the request timed out")
	errWebPage  = errors.New("the response is a web page, not OTLP; OTLP/HTTP receivers usually listen on port 4318")
)

// A batch is retried with exponential backoff, within its timeout (OTLP 1.0, "Retryable Response
// Codes" and "OTLP/HTTP Throttling").
const (
	maxAttempts  = 4
	firstBackoff = 100 * time.Millisecond
)

// retryableError is an error that may not recur on a later attempt.
type retryableError struct {
	error
	after time.Duration // from Retry-After; 0 if absent
}

// send posts a batch, and returns how many of its spans the receiver rejected.
func (e *exporter) send(batch []byte) (rejected int64, err error) {
	ctx, cancel := context.WithTimeout(e.ctx, e.timeout)
	defer cancel()
	backoff := firstBackoff
	for attempt := 1; ; attempt++ {
		rejected, err = e.post(ctx, batch)
		retry, ok := errors.AsType[retryableError](err)
		if !ok || attempt == maxAttempts {
			return rejected, err
		}
		if !broker.Wait(ctx, max(retry.after, backoff)) {
			return 0, err
		}
		backoff *= 2
	}
}

func (e *exporter) post(ctx context.Context, batch []byte) (rejected int64, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.endpoint.url, bytes.NewReader(batch))
	if err != nil {
		return 0, err
	}
	request.Header = e.endpoint.headers.Clone()
	request.Header.Set("Content-Type", "application/x-protobuf")
	response, err := e.client.Do(request)
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err // drop the URL: the finding that reports this error already names it
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return 0, errTimeout
	case err != nil:
		return 0, retryableError{error: err}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err := responseError(response); err != nil {
		return 0, err
	}
	return rejectedSpans(body), err
}

// responseError returns nil for a response that accepts all or part of the batch.
func responseError(response *http.Response) error {
	err := fmt.Errorf("the receiver returned HTTP %d %s", response.StatusCode, http.StatusText(response.StatusCode))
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

// retryAfter parses a Retry-After header: seconds, or a date. It returns 0 or less for anything
// else.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	at, _ := http.ParseTime(header)
	return time.Until(at)
}

// rejectedSpans reads partial_success.rejected_spans from an ExportTraceServiceResponse (OTLP 1.0,
// partial success). Both fields have number 1. It returns 0 if either is missing or malformed.
func rejectedSpans(response []byte) int64 {
	partialSuccess, _ := protowire.ConsumeBytes(seekFieldOne(response, protowire.BytesType))
	rejected, _ := protowire.ConsumeVarint(seekFieldOne(partialSuccess, protowire.VarintType))
	return int64(rejected)
}

// seekFieldOne returns the rest of a protobuf message, starting at the value of field 1, or nil without that field.
func seekFieldOne(message []byte, want protowire.Type) []byte {
	for len(message) > 0 {
		number, kind, tagSize := protowire.ConsumeTag(message)
		if tagSize < 0 {
			return nil
		}
		if number == 1 && kind == want {
			return message[tagSize:]
		}
		valueSize := protowire.ConsumeFieldValue(number, kind, message[tagSize:])
		if valueSize < 0 {
			return nil
		}
		message = message[tagSize+valueSize:]
	}
	return nil
}

// state returns how many spans were accepted, how many were not, and why.
func (e *exporter) state() (sent, unsent int64, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.sent, e.unsent, e.lastErr
}

func (e *exporter) isFailing() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.failing
}
