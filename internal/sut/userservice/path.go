package userservice

import (
	"context"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/queues"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// messagePath returns what a plan needs to know of the load's messages, or nil if the service publishes them.
func (ev *evidence) messagePath() *result.MessagePath {
	if ev.service.producer != nil {
		return nil
	}
	path := &result.MessagePath{BodyBytes: ev.Files.BodyBytes(ev.Profile), Retry: []string{}, Parking: ev.Plan.Parking}
	path.DeadLetters = ev.vhost.DeadLettering()[ev.Plan.Work] || (ev.Profile.Broker == profile.BrokerSQS && ev.Profile.SQS.RedrivePolicy)
	for _, q := range ev.Plan.TierQueues() {
		path.Retry = append(path.Retry, q.Queue)
	}
	if q := ev.vhost.WorkQueue(); q != nil {
		path.Limits = limitsOf(q)
	}
	var shortened []result.ShortenedQueue
	if ev.service.proxies.delays != nil {
		shortened = ev.service.proxies.delays.Summary().Queues
	}
	addQueuesOnPath(path, ev.vhost.QueuesOnPath(), shortened)
	return path
}

// warnIgnoredSettings names the declared values that have no effect, in the queues that the load passes through.
func (ev *evidence) warnIgnoredSettings(f *validate.Findings) {
	for _, q := range ev.vhost.QueuesOnPath() {
		for _, ignored := range q.Ignored {
			f.Warn(result.CodeSettingIgnored, "queue %q: %s", q.Name, ignored)
		}
	}
}

// maxQueued implements sut.Consumers.MaxQueued.
func (ev *evidence) maxQueued(ctx context.Context) int64 {
	if ev.vhost != nil {
		_, _ = ev.vhost.Poll(ctx, 0) // the audit reports an unresponsive broker
	}
	if q := ev.vhost.WorkQueue(); q != nil {
		return int64(limitsOf(q).MaxMessages(ev.Files.BodyBytes(ev.Profile)))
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
