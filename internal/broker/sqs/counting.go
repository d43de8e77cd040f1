package sqs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"hash/maphash"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
	"sync"
	"time"

	"spillway/internal/broker/admin"
)

var (
	_ admin.Counting = (*namespace)(nil)
	_ admin.Polled   = (*counter)(nil)
)

// CountDeliveries implements admin.Counting. SQS deletes a message's receive count with the message,
// so a proxy counts the messages in the responses. It cannot look into TLS.
func (ns *namespace) CountDeliveries(address *url.URL) (admin.Counter, error) {
	if address == nil || address.Scheme != "http" {
		return nil, nil
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0") //nolint:noctx // it does not wait
	if err != nil {
		return nil, fmt.Errorf("count deliveries: %w", err)
	}
	l, upstream := ns.driver.scope.layout, address.Host
	c := &counter{queue: l.queues[l.plan.Work].sqsName, seed: maphash.MakeSeed(), seen: map[uint64]struct{}{}}
	c.open = map[chan struct{}]bool{}
	c.transport = &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 256}
	c.proxy = &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", upstream }, // the Host header is signed, and stays
		Transport: c, ErrorLog: log.New(io.Discard, "", 0),
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }, // closes the connection, as the server did
	}
	c.server = &http.Server{Handler: c.proxy, ReadHeaderTimeout: time.Minute, ErrorLog: c.proxy.ErrorLog}
	go func() { _ = c.server.Serve(listener) }() // until Close
	address.Host = listener.Addr().String()
	return c, nil
}

// counter is a reverse proxy that counts the messages which a service receives from the work queue.
type counter struct {
	seenPolls

	queue     string
	server    *http.Server
	proxy     *httputil.ReverseProxy
	transport *http.Transport
	seed      maphash.Seed

	mu       sync.Mutex          // guards all below
	seen     map[uint64]struct{} // hashes of SQS message IDs
	repeated int64
	err      error
}

// maxInspected is the size of a body that the proxy reads: ten messages of 1 MiB, with their escapes.
// It passes a larger one on.
const maxInspected = 64 << 20

// RoundTrip implements http.RoundTripper.
func (c *counter) RoundTrip(request *http.Request) (*http.Response, error) {
	queue, isJSON := receivedFrom(request, inspect(&request.Body))
	if queue != "" {
		defer c.begin(queue == c.queue)()
	}
	response, err := c.transport.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	if queue == c.queue {
		c.count(inspect(&response.Body), isJSON)
	}
	return response, nil
}

// inspect returns the start of a body, and leaves all of it to be read.
func inspect(body *io.ReadCloser) []byte {
	if *body == nil {
		return nil
	}
	start, _ := io.ReadAll(io.LimitReader(*body, maxInspected)) // the next reader gets the error again
	*body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), *body), *body}
	return start
}

// receivedFrom returns the queue of a ReceiveMessage in the JSON or the query protocol, and "" for
// any other request.
func receivedFrom(request *http.Request, body []byte) (queue string, isJSON bool) {
	if strings.HasSuffix(request.Header.Get("X-Amz-Target"), ".ReceiveMessage") {
		var input struct {
			URL string `json:"QueueUrl"`
		}
		_ = json.Unmarshal(body, &input) // the server refuses invalid input
		return path.Base(input.URL), true
	}
	form, _ := url.ParseQuery(cmp.Or(request.URL.RawQuery, string(body))) // a JSON body has no Action
	if form.Get("Action") != "ReceiveMessage" {
		return "", false
	}
	return path.Base(cmp.Or(form.Get("QueueUrl"), request.URL.Path)), false
}

func (c *counter) count(body []byte, isJSON bool) {
	var output struct {
		Messages []struct {
			ID string `json:"MessageId" xml:"MessageId"`
		} `json:"Messages" xml:"ReceiveMessageResult>Message"`
	}
	unmarshal := xml.Unmarshal
	if isJSON {
		unmarshal = json.Unmarshal
	}
	err := unmarshal(body, &output)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.err = fmt.Errorf("%w: a response to ReceiveMessage: %w", admin.ErrMiscounted, err)
	}
	for _, m := range output.Messages {
		id := maphash.String(c.seed, m.ID)
		if _, again := c.seen[id]; again {
			c.repeated++
		}
		c.seen[id] = struct{}{}
	}
}

// Read implements admin.Counter.
func (c *counter) Read(context.Context, func() int64) (admin.Deliveries, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return admin.Deliveries{First: int64(len(c.seen)), Repeated: c.repeated}, c.err
}

// Close implements admin.Counter.
func (c *counter) Close() {
	_ = c.server.Close() // only the listener can fail, and nobody needs it
	c.transport.CloseIdleConnections()
}
