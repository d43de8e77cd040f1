package userservice

import (
	"context"
	"slices"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// This file finds the queues of a service that takes its message classes from several.

// awaitClassQueues waits until each routing key of the load reaches a queue that has a consumer, and adds those queues
// to the plan. The service was ready once service.queue had a consumer, but another process may consume the others.
func (svc *service) awaitClassQueues(ctx context.Context) {
	namespace, canExport := svc.Namespace.(declaredNamespace)
	if !canExport || !svc.Profile.RoutesByClass() {
		return
	}
	if svc.Plan.InUse || svc.Plan.Transient {
		return
	}

	timeout := routeTimeout
	if svc.hasFurtherProcesses() {
		timeout = instancesTimeout
	}
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	d := &declarations{namespace: namespace, path: serviceQueuePath(svc.Env), keys: svc.Files.RoutingKeys(svc.Profile)}
	queues, unserved := d.consumedInputs(ctx)
	for len(unserved) > 0 && broker.Wait(waiting, instancesPoll) {
		queues, unserved = d.consumedInputs(ctx)
	}
	if len(unserved) > 0 {
		svc.Logf("service: within %v, no consumer was seen for the routing keys %s", timeout, topology.QuoteNames(unserved, maxListed))
	}

	svc.Plan.ClassQueues = slices.DeleteFunc(queues, func(queue string) bool { return queue == svc.Plan.Work })
}

// hasFurtherProcesses reports whether service.also has a process that is no companion.
func (svc *service) hasFurtherProcesses() bool {
	s := &svc.Profile.Service
	return len(s.Also) > len(s.Companions)
}

// consumedInputs returns the queues with a consumer that the load reaches, and the routing keys that reach none.
func (d *declarations) consumedInputs(ctx context.Context) (queues, unserved []string) {
	text, err := d.namespace.Export(ctx)
	if err != nil {
		return nil, d.keys
	}

	inputs, _, _ := topology.Inputs(text, d.path, d.keys) // an invalid export has no inputs
	queues = d.consumed(ctx, inputs)
	for _, key := range d.keys[:min(len(d.keys), maxProbed)] {
		reached, _, _ := topology.Inputs(text, d.path, []string{key})
		if !slices.ContainsFunc(reached, func(queue string) bool { return slices.Contains(queues, queue) }) {
			unserved = append(unserved, key)
		}
	}
	return queues, unserved
}
