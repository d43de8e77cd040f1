//go:build all

package auditor

import (
	"context"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/sqs"
	"spillway/internal/testutil/must"
)

func TestReadSQS(t *testing.T) {
	t.Parallel()
	uri := brokertest.SharedServerURI(t, "SPILLWAY_TEST_SQS")
	b := must.Get(sqs.Open(sqs.Config{URIs: []string{uri}}, sqs.Options{}))(t)
	r := lay(t, b)
	r.SQS = uri
	lag := countsLag
	if strings.HasPrefix(uri, "sqs+http://") { // an emulator, whose counts are exact
		lag = time.Second // shorter than one pass, so that there are two
	}
	want := evidence{1: {queued: true}, 2: {confirmed: true}, 3: {parked: true}, 6: {queued: true, parked: true}}
	foundTwice(t, want, r, func(found evidence, ctx context.Context, r Run) (int64, error) {
		found[2] = &message{confirmed: true} // unreadable until its delay expires
		held, err := found.readSQSWithLag(ctx, r, lag)
		return held - 1, err
	})
}
