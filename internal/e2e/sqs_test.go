//go:build all

package e2e

import (
	"testing"

	"spillway/internal/broker/brokertest"
)

func TestSQS_accountsForEveryMessage(t *testing.T) {
	t.Parallel()
	runOn(t, "sqs", "SPILLWAY_SQS", brokertest.SharedServerURI(t, "SPILLWAY_TEST_SQS"), "--set", "topology.tiers=[1s, 2s]")
}
