//go:build all

package e2e

import "testing"

func TestAudit_detectsBrokenGuarantees(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]brokenGuarantee{
		// TestInbox_absorbsRedeliveries
		"the claim removed from the inbox": {"no-claim", runWithRedeliveries, "duplicate-effects", "duplicate effects"},
		// TestRetry_appliesAfterTransientFailures
		"an ack before the retry is published, and the worker killed": {"ack-before-retry", runWithFailures, "lost", "lost"},
		// TestSteady_accountsForEveryMessage
		"effects that the audit did not read": {"effects-not-read", runSteady, "missing-effects", "missing effects"},
		// TestRun_countsUnroutableAsReturned
		"a returned publish counted as confirmed": {"returned-is-confirmed", runUnroutable, "lost", "lost"},
		// TestPoison_parksOnFirstAttempt
		"a parking lot that the audit did not read": {"parking-not-read", runPoison, "lost", "lost"},
		// TestOrderPolicies
		"an overtaken event that is applied": {"overtaken-applied", outOfOrder("ignore-stale"), "order-violations", "went back"},
		"an early event that does not wait":  {"early-applied", outOfOrder("wait-for-gap"), "order-violations", "skipped versions"},
		"a retry that leaves its shard":      {"shard-left", outOfOrder("sharded"), "order-violations", "overtaken in their shard"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row.check(t)
		})
	}
}
