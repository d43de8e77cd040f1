// Package rabbittest gives each test its own virtual host, with a declared topology, on the server
// that the environment names. The virtual host is deleted when the test ends. Only tests import
// this package.
package rabbittest

import (
	"context"
	"testing"
	"time"

	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/topology"
)

// Timeout limits every wait in a test; only a hang takes that long. It is shorter than the two or
// three heartbeats (see Config) after which RabbitMQ drops a silent client, so the broker never
// closes a connection that the code under test should have closed.
const Timeout = 100 * time.Second

// Settings returns the default topology settings of tests for a RabbitMQ version: two tiers of 200
// ms and 1 s, without jitter, configured by queue arguments.
func Settings(version string) topology.Settings {
	major, _, _ := rabbit.MajorMinor(version)
	return topology.Settings{
		DeadLetterStrategy: topology.AtLeastOnce, DeliveryLimit: 8, DeliveryLimitTo: topology.ToParking, ReturnVia: topology.ViaQueue,
		ParkVia: topology.ViaPublish, Tiers: []time.Duration{200 * time.Millisecond, time.Second}, TimeScale: 1,
		Declare: topology.DeclareArguments, BrokerMajor: major,
	}
}

// Context returns a context that expires after Timeout, or is cancelled in the test's cleanup.
func Context(tb testing.TB) context.Context {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	tb.Cleanup(cancel)
	return ctx
}

// The poll interval grows, because most conditions hold soon and each poll loads the server.
const minPollInterval, maxPollInterval = 5 * time.Millisecond, 100 * time.Millisecond

// Eventually polls until a condition on the server holds, and fails the test after Timeout.
func Eventually(tb testing.TB, what string, condition func() bool) {
	tb.Helper()
	pause := minPollInterval
	for deadline := time.Now().Add(Timeout); !condition(); pause = min(pause*5/4, maxPollInterval) {
		if time.Now().After(deadline) {
			tb.Fatalf("timed out after %v waiting until: %s", Timeout, what)
		}
		time.Sleep(pause)
	}
}
