package userservice

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/validate/diagnosis"
)

// This file waits for the slowest instance of a service, which is ready as soon as its first one is.

const (
	// instancesTimeout ends the wait for an instance that stands by, or whose connection cannot be seen.
	instancesTimeout = 90 * time.Second
	instancesPoll    = 200 * time.Millisecond
)

// awaitInstances returns when no instance is known to be starting, or after instancesTimeout. If one keeps exiting,
// it stops the service and returns an error.
func (svc *service) awaitInstances(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, instancesTimeout)
	defer cancel()

	for svc.isAnyStarting(ctx) {
		if second := secondExit(svc.processes.Exits()); second != nil && svc.Profile.Service.Count > 1 {
			svc.processes.Close()
			return exit.Invalid(fmt.Errorf("%w: %s; %s", sut.ErrInstanceExits, second.Description, diagnosis.InstanceClashFix))
		}
		if !broker.Wait(ctx, instancesPoll) {
			svc.Logf("service: not all %d instances were seen to consume within %v", svc.Profile.Service.Count, instancesTimeout)
			break
		}
	}
	return nil
}

// secondExit returns the earliest exit of an instance that had exited before, or nil.
func secondExit(exits []process.Exit) *process.Exit {
	exited := map[string]bool{}
	for i, e := range exits {
		_, err := strconv.Atoi(e.Process)
		isInstance := err == nil // a process of service.also has a name
		if isInstance && exited[e.Process] {
			return &exits[i]
		}
		exited[e.Process] = true
	}
	return nil
}

// clashFix returns the fix for an exit if a clash of instances may have caused it, or "". Faults and invalid messages
// are likelier causes.
func clashFix(p *profile.Profile) string {
	if p.Service.Count > 1 && len(p.Faults) == 0 && len(p.Load.Bad) == 0 {
		return diagnosis.InstanceClashFix
	}
	return ""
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
