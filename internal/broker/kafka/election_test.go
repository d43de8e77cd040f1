package kafka

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAwaitElection(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		failure, want error
		lasts, wait   time.Duration
	}{
		"a leader is elected": {failure: kerr.LeaderNotAvailable, lasts: time.Second, wait: time.Second},
		"none is elected":     {failure: kerr.LeaderNotAvailable, lasts: time.Hour, want: kerr.LeaderNotAvailable, wait: electionTimeout + retryPause},
		"a deleted topic":     {failure: kerr.UnknownTopicOrPartition, lasts: time.Second, want: kerr.UnknownTopicOrPartition},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := awaitElection(t.Context(), func(context.Context) error {
				if time.Since(start) < tt.lasts {
					return tt.failure
				}
				return nil
			})
			if waited := time.Since(start); !errors.Is(err, tt.want) || waited != tt.wait {
				t.Errorf("%s: %v after %v, want %v after %v", name, err, waited, tt.want, tt.wait)
			}
		})
	}
}

// refusingController refuses to create a topic for some time. A real one unfences its broker too soon to be caught.
type refusingController struct {
	until  time.Time
	reason string
}

func (c refusingController) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	var topic kmsg.CreateTopicsResponseTopic
	if time.Now().Before(c.until) {
		topic.ErrorCode = kerr.InvalidReplicationFactor.Code
		topic.ErrorMessage = &c.reason
	}
	return &kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{topic}}, nil
}

func TestCreateOnceUnfenced(t *testing.T) {
	t.Parallel()
	const fenced = "Unable to replicate the partition 1 time(s): All brokers are currently fenced, or have all their log directories cordoned."
	for name, tt := range map[string]struct {
		reason      string
		lasts, wait time.Duration
		created     bool
	}{
		"a stalled broker": {reason: fenced, lasts: time.Second, wait: time.Second, created: true},
		"a dead broker":    {reason: fenced, lasts: time.Hour, wait: retryTimeout + retryPause},
		"too few brokers":  {reason: "only 1 broker(s) are registered.", lasts: time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			resp, err := createOnceUnfenced(t.Context(), refusingController{start.Add(tt.lasts), tt.reason}, kmsg.NewPtrCreateTopicsRequest())
			if waited := time.Since(start); err != nil || (resp.Topics[0].ErrorCode == 0) != tt.created || waited != tt.wait {
				t.Errorf("%s: %+v, %v after %v, want created = %v after %v", name, resp, err, waited, tt.created, tt.wait)
			}
		})
	}
}
