package userservice

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// queueModel describes a service's queues on RabbitMQ.
type queueModel struct {
	limits      queueLimits
	limitsKnown bool // a run has listed the work queue

	retryLimits   []retryQueue // of all runs, so a queue may occur several times
	parkingLength float64      // 0 is no limit

	retry   []string // the queues in which retries wait, sorted
	parking string
	autoAck bool

	// onlyRejects is set if the service retries by rejecting messages. The work queue has one
	// dead-letter route, so such a service can have only one delay.
	onlyRejects bool
	// A service delays a retry either by the TTL of a queue, or by an expiration on the message. expiringQueues is the
	// number of its retry queues in the second case, and 0 in the first.
	expiringQueues int
}

// queueLimits are those of the work queue. A zero field is no limit.
type queueLimits struct {
	ttl             float64 // seconds
	length          float64 // ready messages
	deliveries      int64
	consumerTimeout float64 // seconds
}

// retryQueue has the limits of a queue in which retries wait. A zero field is no limit.
type retryQueue struct {
	name   string
	length float64
	delay  time.Duration // its TTL, unless the messages carry their own delay
	cutsAt time.Duration // its TTL, if that may be below the delay that the service intends
}

func calibrateQueues(runs []plan.Throughput) queueModel {
	service := &runs[0].Profile.Service
	q := queueModel{retry: append([]string{}, service.Retry...), parking: service.Parking}
	q.limits.consumerTimeout = result.DefaultConsumerTimeout.Seconds()

	var rejected, retried int64
	for _, t := range runs {
		observed := t.Result.Service
		if observed == nil {
			continue
		}

		if observed.Path != nil {
			q.addPath(observed.Path, expiringRoutes(observed) > 0)
		}

		if observed.Shortened != nil { // these include the queues that a service declares on its first retry
			for _, delay := range observed.Shortened.Queues {
				q.retry = append(q.retry, delay.Name)
			}
		}

		if consumer := consumerOf(t.Run); consumer != nil {
			q.autoAck = q.autoAck || consumer.AutoAck
			rejected += consumer.Rejected
		}

		retried += retryCountOf(t.Run)
		q.expiringQueues = max(q.expiringQueues, expiringRoutes(observed))
	}

	slices.Sort(q.retry)
	q.retry = slices.Compact(q.retry)
	q.onlyRejects = retried > 0 && rejected >= retried

	if q.expiringQueues > 0 { // the runs may not have published to every retry queue
		q.expiringQueues = max(q.expiringQueues, len(q.retry))
	}
	return q
}

// addPath adds the queues and limits that one run has listed. expiring says that the service sets each retry's delay
// as a message expiration, so that a retry queue's TTL only caps the delay.
func (q *queueModel) addPath(path *result.MessagePath, expiring bool) {
	q.retry = append(q.retry, path.Retry...)
	q.parking = cmp.Or(q.parking, path.Parking)
	q.parkingLength = cmp.Or(q.parkingLength, path.ParkingLimits.MaxMessages(path.BodyBytes))

	for _, listed := range path.RetryQueues {
		queue := retryQueue{name: listed.Name, length: listed.Limits.MaxMessages(path.BodyBytes)}
		if !expiring {
			queue.delay = seconds(listed.Limits.TTLSeconds)
		}
		loweredByPolicy := listed.Limits.TTLSeconds < listed.DeclaredTTLSeconds
		if expiring || loweredByPolicy {
			queue.cutsAt = seconds(listed.Limits.TTLSeconds)
		}
		q.retryLimits = append(q.retryLimits, queue)
	}

	limits := path.Limits
	if limits == nil {
		return
	}

	q.limitsKnown = true
	q.limits = queueLimits{ttl: limits.TTLSeconds, length: limits.MaxMessages(path.BodyBytes)}
	if !limits.NoConsumerTimeout {
		q.limits.consumerTimeout = cmp.Or(limits.ConsumerTimeoutSeconds, result.DefaultConsumerTimeout.Seconds())
	}
	if limits.DeliveryLimit != nil {
		q.limits.deliveries = max(1, *limits.DeliveryLimit) // a limit of 0 must not read as no limit
	}
}

