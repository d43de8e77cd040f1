package sqs

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// The fake server holds each receive until the test specifies how many messages it returns.
func TestPoll_addsPollersOnlyAfterFullBatches(t *testing.T) {
	t.Parallel()
	var asking atomic.Int32
	bring := make(chan int)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // only then does a server notice that its client has gone
		asking.Add(1)
		defer asking.Add(-1)
		select {
		case n := <-bring:
			const one = `{"MessageId":"m","ReceiptHandle":"r","Body":"b","MD5OfBody":"92eb5ffee6ae2fec3ad71c777531578f"}`
			w.Header().Set("Content-Type", "application/x-amz-json-1.0")
			_, _ = w.Write([]byte(`{"Messages":[` + strings.TrimSuffix(strings.Repeat(one+",", n), ",") + `]}`))
		case <-r.Context().Done():
		}
	}))
	defer service.Close()
	d := must.Get(New(Config{URIs: []string{"sqs+" + service.URL}}))(t)
	e := &session{client: d.client("test", brokertest.Timeout)}
	e.ctx, e.end = context.WithCancelCause(t.Context())
	c := &consumer{session: e, unsettled: newUnsettled(1000, &queue{Queue: topology.Queue{Name: "work"}}), out: make(chan []*broker.Delivery, 1000)}
	c.polls.Go(func() { c.poll(false) })
	defer c.polls.Wait()
	defer c.stop()
	defer e.end(errAborted)

	are := func(what string, want int32) {
		t.Helper()
		for deadline := time.Now().Add(brokertest.Timeout); asking.Load() != want; time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%s: %d requests at a time, want %d", what, asking.Load(), want)
			}
		}
	}
	are("at first", 1)
	for range 2 * maxPolls {
		bring <- maxBatch
	}
	are("while every answer is full", maxPolls)
	for range 2 * maxPolls {
		bring <- 1
	}
	are("when little comes", 1)
}
