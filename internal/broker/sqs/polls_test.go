package sqs

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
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

// fakeConsumer returns a consumer of a server that passes on each request's body, and always has one response.
func fakeConsumer(t *testing.T, response string) (*consumer, <-chan string) {
	t.Helper()
	requests := make(chan string)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a short one fails the test
		select {
		case requests <- string(body):
			w.Header().Set("Content-Type", "application/x-amz-json-1.0")
			_, _ = w.Write([]byte(response))
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(service.Close)

	d := must.Get(New(Config{URIs: []string{"sqs+" + service.URL}}))(t)
	s := &session{client: d.client("test", brokertest.Timeout)}
	s.ctx, s.end = context.WithCancelCause(t.Context())
	return &consumer{session: s, unsettled: newUnsettled(1000, &queue{Queue: topology.Queue{Name: "work"}}), out: make(chan []*broker.Delivery, 1000)}, requests
}

func TestPoll_isAlwaysLongAtAmazon(t *testing.T) {
	t.Parallel()
	for host, wantLong := range map[string]bool{"sqs.eu-west-1.amazonaws.com": true, "127.0.0.1": false} {
		c, requests := fakeConsumer(t, `{"Messages":[{"MessageId":"m","ReceiptHandle":"r","Body":"b","MD5OfBody":"92eb5ffee6ae2fec3ad71c777531578f"}]}`)
		c.minWait = minWaitAt(host) // only the fake server is dialled
		c.polls.Go(func() { c.poll(false) })
		for range 2 {
			if request := <-requests; strings.Contains(request, `"WaitTimeSeconds":1`) != wantLong {
				t.Errorf("%s: %s", host, request)
			}
		}
		c.end(errAborted)
		c.stop()
		c.polls.Wait()
	}
}

func TestVisibilityChanges_countRefusalsUnlessDeleted(t *testing.T) {
	t.Parallel()
	const refusal = `"SenderFault":true,"Code":"InvalidParameterValue","Message":"beyond the limit"}`
	c, requests := fakeConsumer(t, `{"Failed":[{"Id":"0",`+refusal+`,{"Id":"1",`+refusal+`,{"Id":"2",`+refusal+`]}`)
	var batch []visibilityChange
	for range 4 {
		batch = append(batch, visibilityChange{&message{Message: &types.Message{ReceiptHandle: new("r")}}, time.Hour})
	}
	batch[1].isDeleted.Store(true)
	go func() { <-requests }()
	c.sendVisibilityChanges(batch)

	want := []admin.Retries{{Cause: "InvalidParameterValue: beyond the limit", IsRefusedChange: true, Count: 2}}
	if got := slices.Collect(maps.Values(c.client.retries.byCode)); !slices.Equal(got, want) {
		t.Errorf("counted %+v, want %+v", got, want)
	}
}
