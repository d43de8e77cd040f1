package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

const (
	// maxAttempts limits the attempts of a request that is throttled or fails at the server. The
	// backoffs add up to about 5 s.
	maxAttempts = 10
	// maxConnectionRetries limits the retries after connection errors. It is lower than
	// maxAttempts, so that publishers and consumers end when the server is down.
	maxConnectionRetries = 2
)

var retryBackoff = broker.Backoff{Min: 50 * time.Millisecond, Max: time.Second}

func retryDelay(attempt int) time.Duration { return retryBackoff.Delay(attempt-1, rand.Float64()) }

// newRetryer returns the SDK's standard retryer without its retry quota: a load test must continue
// under sustained throttling.
func newRetryer() aws.RetryerV2 {
	return retry.NewStandard(func(o *retry.StandardOptions) {
		o.MaxAttempts, o.RateLimiter = maxAttempts, ratelimit.None
		o.Backoff = retry.BackoffDelayerFunc(func(attempt int, _ error) (time.Duration, error) { return retryDelay(attempt), nil })
		o.Retryables = append(o.Retryables, retry.IsErrorRetryableFunc(func(err error) aws.Ternary {
			if response, ok := errors.AsType[smithy.APIError](err); ok && isThrottle(codeOf(response)) {
				return aws.TrueTernary
			}
			return aws.UnknownTernary
		}))
	})
}

// isThrottle reports whether an error code asks for fewer requests. Amazon sends some of these with
// status 403.
func isThrottle(code string) bool {
	_, known := retry.DefaultThrottleErrorCodes[code]
	return known || code == "KmsThrottled"
}

// requestRetryer is the retryer of one request. The SDK calls it from the goroutine of that request.
type requestRetryer struct {
	aws.RetryerV2

	client    *client
	publishes bool        // without a response, the outcome of a publish is unknown, so only the publisher may repeat it
	timer     *time.Timer // cancels the request when the server is silent for timeout; every response resets it
	timeout   time.Duration

	connectionErrors  int
	throttled         bool
	lastErrorResponse error // the last error response, if it was retried
}

// IsErrorRetryable implements aws.Retryer. It restricts the SDK's retries of requests that got no
// response. It retries no expired token, since a client never gets a new one.
func (r *requestRetryer) IsErrorRetryable(err error) bool {
	response, responded := errors.AsType[smithy.APIError](err)
	if responded && isExpiredToken(codeOf(response)) {
		return false
	}

	if !responded {
		if r.connectionErrors++; r.publishes || r.connectionErrors > maxConnectionRetries {
			return false
		}
	}
	return r.RetryerV2.IsErrorRetryable(err)
}

// GetRetryToken implements aws.Retryer. The SDK calls it once before each retry, so this is where
// retries are counted and throttling is reported.
func (r *requestRetryer) GetRetryToken(ctx context.Context, err error) (func(error) error, error) {
	response, responded := errors.AsType[smithy.APIError](err)
	if !responded {
		r.lastErrorResponse = nil
		r.client.retries.add("connection error", "no response")
		return r.RetryerV2.GetRetryToken(ctx, err)
	}
	r.lastErrorResponse = err
	r.timer.Reset(r.timeout + retryBackoff.Max)
	code, message := codeOf(response), r.client.endpoint.redact(response.ErrorMessage())
	r.client.retries.add(code, message)
	if isThrottle(code) && !r.throttled {
		r.throttled = true
		r.client.throttling.change(+1, code+": "+message)
	}
	return r.RetryerV2.GetRetryToken(ctx, err)
}

