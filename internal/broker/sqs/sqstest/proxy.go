// Package sqstest provides a proxy that makes an SQS emulator misbehave in the ways that Amazon
// documents for its service: counts lag, messages are duplicated, requests are throttled or denied,
// batch entries fail, and in-flight messages are limited. It can also lose messages, for tests of
// the audit. It models what can happen, not how often it does.
//
// The proxy speaks the JSON protocol, checks no signature, and dials only its upstream.
package sqstest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Faults configure a Proxy. The zero value forwards everything unchanged. Shares are from 0 to 1.
type Faults struct {
	Lag         time.Duration // age of the approximate counts of a queue
	Fresh       time.Duration // how long a new queue is reported as not existing
	Unlisted    time.Duration // how long a new queue is missing from ListQueues
	InFlight    int           // maximum in-flight messages per queue; 0 is no limit
	Duplicate   float64       // share of messages that a standard queue stores twice
	Drop        int           // number of messages sent with a delay that are confirmed but not stored
	FailEntries float64       // share of the entries of deletes and visibility changes that fail
	FailSends   float64       // share of the entries of sends that fail
	Throttle    float64       // share of requests that are throttled
	Unavailable float64       // share of requests that get status 503
	Only        []string      // actions that Throttle and Unavailable apply to; empty means all
	Deny        []string      // actions that get AccessDenied
	Token       string        // session token that every request must have; "" is any
}

// Proxy is an http.Handler in front of an emulator. It is safe for concurrent use.
type Proxy struct {
	upstream string
	client   *http.Client
	stop     context.CancelFunc
	sampling sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	faults   Faults
	injected map[string]int
	queues   map[string]*queue // by URL
}

// New returns a proxy for the emulator at upstream, such as sqs+http://127.0.0.1:9324. The caller
// closes it.
func New(upstream string, f Faults) *Proxy {
	ctx, stop := context.WithCancel(context.Background())
	p := &Proxy{
		upstream: strings.TrimPrefix(upstream, "sqs+"), stop: stop, faults: f, injected: map[string]int{}, queues: map[string]*queue{},
		client: &http.Client{
			Transport:     &http.Transport{MaxIdleConnsPerHost: maxIdleConns, IdleConnTimeout: idleTimeout},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
	p.sampling.Go(func() { p.sampleCounts(ctx) })
	return p
}

const (
	maxIdleConns    = 128
	idleTimeout     = 10 * time.Second // shorter than the emulator's
	maxRequestBytes = 16 << 20         // a batch has 1 MiB, and JSON may escape every byte
)

// Start serves a proxy on loopback until the test ends, and returns it with its address.
func Start(tb testing.TB, upstream string, f Faults) (p *Proxy, uri string) {
	tb.Helper()
	p = New(upstream, f)
	server := httptest.NewServer(p)
	tb.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		p.Close()
	})
	return p, "sqs+" + server.URL
}

// Close stops the sampling of counts.
func (p *Proxy) Close() {
	p.stop()
	p.sampling.Wait()
	p.client.CloseIdleConnections()
}

// Set replaces the faults for all later requests.
func (p *Proxy) Set(f Faults) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults = f
}

// Injected returns how often each fault was injected, by the name of its field in Faults.
func (p *Proxy) Injected() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.injected)
}

func (p *Proxy) currentFaults() Faults {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.faults
}

// inject counts one injection of the named fault if condition is true, and returns condition. The
// caller applies the fault.
func (p *Proxy) inject(fault string, condition bool) bool {
	if condition {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.injected[fault]++
	}
	return condition
}

func chance(share float64) bool { return rand.Float64() < share }

// object is the body of a request or a response, or an entry of a batch.
type object = map[string]any

type response struct {
	status int
	body   object
}

func failure(status int, code, message string) response {
	return response{status, object{"__type": "com.amazonaws.sqs#" + code, "message": message}}
}

const targetPrefix = "AmazonSQS."

