package rabbit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// destination is what decides whether a queue keeps the messages that a redrive moves into it.
type destination struct {
	topology.Effective

	deadLetters deadLetterCheck
	unknown     error  // why the queue could not be checked, or not fully
	held, added amount // what the queue has, if it drops its head, and what the redrive adds
	fitting     int    // number of the added messages that fit
}

// amount is what counts towards the length limits of a queue: ready messages, and their size.
type amount struct{ messages, bytes int64 }

// readDestination reads the settings and the backlog of the queue. It fails only if the queue does not
// exist, or ctx is cancelled.
func (r *redriveRoute) readDestination(ctx context.Context, version string) error {
	queue, d := r.options.To, &r.destination
	q, err := r.ns.readQueue(ctx, queue)
	if err != nil {
		d.unknown = fmt.Errorf("%w; %s", err, needsManagement)
		d.deadLetters.loadErr = err
		if _, err := r.ns.Depth(ctx, queue); errors.Is(err, admin.ErrNotFound) {
			return fmt.Errorf("nothing was moved: %w", err)
		}
		return context.Cause(ctx)
	}

	d.Effective = q.effective(version)
	for _, ignored := range d.Ignored {
		r.options.Warn(fmt.Sprintf("queue %q: %s", queue, ignored))
	}

	d.deadLetters = deadLetterCheck{management: r.ns.Management, vhost: r.ns.Scope(), queue: queue}
	d.deadLetters.load(ctx, &d.Effective)
	if d.DropsHead && cmp.Or(d.MaxLength, d.MaxLengthBytes) != nil {
		d.held, d.unknown = r.ns.backlog(ctx, queue, d.MaxLengthBytes != nil)
	}
	if d.MessageTTL != nil {
		d.unknown = cmp.Or(d.unknown, d.deadLetters.loadErr)
	}
	return context.Cause(ctx)
}

// checkKept returns an error if the queue would or might discard a copy with these routing keys and
// sizes, or another message in its place.
func (r *redriveRoute) checkKept(keys []string, headerBytes, bodyBytes int) error {
	queue, d := r.options.To, &r.destination
	switch limit := d.add(headerBytes, bodyBytes); {
	case limit != nil:
		return fmt.Errorf("%w: queue %q drops its oldest messages at %s, and has room for %d of the selected ones; "+
			"set its overflow to reject-publish, or move fewer at a time with --limit", broker.ErrUnsafeCopy, queue, limit.Setting, d.fitting)
	case r.options.AllowDiscard:
		return nil
	case d.unknown != nil:
		return fmt.Errorf("%w: cannot check whether queue %q would discard it: %w; or accept that with --allow-discard", broker.ErrUnsafeCopy, queue, d.unknown)
	case d.MessageTTL != nil && !d.deadLetters.keepsExpired(keys):
		return fmt.Errorf("%w: queue %q has %s and no dead-letter route, so it discards what is not consumed within %v; "+
			"dead-letter it to the parking queue, or accept that with --allow-discard", broker.ErrUnsafeCopy, queue, d.MessageTTL.Setting, d.MessageTTL.Duration())
	default:
		return nil
	}
}

// add counts a message, and returns the limit at which the queue would drop one for it, or nil.
func (d *destination) add(headerBytes, bodyBytes int) *topology.Limit {
	d.added.messages++
	d.added.bytes += int64(bodyBytes)
	if d.CountsProperties {
		d.added.bytes += int64(headerBytes)
	}

	switch {
	case d.DropsHead && d.MaxLength != nil && d.held.messages+d.added.messages > d.MaxLength.Value:
		return d.MaxLength
	case d.DropsHead && d.MaxLengthBytes != nil && d.held.bytes+d.added.bytes > d.MaxLengthBytes.Value:
		return d.MaxLengthBytes
	default:
		d.fitting++
		return nil
	}
}

// Rewind implements admin.Route.
func (r *redriveRoute) Rewind() {
	r.destination.added = amount{}
	r.destination.fitting = 0
}

const (
	backlogPoll = 250 * time.Millisecond
	// steadyFor is how long a change takes to reach the statistics: the queue reports it, and then
	// the API collects it. A matching number of messages proves nothing, since bytes are collected apart.
	steadyFor = 2 * statisticsAge
)

var errStaleBytes = errors.New("its length keeps changing, so its size in bytes is unknown; try again when it is steady or empty")

// backlog returns what a queue holds. Only the statistics have its bytes, so with needsBytes it waits
// until the queue is empty, or has been steady for long enough.
func (ns *namespace) backlog(ctx context.Context, queue string, needsBytes bool) (held amount, err error) {
	type counts struct {
		Ready   int64 `json:"messages_ready"`
		Delayed int64 `json:"messages_delayed"` // by RabbitMQ 4.3's delayed retry
		Bytes   int64 `json:"message_bytes_ready"`
	}

	var previous int
	changedAt := time.Now()
	for started := changedAt; time.Since(started) < policyStatsTimeout; {
		depth, depthErr := ns.Depth(ctx, queue)
		stats, statsErr := getResource[counts](ctx, ns.Management, inspecting(queue), KindQueues, ns.Scope(), queue)
		held = amount{messages: int64(depth.Ready) + stats.Delayed}
		if err := cmp.Or(depthErr, statsErr); err != nil || !needsBytes || held.messages == 0 {
			return held, err
		}

		if depth.Ready != previous {
			previous = depth.Ready
			changedAt = time.Now()
		}
		if stats.Ready == int64(depth.Ready) && time.Since(changedAt) > steadyFor {
			return amount{held.messages, stats.Bytes}, nil
		}
		if !broker.Wait(ctx, backlogPoll) {
			return held, context.Cause(ctx)
		}
	}
	return held, errStaleBytes
}
