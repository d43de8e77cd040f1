package servicemodel

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/result"
)

// queueModel describes a service's queues on RabbitMQ.
type queueModel struct {
	Limits      queueLimits
	LimitsKnown bool // a run has listed the work queue

	RetryLimits   []retryQueue // of all runs, so a queue may occur several times
	parkingLength float64      // 0 is no limit

	Retry   []string // the queues in which retries wait, sorted
	Parking string
	AutoAck bool

	// onlyRejects is set if the service retries by rejecting messages. The work queue has one
	// dead-letter route, so such a service can have only one delay.
	onlyRejects bool
	// A service delays a retry either by the TTL of a queue, or by an expiration on the message. expiringQueues is the
	// number of its retry queues in the second case, and 0 in the first.
	expiringQueues int
}

// queueLimits are those of the work queue. A zero field is no limit.
type queueLimits struct {
	TTL             float64 // seconds
	length          float64 // ready messages
	Deliveries      int64
	ConsumerTimeout float64 // seconds
}

// retryQueue has the limits of a queue in which retries wait. A zero field is no limit.
type retryQueue struct {
	name   string
	length float64
	Delay  time.Duration // its TTL, unless the messages carry their own delay
	cutsAt time.Duration // its TTL, if that may be below the delay that the service intends
}

func calibrateQueues(runs []model.Throughput) queueModel {
	service := &runs[0].Profile.Service
	q := queueModel{Retry: append([]string{}, service.Retry...), Parking: service.Parking}
	q.Limits.ConsumerTimeout = result.DefaultConsumerTimeout.Seconds()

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
				q.Retry = append(q.Retry, delay.Name)
			}
		}

		if consumer := consumerOf(t.Run); consumer != nil {
			q.AutoAck = q.AutoAck || consumer.AutoAck
			rejected += consumer.Rejected
		}

		retried += retryCountOf(t.Run)
		q.expiringQueues = max(q.expiringQueues, expiringRoutes(observed))
	}

	slices.Sort(q.Retry)
	q.Retry = slices.Compact(q.Retry)
	q.onlyRejects = retried > 0 && rejected >= retried

	if q.expiringQueues > 0 { // the runs may not have published to every retry queue
		q.expiringQueues = max(q.expiringQueues, len(q.Retry))
	}
	return q
}

// addPath adds the queues and limits that one run has listed. expiring says that the service sets each retry's delay
// as a message expiration, so that a retry queue's TTL only caps the delay.
func (q *queueModel) addPath(path *result.MessagePath, expiring bool) {
	q.Retry = append(q.Retry, path.Retry...)
	q.Parking = cmp.Or(q.Parking, path.Parking)
	q.parkingLength = cmp.Or(q.parkingLength, path.ParkingLimits.MaxMessages(path.BodyBytes))

	for _, listed := range path.RetryQueues {
		queue := retryQueue{name: listed.Name, length: listed.Limits.MaxMessages(path.BodyBytes)}
		if !expiring {
			queue.Delay = model.Seconds(listed.Limits.TTLSeconds)
		}
		loweredByPolicy := listed.Limits.TTLSeconds < listed.DeclaredTTLSeconds
		if expiring || loweredByPolicy {
			queue.cutsAt = model.Seconds(listed.Limits.TTLSeconds)
		}
		q.RetryLimits = append(q.RetryLimits, queue)
	}

	limits := path.Limits
	if limits == nil {
		return
	}

	q.LimitsKnown = true
	q.Limits = queueLimits{TTL: limits.TTLSeconds, length: limits.MaxMessages(path.BodyBytes)}
	if !limits.NoConsumerTimeout {
		q.Limits.ConsumerTimeout = cmp.Or(limits.ConsumerTimeoutSeconds, result.DefaultConsumerTimeout.Seconds())
	}
	if limits.DeliveryLimit != nil {
		q.Limits.Deliveries = max(1, *limits.DeliveryLimit) // a limit of 0 must not read as no limit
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

// BlocksDelays reports whether different delays would wait in one queue. RabbitMQ expires only the
// message at its head, so a long delay holds back the shorter ones behind it.
func (q *queueModel) BlocksDelays(delays []time.Duration) bool {
	return q.expiringQueues > 0 && len(model.DistinctDelays(delays)) > q.expiringQueues
}

// findUnsimulatedLimit describes a limit of a retry or parking queue that a prediction reaches, or
// returns "". A full retry queue returns its oldest message early, or refuses the newest, and the
// simulation has neither.
func (q *queueModel) findUnsimulatedLimit(p *Prediction) string {
	delays := model.DistinctDelays(p.Episode.Retries.Delays)
	for _, queue := range q.RetryLimits {
		for _, delay := range delays {
			isCut := queue.cutsAt > 0 && delay > queue.cutsAt
			// Fewer messages are too unlikely.
			if isCut && !q.hasQueueFor(delay) && p.mostRetrying(delay) >= model.BadLuck {
				return fmt.Sprintf("the TTL of queue %q ends a delay of %s after %s", queue.name, format.RoundDuration(delay.Seconds()), format.RoundDuration(queue.cutsAt.Seconds()))
			}
		}

		if messages := q.mostWaitingIn(queue, delays, p); queue.length > 0 && messages > queue.length {
			return fmt.Sprintf("%s retries would wait in queue %q, whose maximum length is %s", format.Count(math.Ceil(messages)), queue.name, format.Count(queue.length))
		}
	}

	if parked := result.OrZero(p.Parked); q.parkingLength > 0 && parked > q.parkingLength {
		return fmt.Sprintf("%s messages would be parked in queue %q, whose maximum length is %s", format.Count(parked), q.Parking, format.Count(q.parkingLength))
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
	return slices.ContainsFunc(q.RetryLimits, func(queue retryQueue) bool { return queue.hasDelay(delay) })
}

// hasDelay reports whether the queue's TTL matches a delay. It tolerates 10 %, since a measured delay is inexact.
func (q retryQueue) hasDelay(delay time.Duration) bool { return (delay - q.Delay).Abs() <= delay/10 }
