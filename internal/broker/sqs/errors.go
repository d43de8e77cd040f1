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
	errSilent = errors.New("it does not answer")
	// errRefused is wrapped where the service has answered that it did not do what it was asked.
	errRefused = errors.New("refused")
	// errThrottled is wrapped when every attempt was throttled, and errFailed when the last one failed at the server.
	errThrottled = errors.New("the broker throttles requests")
	errFailed    = errors.New("it failed")
	// errOverLimit is wrapped when a receive finds the maximum of messages in flight.
	errOverLimit = errors.New("too many messages are in flight")
)

const codeOverLimit = "OverLimit"

// isTransient reports whether the service has responded, and the same request may succeed later.
func isTransient(err error) bool {
	return errors.Is(err, errThrottled) || errors.Is(err, errFailed) || errors.Is(err, errOverLimit)
}

// problem translates an error into the port's words.
func (c *client) problem(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return c.responseError(err)
	}
	if why := context.Cause(ctx); !errors.Is(why, errSilent) && !errors.Is(why, context.DeadlineExceeded) {
		return why // it was ended by its caller
	}
	return unreachable(c.at, errSilent)
}

// responseError classifies the error of a request that was not cancelled, and keeps the server's words.
func (c *client) responseError(err error) error {
	response, responded := errors.AsType[smithy.APIError](err)
	if !responded {
		if sending, is := errors.AsType[*url.Error](err); is {
			err = sending.Err // what is around it says nothing more
		}
		return unreachable(c.at, err)
	}
	status, code, message := statusOf(err), codeOf(response), c.at.redact(response.ErrorMessage())
	switch {
	case code == "QueueDoesNotExist" || code == "NonExistentQueue":
		return admin.ErrNotFound
	case isThrottle(code):
		return fmt.Errorf("%w: %s: %s", errThrottled, code, message)
	case code == codeOverLimit:
		return fmt.Errorf("%w: %s: %s", errOverLimit, code, message)
	case strings.HasPrefix(code, "AccessDenied"):
		return fmt.Errorf("%w: %s", broker.ErrRightMissing, message)
	case strings.HasPrefix(code, "ExpiredToken"):
		return fmt.Errorf("%w at %s (%s: %s): write new credentials to the file of --credentials", broker.ErrLoginRefused, c.at, code, message)
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return fmt.Errorf("%w at %s (%s: %s): check key id, secret and region; a temporary key needs its session token, by --credentials",
			broker.ErrLoginRefused, c.at, code, message)
	case status >= http.StatusInternalServerError:
		return fmt.Errorf("%w at %s (%w: %s: %s)", broker.ErrUnreachable, c.at, errFailed, code, message)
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
	if response, is := errors.AsType[interface {
		error
		HTTPStatusCode() int
	}](err); is {
		return response.HTTPStatusCode()
	}
	return 0
}

// unreachable makes the one sentence for a service that did not answer.
func unreachable(e endpoint, err error) error {
	return fmt.Errorf("%w at %s (%w): check the address, that an SQS service runs there, and the firewall between", broker.ErrUnreachable, e, err)
}
