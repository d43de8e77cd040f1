package upload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"time"
)

// Transient failures are retried. All attempts together take less than ten minutes.
const (
	maxAttempts    = 4
	attemptTimeout = 2 * time.Minute // an archive has a few megabytes
	initialBackoff = time.Second
)

// Send uploads dir as a .tar.gz archive, in which the top-level directory is called topDir.
func (t *Target) Send(ctx context.Context, dir, topDir string) error {
	archive, err := createArchive(dir, topDir)
	if err != nil {
		return fmt.Errorf("pack %s: %w", dir, err)
	}
	defer archive.Close()
	client := newClient()
	defer client.CloseIdleConnections()
	backoff := t.backoff
	for attempt := 1; ; attempt++ {
		err := t.put(ctx, client, archive)
		isLastAttempt := attempt == maxAttempts || ctx.Err() != nil
		if err == nil || isLastAttempt || !isRetryable(err) {
			return err
		}
		select {
		case <-time.After(backoff):
			backoff *= 2
		case <-ctx.Done():
			return fmt.Errorf("%w; last error: %w", context.Cause(ctx), err)
		}
	}
}

// newClient returns a client that does not follow redirects: the user did not name the other host,
// and a signature is valid for one host only.
func newClient() *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DisableCompression = true // avoids an Accept-Encoding header
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// put makes one attempt. It sets Content-Length, which S3 requires, and no header that would have
// to be signed, such as Content-Type.
func (t *Target) put(ctx context.Context, client *http.Client, archive *os.File) error {
	info, err := archive.Stat()
	if err != nil {
		return err
	}
	attemptCtx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(attemptCtx, http.MethodPut, t.url.String(), io.NewSectionReader(archive, 0, info.Size()))
	if err != nil {
		return errInvalidURL
	}
	request.ContentLength = info.Size()
	request.Header.Set("Expect", "100-continue") // get the error response instead of a connection reset
	response, err := client.Do(request)
	if err != nil {
		return requestError(ctx, attemptCtx, err)
	}
	defer response.Body.Close()
	if response.StatusCode/100 == 2 {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes)) // a partial body is enough
	return &statusError{response.StatusCode, text}
}

// requestError returns the cause of a failed request. It unwraps url.Error, which contains the
// secret URL.
func requestError(ctx, attemptCtx context.Context, err error) error {
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case attemptCtx.Err() != nil:
		return fmt.Errorf("upload timed out after %v", attemptTimeout)
	default:
		return err
	}
}

// maxResponseBytes limits how much of an error response is read.
const maxResponseBytes = 64 << 10

// statusError is a response with a status other than 2xx.
type statusError struct {
	status int
	body   []byte
}

// errorCode matches the error code of S3 and Google Cloud Storage. The rest of the body echoes the
// signed request and must not be shown.
var errorCode = regexp.MustCompile(`<Code>([A-Za-z]{1,64})</Code>`)

// Error describes the response, with advice for a redirect or a denial.
func (e *statusError) Error() string {
	text := fmt.Sprintf("the server responded %d %s", e.status, http.StatusText(e.status))
	if found := errorCode.FindSubmatch(e.body); found != nil {
		text += fmt.Sprintf(" (%s)", found[1])
	}
	switch {
	case e.status/100 == 3:
		text += "; presign a URL for the host that serves the bucket, such as its regional endpoint"
	case e.status == http.StatusForbidden:
		text += "; check that the URL was presigned for PUT with credentials that have write access"
	}
	return text
}

// isRetryable is true for a transient status, and for any error that is not a response, such as a lost connection.
func isRetryable(err error) bool {
	statusErr, isStatus := errors.AsType[*statusError](err)
	if !isStatus {
		return true
	}

	isServerError := statusErr.status/100 == 5
	isThrottled := statusErr.status == http.StatusTooManyRequests
	isTimeout := statusErr.status == http.StatusRequestTimeout ||
		bytes.Contains(statusErr.body, []byte("<Code>RequestTimeout</Code>")) // S3 sends it with status 400, and its SDK retries it
	return isServerError || isThrottled || isTimeout
}
