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
func (svc *service) awaitInstances(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, instancesTimeout)
	defer cancel()
	for svc.isAnyStarting(ctx) {
		if !broker.Wait(ctx, instancesPoll) {
			svc.Logf("service: not all %d instances were seen to consume within %v", svc.Profile.Service.Count, instancesTimeout)
			return
		}
	}
}

// isAnyStarting reports whether an instance has not connected to the broker, or has not subscribed. A count of zero
// says nothing: a container's connections are not its launcher's, and a client that polls is no listed consumer.
func (svc *service) isAnyStarting(ctx context.Context) bool {
	isPartial := func(n int) bool { return n > 0 && n < svc.Profile.Service.Count }
	if svc.proxies.hasNotAsked() || isPartial(svc.processes.InstancesConnectedTo(svc.proxies.brokerPort)) {
		return true
	}
	if svc.Profile.Broker == profile.BrokerJetStream { // it lists pulls, not instances
		return false
	}
	depth, err := svc.Namespace.Depth(ctx, svc.Profile.Service.Queue)
	return err == nil && isPartial(depth.Consumers)
}
