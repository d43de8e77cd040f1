package kafka

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
)

func TestOutcomeOf(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]broker.Outcome{
		nil:                               broker.Confirmed,
		kerr.MessageTooLarge:              broker.Nacked,
		kerr.UnknownTopicOrPartition:      broker.Returned,
		kerr.NotEnoughReplicasAfterAppend: broker.Unknown,
		kerr.OutOfOrderSequenceNumber:     broker.Unknown,
		kgo.ErrRecordTimeout:              broker.Unknown,
		kgo.ErrClientClosed:               broker.Unknown,
		errors.ErrUnsupported:             broker.Unknown,
	} {
		if err != nil {
			err = fmt.Errorf("publish: %w", err)
		}
		if got, reason := outcomeOf(err); got != want || (reason == "") != (err == nil) {
			t.Errorf("%v is %v (%s), want %v", err, got, reason, want)
		}
	}
}