// ServeHTTP implements http.Handler. If the upstream does not respond, it resets the connection.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request object
	data, err := io.ReadAll(io.LimitReader(r.Body, maxRequestBytes)) // read to EOF, or the context is not cancelled when the connection closes
	if err != nil || json.Unmarshal(data, &request) != nil || request == nil {
		http.Error(w, "want a JSON object", http.StatusBadRequest)
		return
	}
	action, f := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), targetPrefix), p.currentFaults()
	out, rejected := p.reject(&f, action, request, r.Header.Get("X-Amz-Security-Token"))
	if !rejected {
		if out, err = p.handle(r.Context(), &f, action, request); err != nil {
			panic(http.ErrAbortHandler)
		}
	}
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(out.status)
	_ = json.NewEncoder(w).Encode(out.body) // fails only if the client has gone
}

const contentType = "application/x-amz-json-1.0"

// reject returns the error response for a request that a fault keeps from reaching the emulator.
func (p *Proxy) reject(f *Faults, action string, request object, token string) (out response, rejected bool) {
	chosen := len(f.Only) == 0 || slices.Contains(f.Only, action)
	switch {
	case p.inject("Token", f.Token != "" && token != f.Token): // Amazon's signature errors quote the request, token included
		return failure(http.StatusForbidden, "InvalidClientTokenId", "The security token included in the request is invalid: "+token), true
	case p.inject("Deny", slices.Contains(f.Deny, action)):
		return failure(http.StatusForbidden, "AccessDenied", "not authorized to perform: sqs:"+strings.TrimSuffix(action, "Batch")), true
	case p.inject("Throttle", chosen && chance(f.Throttle)):
		return failure(http.StatusForbidden, "RequestThrottled", "Request is throttled."), true
	case p.inject("Unavailable", chosen && chance(f.Unavailable)):
		return failure(http.StatusServiceUnavailable, "ServiceUnavailable", "The service is unavailable."), true
	case p.inject("Fresh", p.isYoungerThan(urlOf(request), f.Fresh)):
		return failure(http.StatusBadRequest, "QueueDoesNotExist", "The specified queue does not exist."), true
	default:
		return response{}, false
	}
}

func (p *Proxy) handle(ctx context.Context, f *Faults, action string, request object) (response, error) {
	switch action {
	case "SendMessageBatch", "DeleteMessageBatch", "ChangeMessageVisibilityBatch":
		return p.handleBatch(ctx, f, action, request)
	case "ReceiveMessage":
		return p.receive(ctx, f, request)
	}
	out, err := p.forward(ctx, action, request)
	if err != nil || out.status != http.StatusOK {
		return out, err
	}
	switch action {
	case "CreateQueue":
		p.trackQueue(urlOf(out.body))
	case "DeleteQueue":
		p.untrackQueue(urlOf(request))
	case "ListQueues":
		urls, _ := out.body["QueueUrls"].([]any)
		out.body["QueueUrls"] = slices.DeleteFunc(urls, func(url any) bool { return p.inject("Unlisted", p.isYoungerThan(fmt.Sprint(url), f.Unlisted)) })
	case "GetQueueAttributes":
		p.delayCounts(urlOf(request), f.Lag, out.body)
	}
	return out, nil
}

func urlOf(o object) string {
	url, _ := o["QueueUrl"].(string)
	return url
}

// forward sends a request to the upstream.
func (p *Proxy) forward(ctx context.Context, action string, request object) (response, error) {
	data, err := json.Marshal(request)
	if err != nil {
		return response{}, fmt.Errorf("encode %s: %w", action, err)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, p.upstream, bytes.NewReader(data))
	if err != nil {
		return response{}, fmt.Errorf("forward %s: %w", action, err)
	}
	r.Header.Set("X-Amz-Target", targetPrefix+action)
	r.Header.Set("Content-Type", contentType)
	got, err := p.client.Do(r)
	if err != nil {
		return response{}, fmt.Errorf("forward %s: %w", action, err)
	}
	defer got.Body.Close()
	if data, err = io.ReadAll(got.Body); err != nil {
		return response{}, fmt.Errorf("read the response to %s: %w", action, err)
	}
	out := response{status: got.StatusCode}
	if json.Unmarshal(data, &out.body) != nil || out.body == nil { // some actions have no body
		out.body = object{}
	}
	return out, nil
}
