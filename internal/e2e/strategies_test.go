//go:build all

package e2e

import "testing"

// atMostOnce selects lossy dead-lettering, which loses nothing without a fault.
const atMostOnce = "topology.dead_letter_strategy=at-most-once"

// runWithRetries is a short run in which one attempt in five fails.
func runWithRetries(t *testing.T, s shared, sets ...string) run {
	t.Helper()
	defaults := []string{"workers.fail.transient=0.2", "topology.delivery_limit=-1"}
	return runProfile(t, s.call(short(set(append(defaults, sets...)...)...)...), 0)
}

// TestRetryStrategies checks that the account is the same however messages return: as a copy
// through a queue, or requeued by the broker, which then counts the attempts instead of the
// message.
//
// RabbitMQ 4.3 counts a nacked message as acquired but not as failed, so its delivery limit never
// applies to nacks. Workers therefore reject where the count matters.
func TestRetryStrategies(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for name, row := range map[string]struct {
		sets   []string
		copied bool // or returned
		nacked bool // or rejected
		parked bool
	}{
		// An early ack loses nothing either, as long as nobody is killed: see
		// TestWorkerProcesses_earlyAckLosesMessagesOnKill.
		"four shards of each tier, acked by the broker": {sets: []string{"topology.shards=4", "workers.ack=auto"}, copied: true},
		"classic queues, acked on delivery":             {sets: []string{"topology.queue_type=classic", atMostOnce, "workers.ack=on-delivery"}, copied: true},
		"one queue for all delays, acked before the commit": {
			sets: []string{"topology.strategy=message-ttl", "workers.ack=before-commit", "inbox.strategy=transaction", "workers.concurrency=8"}, copied: true,
		},
		"delayed by the broker":         {sets: []string{"topology.strategy=delayed-retry"}},
		"nacked, delayed by the broker": {sets: []string{"topology.strategy=delayed-retry", "topology.return_by=nack"}, nacked: true},
		"nacked under a delivery limit": {sets: []string{"topology.strategy=requeue", "topology.return_by=nack", "topology.delivery_limit=1"}, nacked: true},
		"held by a sleeping handler":    {sets: []string{"topology.strategy=sleep"}},
		"a budget over all messages":    {sets: []string{"retry.tokens={ratio: 0.2, floor: 1}", "workers.fail.transient=0.5", "expect.parked=any"}, copied: true, parked: true},
		"at once, for three attempts":   {sets: []string{"topology.strategy=requeue", "retry.attempts=3", "workers.fail.transient=0.5", "expect.parked=any"}, parked: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runWithRetries(t, s, row.sets...)
			m := r.Messages
			if m.Lost+m.DuplicateEffects+m.MissingEffects != 0 || m.Applied+m.Parked != m.Offered || (m.Parked > 0) != row.parked {
				t.Errorf("account %+v", m)
			}
			if m.RetriesScheduled < 10 || m.Delivered < m.Offered+m.RetriesScheduled || (m.Redelivered >= m.RetriesScheduled) == row.copied {
				t.Errorf("%d retries, %d deliveries, %d of them of messages that the broker had given out before", m.RetriesScheduled, m.Delivered, m.Redelivered)
			}
			if failed := m.ByDeliveryCount["0"] == m.Offered; !row.copied && (failed == row.nacked || m.ByAcquiredCount["1"] < 10 || m.ByAcquiredCount["0"] != m.Offered) {
				t.Errorf("deliveries by delivery count %v, by acquired count %v", m.ByDeliveryCount, m.ByAcquiredCount)
			}
			s.checkCleanedUp(t, r.Run.ID)
		})
	}
}

// Half of the messages wait in the broker's delayed retry, where they cannot be read, and some
// effects are intent rows that the relay has not reached.
func TestDrain_timeoutLeavesQueuedAndPending(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, call{args: short("--set", "topology.strategy=delayed-retry", "--set", "topology.tiers=["+endless+"]", "--set", "workers.fail.transient=0.5",
		"--set", "drain.timeout=3s", "--set", "expect.queued=any", "--set", "effect={kind: http, via: intent}", "--set", "effect.service={time: 1500ms}"), env: s.env()}, 0)
	m, service := r.Messages, r.Effect.Service
	if m.Lost+m.NotAudited != 0 || m.QueuedAtEnd == 0 || m.Applied+m.QueuedAtEnd != m.Offered {
		t.Errorf("account %+v, want all applied or queued", m)
	}
	if service.Missing != 0 || service.Pending == 0 || service.Effects+service.Pending < m.Applied {
		t.Errorf("%d applied; the service: %+v, want every effect there or pending", m.Applied, service)
	}
	r.finding(t, "not-drained")
	r.finding(t, "held-by-broker")
}

// TestRetry_viaExchangeLeaksToSubscriber shows the fan-out leak in numbers.
func TestRetry_viaExchangeLeaksToSubscriber(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for via, leaks := range map[string]bool{"queue": false, "exchange": true} {
		t.Run(via, func(t *testing.T) {
			t.Parallel()
			r := runWithRetries(t, s, "topology.subscriber=true", "topology.return_via="+via)
			m, b := r.Messages, r.Subscriber
			leaked := int64(0)
			if leaks {
				leaked = m.RetriesScheduled
			}
			if m.RetriesScheduled < 10 || b == nil || b.Retries != leaked || b.Deliveries != m.Offered+leaked {
				t.Errorf("%d offered and %d retries of the inventory: the other service got %+v", m.Offered, m.RetriesScheduled, b)
			}
		})
	}
}

// This topology is refused unless the profile expects the loss. The broker treats a message that
// goes from queue to tier to queue without a rejection as a dead-letter cycle, and drops it.
func TestDeliveryLimit_intoRetryTierLosesMessages(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	cycle := []string{"topology.delivery_limit_to=retry", "topology.delivery_limit=2", atMostOnce, "workers.fail={dies: 0.2}"}
	m := runWithRetries(t, s, append(cycle, "expect.lost=1000")...).Messages
	if m.Lost < 10 || m.Applied+m.Lost != m.Offered { // about a fifth of 150
		t.Errorf("%d lost and %d applied of %d; want every message whose handler dies to be lost", m.Lost, m.Applied, m.Offered)
	}
}

// Handlers die on every delivery of one message in ten, until the broker silently dead-letters it
// to the parking lot, where it expires during the run.
func TestDeliveryLimit_parkedMessagesAreCounted(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runWithRetries(t, s, "topology.delivery_limit=1", "topology.parking_retention=100ms", "workers.fail={dies: 0.1}", "inbox.strategy=transaction", "expect.parked=any")
	m := r.Messages
	if gone := m.ParkedByReason["delivery-limit"]; gone == 0 || m.Lost != 0 || m.Expired == 0 || m.Parked+m.Expired != gone || m.Applied+gone != m.Offered {
		t.Errorf("account %+v", m)
	}
}
