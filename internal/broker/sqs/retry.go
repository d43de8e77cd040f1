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
	// maxAttempts is how often a request is sent that is throttled or fails at the server. The pauses add up to about 5 s.
	maxAttempts = 10
	// maxConnectionRetries is lower, so that a service that is gone ends its epochs.
	maxConnectionRetries = 2
)

var backoff = broker.Backoff{Min: 50 * time.Millisecond, Max: time.Second}

func pause(attempt int) time.Duration { return backoff.Delay(attempt-1, rand.Float64()) }

// newRetryer returns the SDK's standard retryer, without its retry quota: a load test must go on under lasting throttling.
func newRetryer() aws.RetryerV2 {
	return retry.NewStandard(func(o *retry.StandardOptions) {
		o.MaxAttempts, o.RateLimiter = maxAttempts, ratelimit.None
		o.Backoff = retry.BackoffDelayerFunc(func(attempt int, _ error) (time.Duration, error) { return pause(attempt), nil })
		o.Retryables = append(o.Retryables, retry.IsErrorRetryableFunc(func(err error) aws.Ternary {
			if response, ok := errors.AsType[smithy.APIError](err); ok && isThrottle(codeOf(response)) {
				return aws.TrueTernary
			}
			return aws.UnknownTernary
		}))
	})
}

// isThrottle reports whether an error code asks for fewer requests. Amazon sends some of these with status 403.
func isThrottle(code string) bool {
	_, known := retry.DefaultThrottleErrorCodes[code]
	return known || code == "KmsThrottled"
}

// request is the retryer of one request. The SDK calls it from the goroutine of that request.
type request struct {
	aws.RetryerV2

	client  *client
	sends   bool        // without a response its outcome is unknown, and only its publisher may repeat it
	silent  *time.Timer // ends the request; every response restarts it
	timeout time.Duration

	connectionErrors int
	throttled        bool
	last             error // the last response, where that was retried
}

// IsErrorRetryable implements aws.Retryer.
func (r *request) IsErrorRetryable(err error) bool {
	if _, responded := errors.AsType[smithy.APIError](err); !responded {
		if r.connectionErrors++; r.sends || r.connectionErrors > maxConnectionRetries {
			return false
		}
	}
	return r.RetryerV2.IsErrorRetryable(err)
}

// GetRetryToken implements aws.Retryer. The SDK calls it once before each retry.
func (r *request) GetRetryToken(ctx context.Context, err error) (func(error) error, error) {
	response, responded := errors.AsType[smithy.APIError](err)
	if !responded {
		r.last = nil
		r.client.retries.add("connection error", "no response")
		return r.RetryerV2.GetRetryToken(ctx, err)
	}
	r.last = err
	r.silent.Reset(r.timeout + backoff.Max)
	code, message := codeOf(response), r.client.at.redact(response.ErrorMessage())
	r.client.retries.add(code, message)
	if isThrottle(code) && !r.throttled {
		r.throttled = true
		r.client.pressure.change(+1, code+": "+message)
	}
	return r.RetryerV2.GetRetryToken(ctx, err)
}

// ask carries out one request with its retries. Each attempt may take longer than the client's timeout, by the wait of a long poll.
func ask[In, Out any](ctx context.Context, c *client, longer time.Duration, do func(context.Context, *In, ...func(*api.Options)) (*Out, error), in *In) (*Out, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &request{RetryerV2: c.retryer, client: c, timeout: c.silence + longer}
	_, r.sends = any(in).(*api.SendMessageBatchInput)
	r.silent = time.AfterFunc(r.timeout, func() { cancel(errSilent) })
	defer r.silent.Stop()
	out, err := do(ctx, in, func(o *api.Options) { o.Retryer = r })
	if r.throttled {
		c.pressure.change(-1, "")
	}
	switch {
	case err == nil:
		return out, nil
	case r.last != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded): // the caller's time went on retries
		return nil, c.responseError(r.last)
	default:
		return nil, c.problem(ctx, err)
	}
}

// retryEntries sends a batch, and then the entries that failed by the server's fault, until none is left or patience is over. The id of an entry is its
// index. An entry that fails by the sender's fault has a receipt that is no longer valid, and is dropped.
func retryEntries[T any](ctx context.Context, c *client, patience time.Duration, batch []T, send func([]T) ([]types.BatchResultErrorEntry, error)) error {
	deadline := time.Now().Add(patience)
	for attempt := 1; ; attempt++ {
		failed, err := send(batch)
		if err == nil {
			batch, err = retryable(c, batch, failed)
		}
		if !isTransient(err) || time.Now().After(deadline) || !broker.Wait(ctx, pause(attempt)) {
			return err
		}
	}
}

// retryable returns the entries that failed by the server's fault, and the error of the last one.
func retryable[T any](c *client, batch []T, failed []types.BatchResultErrorEntry) (again []T, err error) {
	for _, entry := range failed {
		code, message := aws.ToString(entry.Code), c.at.redact(aws.ToString(entry.Message))
		i, invalid := strconv.Atoi(aws.ToString(entry.Id))
		if invalid == nil && i >= 0 && i < len(batch) && (!entry.SenderFault || isThrottle(code)) {
			c.retries.add(code, message)
			again, err = append(again, batch[i]), fmt.Errorf("%w: %s: %s", errFailed, code, message)
		}
	}
	return again, err
}

// retryCounts counts retries by error code. It is safe for concurrent use.
type retryCounts struct {
	mu     sync.Mutex
	byCode map[string]admin.Retries
}

// maxCauses bounds the codes that are counted: they come from the server.
const maxCauses = 32

// add counts one retry. The first message of a code stands for all.
func (r *retryCounts) add(code, message string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	one, known := r.byCode[code]
	if !known && len(r.byCode) >= maxCauses {
		return
	}
	one.Cause, one.Throttled = cmp.Or(one.Cause, code+": "+message), isThrottle(code) || code == codeOverLimit
	one.Count++
	r.byCode[code] = one
}

// Retries implements admin.Retrier.
func (b *Broker) Retries() (all []admin.Retries) {
	r := b.driver.retries
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, one := range r.byCode {
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b admin.Retries) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Cause, b.Cause))
	})
	return all
}

// pressure reports a publisher as blocked while any of its requests is throttled. The zero value reports to nobody.
type pressure struct {
	flow broker.Flow

	mu        sync.Mutex
	throttled int // requests
}

func (p *pressure) change(by int, reason string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.throttled > 0
	p.throttled += by
	if blocked := p.throttled > 0; blocked != before && p.flow != nil {
		p.flow.Blocked(blocked, reason, time.Now())
	}
}
