package userservice

import (
	"context"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/queues"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// messagePath returns what a plan needs to know of the load's messages, or nil if the service publishes them.
func (u *System) messagePath() *result.MessagePath {
	if u.producer != nil {
		return nil
	}
	path := &result.MessagePath{BodyBytes: u.Files.BodyBytes(u.Profile), Retry: []string{}, Parking: u.Plan.Parking}
	for _, q := range u.Plan.TierQueues() {
		path.Retry = append(path.Retry, q.Queue)
	}
	if q := u.vhost.WorkQueue(); q != nil {
		path.Limits = limitsOf(q)
	}
	var shortened []result.ShortenedQueue
	if u.delays != nil {
		shortened = u.delays.Summary().Queues
	}
	addQueuesOnPath(path, u.vhost.QueuesOnPath(), shortened)
	return path
}

// maxQueued implements sut.Consumers.MaxQueued.
func (u *System) maxQueued(ctx context.Context) int64 {
	if u.vhost != nil {
		_, _ = u.vhost.Poll(ctx, 0) // the audit reports an unresponsive broker
	}
	if q := u.vhost.WorkQueue(); q != nil {
		return int64(limitsOf(q).MaxMessages(u.Files.BodyBytes(u.Profile)))
	}
	return 0
}

// addQueuesOnPath adds the limits of the retry queues and of the parking queue.
func addQueuesOnPath(path *result.MessagePath, onPath []queues.Queue, shortened []result.ShortenedQueue) {
	productionTTLs := map[string]float64{}
	for _, q := range shortened {
		productionTTLs[q.Name] = q.ProductionTTLSeconds
	}
	for _, q := range onPath {
		limits := limitsOf(&q.Queue)
		if ttl, isShortened := productionTTLs[q.Name]; isShortened {
			limits.TTLSeconds = ttl
		}
		switch {
		case q.Role == account.InTier:
			path.RetryQueues = append(path.RetryQueues, result.RetryQueue{Name: q.Name, Limits: *limits, DeclaredTTLSeconds: q.DeclaredTTL.Seconds()})
		case q.Name == path.Parking:
			path.ParkingLimits = limits
		}
	}
}

func limitsOf(q *admin.Queue) *result.QueueLimits {
	return &result.QueueLimits{
		TTLSeconds:             q.TTL.Seconds(),
		ConsumerTimeoutSeconds: q.ConsumerTimeout.Seconds(),
		NoConsumerTimeout:      q.NoConsumerTimeout,
		MaxLength:              q.MaxLength,
		MaxLengthBytes:         q.MaxLengthBytes,
		DeliveryLimit:          q.DeliveryLimit,
	}
}
