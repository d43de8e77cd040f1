package kafka

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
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
