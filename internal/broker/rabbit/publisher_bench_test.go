//go:build servers

package rabbit_test

import (
	"testing"

	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit/rabbittest"
)

func BenchmarkPublish(b *testing.B) {
	own := rabbittest.New(b, nil)
	brokertest.BenchmarkPublish(b, own.Driver, own.Plan.Orders)
}
