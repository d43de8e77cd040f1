// Package remotewrite sends the metrics of runs to a receiver of Prometheus remote write 1.0, and
// writes the same samples as OpenMetrics for backfill.
//
// A live run only appends to a bounded queue, so it never waits for the receiver. One request is in
// flight at a time, which keeps each series in order, as the specification requires:
// https://prometheus.io/docs/specs/prw/remote_write_spec/.
package remotewrite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/sys/notify"

	"github.com/prometheus/client_golang/exp/api/remote"
)

// limits bounds the memory and time that a client uses.
type limits struct {
	queueSize      int           // maximum number of queued samples
	batchSize      int           // samples per request
	requestTimeout time.Duration // timeout of one attempt
	retryTimeout   time.Duration // timeout of all attempts for one batch of a stored run
	flushTimeout   time.Duration // timeout of Close
}

var defaultLimits = limits{
	queueSize:      500_000, // 16 MB, and over 15 minutes of a run with 500 series
	batchSize:      2000,    // the default of Prometheus, so receivers are sized for it
	requestTimeout: 10 * time.Second,
	retryTimeout:   15 * time.Second,
	flushTimeout:   5 * time.Second,
}

// Bounds of Options.Interval. A run updates its series once a second, and a query needs two samples
// within its lookback, which is 5 minutes by default.
const (
	MinInterval = time.Second
	MaxInterval = 2 * time.Minute
)

// Options configures a Client.
type Options struct {
	URL       string // without a path, /api/v1/write is used
	UserAgent string
	Interval  time.Duration // between the samples of a series; 0 means MinInterval

	// NativeHistograms makes live runs send native histograms besides the classic ones. A receiver that does not
	// support native histograms fails the request.
	NativeHistograms bool

	Username, Password string // basic authentication
	Token              string // bearer token, instead of basic authentication
	Tenant             string // sent as X-Scope-OrgID
}

// Client sends samples to one receiver. It is safe for concurrent use. The caller closes it.
type Client struct {
	api       *remote.API
	transport *transport
	url       *url.URL
	interval  time.Duration
	limits    limits

	startOnce sync.Once          // starts the sender
	abort     context.CancelFunc // cancels the sender's request
	wake      chan struct{}      // signals that the queue is not empty
	closing   chan struct{}
	done      chan struct{} // closed when the sender has returned
	closeOnce sync.Once

	mu            sync.Mutex // guards all below
	queue         []Sample
	lastTimestamp int64 // the latest timestamp of a live sample
	totalQueued   int   // samples that were queued
	dropped       int
	cause         error // error of the latest failed attempt
}

// New returns a client. It fails for an invalid URL, and does not contact the receiver.
func New(o Options) (*Client, error) { return newClient(o, defaultLimits) }

func newClient(o Options, l limits) (*Client, error) {
	u, err := url.Parse(o.URL)
	if err != nil || !slices.Contains([]string{"http", "https"}, u.Scheme) || u.Hostname() == "" {
		return nil, errors.New("invalid URL: want one such as http://localhost:9090/api/v1/write") // the URL may hold a secret
	}
	if u.User != nil {
		return nil, ErrCredentialsInURL
	}
	if u.Path == "" || u.Path == "/" {
		u.Path = "/api/v1/write"
	}
	t := newTransport(o, l.requestTimeout)
	// A redirect could turn the POST into a GET that succeeds, or pass the credentials to another host.
	client := &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	api, err := remote.NewAPI(u.String(), remote.WithAPIPath(""), remote.WithAPIHTTPClient(client),
		remote.WithAPIBackoff(remote.BackoffConfig{Min: 100 * time.Millisecond, Max: 2 * time.Second})) // retries until the context ends
	if err != nil {
		return nil, err
	}
	return &Client{
		api: api, transport: t, url: u, interval: max(o.Interval, MinInterval), limits: l,
		wake: make(chan struct{}, 1), closing: make(chan struct{}), done: make(chan struct{}),
	}, nil
}

// Host returns the receiver's host and port.
func (c *Client) Host() string { return c.url.Host }

// SameReceiver reports whether both clients send to the same host and port. other may be nil.
func (c *Client) SameReceiver(other *Client) bool {
	return other != nil && c.numericHost() == other.numericHost()
}

func (c *Client) numericHost() string {
	return strings.Replace(c.Host(), "localhost:", "127.0.0.1:", 1)
}

// write sends one request. It retries network errors, 5xx and 429 until ctx ends. The error's text
// gives the cause and its remedy.
func (c *Client) write(ctx context.Context, batch []Sample) (retried bool, err error) {
	var last attempt
	_, err = c.api.Write(context.WithValue(ctx, attemptKey{}, &last), remote.WriteV1MessageType, remote.WriteModeNone, encode(batch),
		remote.WithWriteRetryCallback(func(error) {
			retried = true
			c.recordFailure(0, last.err)
		}))
	return retried, cmp.Or(last.err, err)
}

// enqueue queues samples for the sender. When the queue is full it drops the oldest, since the
// newest hold the run's result.
func (c *Client) enqueue(samples []Sample) {
	c.mu.Lock()
	c.totalQueued += len(samples)
	c.queue = append(c.queue, samples...)
	if excess := len(c.queue) - c.limits.queueSize; excess > 0 {
		c.queue = c.queue[excess:]
		c.dropped += excess
	}
	c.mu.Unlock()
	notify.Send(c.wake)
}

func (c *Client) dequeue() []Sample {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(c.queue), c.limits.batchSize)
	batch := c.queue[:n:n]
	c.queue = c.queue[n:]
	return batch
}

func (c *Client) recordFailure(dropped int, cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropped += dropped
	c.cause = cause
}

func (c *Client) startSender() {
	ctx, abort := context.WithCancel(context.Background()) // an interrupted run still sends its last samples
	c.abort = abort
	go func() {
		defer close(c.done)
		for {
			select {
			case <-c.wake:
				c.drain(ctx)
			case <-c.closing:
				c.drain(ctx)
				return
			}
		}
	}()
}

func (c *Client) drain(ctx context.Context) {
	for ctx.Err() == nil {
		batch := c.dequeue()
		if len(batch) == 0 {
			return
		}
		retried, err := c.write(ctx, batch)
		// Only this client writes these series, in order. If a retry is out of order, an earlier
		// attempt was stored, and its response was lost.
		alreadyStored := retried && errors.Is(err, errOutOfOrder)
		if err != nil && !alreadyStored {
			c.recordFailure(len(batch), err)
			continue
		}

		for _, s := range batch {
			if s.receipts != nil {
				s.receipts.add(s.at)
			}
		}
	}
}

// Close sends the queued samples, for at most 5 s. The first call returns an error if samples of
// live runs were dropped, with their number, the cause and the fix. It does nothing on a nil
// client.
func (c *Client) Close() (err error) {
	if c != nil {
		c.closeOnce.Do(func() {
			c.flush()
			err = c.lossError()
		})
	}
	return err
}

func (c *Client) flush() {
	c.startOnce.Do(c.startSender)
	close(c.closing)
	timeout := time.AfterFunc(c.limits.flushTimeout, c.abort)
	<-c.done
	timeout.Stop()
	c.abort()
	c.transport.base.CloseIdleConnections()
}

func (c *Client) lossError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	dropped := c.dropped + len(c.queue)
	if dropped == 0 {
		return nil
	}
	cause := cmp.Or(c.cause, errSlow)
	return fmt.Errorf(`remote write to %s dropped %d of %d samples: %w; "spillway push RESULT" sends what is missing`, c.Host(), dropped, c.totalQueued, cause)
}
