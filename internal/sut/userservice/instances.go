package userservice

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
)

// This file waits for the slowest instance of a service, which is ready as soon as its first one is.

const (
	// instancesTimeout ends the wait for an instance that stands by, or whose connection cannot be seen.
	instancesTimeout = 90 * time.Second
	instancesPoll    = 200 * time.Millisecond
)

// awaitInstances returns when no instance is known to be starting, or after instancesTimeout.
func (u *System) awaitInstances(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, instancesTimeout)
	defer cancel()
	for u.isAnyStarting(ctx) {
		if !broker.Wait(ctx, instancesPoll) {
			u.Logf("service: not all %d instances were seen to consume within %v", u.Profile.Service.Count, instancesTimeout)
			return
		}
	}
}

// isAnyStarting reports whether an instance has not connected to the broker, or has not subscribed. A count of zero
// says nothing: a container's connections are not its launcher's, and a client that polls is no listed consumer.
func (u *System) isAnyStarting(ctx context.Context) bool {
	isPartial := func(n int) bool { return n > 0 && n < u.Profile.Service.Count }
	if u.hasNotAsked() || isPartial(u.service.InstancesConnectedTo(u.brokerPort)) {
		return true
	}
	if u.Profile.Broker == profile.BrokerJetStream { // it lists pulls, not instances
		return false
	}
	depth, err := u.Namespace.Depth(ctx, u.Profile.Service.Queue)
	return err == nil && isPartial(depth.Consumers)
}
