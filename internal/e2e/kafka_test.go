//go:build all

package e2e

import (
	"testing"

	"spillway/internal/broker/brokertest"
)

func TestKafka_accountsForEveryMessage(t *testing.T) {
	t.Parallel()
	runOn(t, "kafka", "SPILLWAY_KAFKA", brokertest.SharedServerURI(t, "SPILLWAY_TEST_KAFKA"))
}

func TestKafka_shareGroupAccountsForEveryMessage(t *testing.T) {
	t.Parallel()
	runOn(t, "kafka", "SPILLWAY_KAFKA", brokertest.SharedServerURI(t, "SPILLWAY_TEST_KAFKA"), "--set", "kafka.group=share", "--set", "topology.strategy=requeue")
}
