package userservice

import (
	"context"
	"errors"
	"slices"
	"time"

	"spillway/internal/broker/topology"
)

// This file finds a work queue that has no fixed name (see topology.AutoQueue).

// serverNamedWait is how long the run waits for the queue that the profile names, from the service's last declaration.
// If by then the service consumes the load only from server-named queues (amq.gen-...), one of them is the work queue.
const serverNamedWait = 5 * time.Second

var errNoInput = errors.New("the messages would reach no queue that has a consumer")

func (d *declarations) hasWorkQueue() bool {
	return slices.Contains(d.queues, d.path.Work) || slices.Contains(d.exclusive, d.path.Work)
}

// findWorkQueue sets path.Work to a queue that the load reaches and the service consumes, and reports whether it did.
// It prefers a queue that is not exclusive. If the profile names another queue, serverNamedWait applies.
func (d *declarations) findWorkQueue(ctx context.Context) bool {
	isAuto := d.path.Work == topology.AutoQueue || d.path.Found
	if !isAuto && d.now().Sub(d.changedAt) < serverNamedWait {
		return false
	}
	consumed := d.consumed(ctx, d.inputs)
	hasNamedQueue := slices.ContainsFunc(consumed, func(queue string) bool { return !topology.IsServerNamed(queue) })
	isAmbiguous := !isAuto && hasNamedQueue
	if len(consumed) == 0 || isAmbiguous {
		return false
	}
	nonExclusive := slices.IndexFunc(consumed, func(queue string) bool { return !slices.Contains(d.exclusive, queue) })
	d.path.Work = consumed[max(0, nonExclusive)] // the first queue if all are exclusive
	d.path.Found = true
	return true
}

// isReady is the check of service.ready, also for a work queue whose name changes with each connection.
func (d *declarations) isReady(ctx context.Context) error {
	if !d.path.Found || !d.byConsumers {
		return d.ready(ctx)
	}
	text, err := d.namespace.Export(ctx)
	if err != nil {
		return err
	}
	inputs, _, err := topology.Inputs(text, d.path, d.keys)
	if err == nil && len(d.consumed(ctx, inputs)) == 0 {
		return errNoInput
	}
	return err
}

// consumed returns the queues that have a consumer. It checks only the first maxProbed.
func (d *declarations) consumed(ctx context.Context, queues []string) []string {
	return slices.DeleteFunc(slices.Clone(queues[:min(len(queues), maxProbed)]), func(queue string) bool {
		depth, err := d.namespace.Depth(ctx, queue)
		return err != nil || depth.Consumers == 0
	})
}