// call performs one request, do(in), with retries. longPoll is how long the server may deliberately
// delay its response, or 0; it is added to the client's timeout for each attempt.
func call[In, Out any](ctx context.Context, c *client, longPoll time.Duration, do func(context.Context, *In, ...func(*api.Options)) (*Out, error), in *In) (*Out, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &requestRetryer{RetryerV2: c.retryer, client: c, timeout: c.timeout + longPoll}
	_, r.publishes = any(in).(*api.SendMessageBatchInput)
	r.timer = time.AfterFunc(r.timeout, func() { cancel(errNoResponse) })
	defer r.timer.Stop()
	out, err := do(ctx, in, func(o *api.Options) { o.Retryer = r })
	if r.throttled {
		c.throttling.change(-1, "")
	}
	switch {
	case err == nil:
		return out, nil
	case r.lastErrorResponse != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded): // retries used up the caller's deadline
		return nil, c.responseError(r.lastErrorResponse)
	default:
		return nil, c.classify(ctx, err)
	}
}

// retryEntries sends a batch, then resends the entries that failed through the server's fault until
// none is left or the timeout expires. send must use each entry's index as its id. An entry that
// fails through the sender's fault, as with an expired receipt handle, is dropped.
func retryEntries[T any](ctx context.Context, c *client, timeout time.Duration, batch []T, send func([]T) ([]types.BatchResultErrorEntry, error)) error {
	deadline := time.Now().Add(timeout)
	for attempt := 1; ; attempt++ {
		failed, err := send(batch)
		if err == nil {
			batch, err = retryable(c, batch, failed)
		}
		if !isTransient(err) || time.Now().After(deadline) || !broker.Wait(ctx, retryDelay(attempt)) {
			return err
		}
	}
}

// retryable returns the entries that were throttled or failed through the server's fault, and the
// error of the last one.
func retryable[T any](c *client, batch []T, failed []types.BatchResultErrorEntry) (again []T, err error) {
	for _, entry := range failed {
		code, message := aws.ToString(entry.Code), c.endpoint.redact(aws.ToString(entry.Message))
		i, parseErr := strconv.Atoi(aws.ToString(entry.Id))
		isInBatch := parseErr == nil && i >= 0 && i < len(batch)
		if isInBatch && (!entry.SenderFault || isThrottle(code)) {
			c.retries.add(code, message)
			again, err = append(again, batch[i]), fmt.Errorf("%w: %s: %s", errServerFault, code, message)
		}
	}
	return again, err
}

// retryCounts counts retries by error code. It is safe for concurrent use.
type retryCounts struct {
	mu     sync.Mutex
	byCode map[string]admin.Retries
}

// maxCauses bounds the number of distinct codes, which come from the server.
const maxCauses = 32

// add counts one retry. Only the first message of each code is kept.
func (r *retryCounts) add(code, message string) {
	r.count(code, admin.Retries{Cause: code + ": " + message, Throttled: isThrottle(code) || code == codeOverLimit, Count: 1})
}

// addRefusedChanges counts changes of visibility that SQS has refused.
func (r *retryCounts) addRefusedChanges(n int, code, message string) {
	r.count("refused "+code, admin.Retries{Cause: code + ": " + message, IsRefusedChange: true, Count: int64(n)})
}

func (r *retryCounts) count(key string, added admin.Retries) {
	r.mu.Lock()
	defer r.mu.Unlock()
	entry, known := r.byCode[key]
	switch {
	case known:
		entry.Count += added.Count
		r.byCode[key] = entry
	case len(r.byCode) < maxCauses:
		r.byCode[key] = added
	}
}

// Retries implements admin.Retrier.
func (b *Broker) Retries() (all []admin.Retries) {
	r := b.driver.retries
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, entry := range r.byCode {
		all = append(all, entry)
	}
	slices.SortFunc(all, func(a, b admin.Retries) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Cause, b.Cause))
	})
	return all
}

// throttleTracker reports a publisher as blocked while any of its requests is throttled. The zero value
// reports nothing.
type throttleTracker struct {
	flow broker.Flow

	mu        sync.Mutex
	throttled int // number of requests that are being throttled
}

func (t *throttleTracker) change(by int, reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.throttled > 0
	t.throttled += by
	if blocked := t.throttled > 0; blocked != before && t.flow != nil {
		t.flow.Blocked(blocked, reason, time.Now())
	}
}
