//go:build servers

package e2e

import (
	"slices"
	"testing"
)

// Each scenario runs against the shared servers, with the caller's defect if any (see
// shared.withDefect), and checks that the run exits with the wanted code.

// shortDrain keeps a run that is expected to lose messages from waiting a minute for them. A
// passing run may need that minute on a busy machine.
func shortDrain(want int) []string {
	if want == 0 {
		return nil
	}
	return set("drain.timeout=8s")
}

// transactionInbox selects one transaction per message, which is the strategy that the inbox
// defects patch. The profile's default is batches.
var transactionInbox = []string{"--set", "inbox.strategy=transaction"}

// runSteady performs a run without faults.
func runSteady(t *testing.T, s shared, want int) run {
	t.Helper()
	return runProfile(t, s.call(short(append(shortDrain(want), transactionInbox...)...)...), want)
}

// runWithFailures fails one attempt in five, so that messages pass through the retry tiers, with
// the default three queues each. It uses the single-statement inbox; the other scenarios use the
// transaction inbox.
func runWithFailures(t *testing.T, s shared, want int) run {
	t.Helper()
	args := short(append(shortDrain(want), set("topology.jitter=true", "workers.fail.transient=0.2", "inbox.strategy=statement")...)...)
	// A server that stalls must add no retry and no redelivery to those that the test counts.
	args = append(args, set("workers.handler_timeout="+endless, "workers.retry_publish_timeout="+endless, "workers.heartbeat="+endless)...)
	return runProfile(t, s.call(args...), want)
}

// runPoison performs a run with a fixed set of invalid messages.
func runPoison(t *testing.T, s shared, want int) run {
	t.Helper()
	args := []string{"run", "poison", "-r", "400", "-z", "1500ms", "--set", "seed=7", "--set", "load.warmup=250ms"}
	return runProfile(t, s.call(slices.Concat(args, fewQueues, shortDrain(want))...), want)
}

// poisonOffers is the number of messages in runPoison.
const poisonOffers = 700

func TestRetry_appliesAfterTransientFailures(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runWithFailures(t, s, 0)
	r.noErrors(t)
	m := r.Messages
	if m.Applied != m.Offered || m.Parked+m.Lost+m.DuplicateEffects+m.QueuedAtEnd != 0 {
		t.Errorf("account %+v, want all applied", m)
	}
	var messages, retries int64
	for text, n := range m.RetriesPerMessage {
		messages += n
		retries += n * int64(atoi(t, text))
	}
	// One in five fails, so 150 messages need about 37 retries; 5 standard deviations are 34.
	if messages != m.Offered || retries != m.RetriesScheduled || retries < 3 || retries > 71 || m.Delivered != m.Offered+retries {
		t.Errorf("retries per message %v, scheduled %d, delivered %d of %d", m.RetriesPerMessage, m.RetriesScheduled, m.Delivered, m.Offered)
	}
	s.checkCleanedUp(t, r.Run.ID)
}