// expiringRoutes returns the number of routes to which a service published messages with an expiration.
func expiringRoutes(s *result.UserService) (routes int) {
	for _, p := range s.Publishes {
		if p.Expiring {
			routes++
		}
	}
	if s.Shortened != nil && s.Shortened.Expirations > 0 { // a result may list no such publish
		return max(1, routes)
	}
	return routes
}

// blocksDelays reports whether different delays would wait in one queue. RabbitMQ expires only the
// message at its head, so a long delay holds back the shorter ones behind it.
func (q *queueModel) blocksDelays(delays []time.Duration) bool {
	return q.expiringQueues > 0 && len(plan.DistinctDelays(delays)) > q.expiringQueues
}

// exceededBy describes the limits of the work queue that a prediction exceeds.
func (l queueLimits) exceededBy(p *Prediction) (out []string) {
	if wait := result.OrZero(p.queueWait); l.ttl > 0 && wait > l.ttl {
		out = append(out, fmt.Sprintf("messages expire at the work queue's TTL of %s, since they would wait there for %s",
			format.RoundDuration(l.ttl), result.DurationText(wait)))
	}
	if length := result.OrZero(p.queueLength); l.length > 0 && length > l.length {
		out = append(out, fmt.Sprintf("the work queue drops or refuses messages beyond its maximum length of %s, since it would have %s",
			format.Count(l.length), format.Count(length)))
	}
	return out
}

// findUnsimulatedLimit describes a limit of a retry or parking queue that a prediction reaches, or
// returns "". A full retry queue returns its oldest message early, or refuses the newest, and the
// simulation has neither.
func (q *queueModel) findUnsimulatedLimit(p *Prediction) string {
	delays := plan.DistinctDelays(p.Scenario.Retries.Delays)
	for _, queue := range q.retryLimits {
		for _, delay := range delays {
			isCut := queue.cutsAt > 0 && delay > queue.cutsAt
			// Fewer messages are too unlikely.
			if isCut && !q.hasQueueFor(delay) && p.mostRetrying(delay) >= plan.BadLuck {
				return fmt.Sprintf("the TTL of queue %q ends a delay of %s after %s", queue.name, format.RoundDuration(delay.Seconds()), format.RoundDuration(queue.cutsAt.Seconds()))
			}
		}

		if messages := q.mostWaitingIn(queue, delays, p); queue.length > 0 && messages > queue.length {
			return fmt.Sprintf("%s retries would wait in queue %q, whose maximum length is %s", format.Count(math.Ceil(messages)), queue.name, format.Count(queue.length))
		}
	}

	if parked := result.OrZero(p.Parked); q.parkingLength > 0 && parked > q.parkingLength {
		return fmt.Sprintf("%s messages would be parked in queue %q, whose maximum length is %s", format.Count(parked), q.parking, format.Count(q.parkingLength))
	}
	return ""
}

// mostWaitingIn returns the most retries that may wait in a queue. A delay that matches no queue's TTL may use any
// spare queue: with queues of 5s and 30s, and planned delays of 5s and 1m, the retries of 1m count for the second.
func (q *queueModel) mostWaitingIn(queue retryQueue, delays []time.Duration, p *Prediction) (messages float64) {
	isSpare := !slices.ContainsFunc(delays, queue.hasDelay)
	for _, delay := range delays {
		mayMoveHere := isSpare && !q.hasQueueFor(delay)
		if queue.hasDelay(delay) || mayMoveHere {
			messages += p.mostRetrying(delay)
		}
	}
	return messages
}

func (q *queueModel) hasQueueFor(delay time.Duration) bool {
	return slices.ContainsFunc(q.retryLimits, func(queue retryQueue) bool { return queue.hasDelay(delay) })
}

// hasDelay reports whether the queue's TTL matches a delay. It tolerates 10 %, since a measured delay is inexact.
func (q retryQueue) hasDelay(delay time.Duration) bool { return (delay - q.delay).Abs() <= delay/10 }
