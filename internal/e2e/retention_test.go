//go:build all

package e2e

import (
	"slices"
	"testing"
)

// runWithRetention performs a run whose inbox retains a message for keep after it was due. It
// republishes 30 % of the messages, delayed by after from their confirm.
func runWithRetention(t *testing.T, s shared, policy, keep, after string, want int, load ...string) run {
	t.Helper()
	skipSlot(t) // they wait for replays
	args := short(slices.Concat([]string{"--set", "retry.max_age=500ms", "--set", "topology.parking_retention=500ms",
		"--set", "inbox.retention.policy=" + policy, "--set", "inbox.retention.keep=" + keep, "--set", "inbox.retention.every=250ms",
		"--set", "inbox.retention.replay_horizon=400ms", "--set", "publish.replay.share=0.3", "--set", "publish.replay.after=" + after}, load)...)
	return runProfile(t, call{args: args, env: s.env()}, want)
}

func TestRetention_absorbsReplayWithinHorizon(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for _, policy := range []string{"delete", "partitions"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			r := runWithRetention(t, s, policy, "15s", "300ms", 0, "-r", "10", "-z", "20s", "--set", "retry.max_age=6s") // a busy machine may take seconds for a message
			r.noErrors(t)
			m, f := r.Messages, r.Inbox.Retention
			// Three in ten of 201 are 60; 5 standard deviations are 32.
			if m.Republished < 28 || m.Republished > 92 || m.DuplicateDeliveries != m.Republished || m.Applied != m.Offered {
				t.Errorf("%+v, want each replay absorbed", m)
			}
			if f == nil || f.Policy != policy || f.Purges == 0 || f.Claims == 0 || f.Claims > m.Offered || f.Failed != 0 || f.LongestSeconds > f.BusySeconds {
				t.Errorf("retention %+v of %d messages", f, m.Offered)
			}
			s.checkCleanedUp(t, r.Run.ID)
		})
	}
}

// The purge lags by its interval, plus the partition width if any. A replay 15 s after the confirm
// comes later than that, even if a purge takes seconds.
func TestRetention_replayAfterPurgeDuplicatesEffects(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for _, policy := range []string{"delete", "partitions"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			r := runWithRetention(t, s, policy, "2200ms", "15s", 4)
			m := r.Messages
			// On a busy machine, the original or its replay may exceed retry.max_age, which leaves a single effect.
			expiredCopies := m.ParkedByReason["age-exhausted"] - m.Expired
			if m.Republished < 20 || m.DuplicateEffects != m.Republished-expiredCopies || m.DuplicateDeliveries != 0 || m.Lost+m.MissingEffects != 0 {
				t.Errorf("%+v, want each replay applied again", m)
			}
			r.finding(t, "duplicate-effects")
			r.finding(t, "forgotten")
			s.discard(t, r.Run.ID)
		})
	}
}
