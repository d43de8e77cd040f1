package sqs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/smithy-go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

var (
	errNoResponse = errors.New("no response")
	// errRefused is wrapped when the server rejects a request.
	errRefused = errors.New("refused")
	// errThrottled is wrapped when every attempt was throttled, and errServerFault when the last
	// one failed at the server.
	errThrottled   = errors.New("the broker throttles requests")
	errServerFault = errors.New("server error")
	// errOverLimit is wrapped when a receive hits the SQS limit on a queue's in-flight (received
	// but not deleted) messages.
	errOverLimit = errors.New("too many messages are in flight")
)

const codeOverLimit = "OverLimit"

// isTransient reports whether the server responded and the same request may succeed later.
func isTransient(err error) bool {
	return errors.Is(err, errThrottled) || errors.Is(err, errServerFault) || errors.Is(err, errOverLimit)
}

// classify translates an SDK error into the errors of packages broker and admin.
func (c *client) classify(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return c.responseError(err)
	}
	if cause := context.Cause(ctx); !errors.Is(cause, errNoResponse) && !errors.Is(cause, context.DeadlineExceeded) {
		return cause // cancelled by the caller
	}
	return unreachable(c.endpoint, errNoResponse)
}

// responseError classifies the error of a request that was not cancelled, and keeps the server's
// message.
func (c *client) responseError(err error) error {
	response, responded := errors.AsType[smithy.APIError](err)
	if !responded {
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			err = urlErr.Err // the wrapper adds nothing useful
		}
		return unreachable(c.endpoint, err)
	}
	status, code, message := statusOf(err), codeOf(response), c.endpoint.redact(response.ErrorMessage())
	switch {
	case code == "QueueDoesNotExist" || code == "NonExistentQueue":
		return admin.ErrNotFound
	case isThrottle(code):
		return fmt.Errorf("%w: %s: %s", errThrottled, code, message)
	case code == codeOverLimit:
		return fmt.Errorf("%w: %s: %s", errOverLimit, code, message)
	case strings.HasPrefix(code, "AccessDenied"):
		return fmt.Errorf("%w: %s", broker.ErrPermissionDenied, message)
	case isExpiredToken(code):
		return fmt.Errorf("%w at %s (%s: %s): write new credentials to the --credentials file", broker.ErrLoginRefused, c.endpoint, code, message)
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return fmt.Errorf("%w at %s (%s: %s): check key id, secret and region; a temporary key needs its session token, so pass it with --credentials",
			broker.ErrLoginRefused, c.endpoint, code, message)
	case status >= http.StatusInternalServerError:
		return fmt.Errorf("%w at %s (%w: %s: %s)", broker.ErrUnreachable, c.endpoint, errServerFault, code, message)
	default:
		return fmt.Errorf("%w: %s: %s", errRefused, code, message)
	}
}

// codeOf returns the error code without the namespace that some services put before it.
func codeOf(response smithy.APIError) string {
	code := response.ErrorCode()
	return code[strings.LastIndexAny(code, "#.")+1:]
}

func statusOf(err error) int {
	if response, ok := errors.AsType[interface {
		error
		HTTPStatusCode() int
	}](err); ok {
		return response.HTTPStatusCode()
	}
	return 0
}

// unreachable returns the error for a server that did not respond.
func unreachable(e endpoint, err error) error {
	return fmt.Errorf("%w at %s (%w): check the address, the firewall, and that an SQS service is running there", broker.ErrUnreachable, e, err)
}

func isExpiredToken(code string) bool { return strings.HasPrefix(code, "ExpiredToken") }
