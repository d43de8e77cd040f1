//go:build all

package e2e

import (
	"testing"

	"spillway/internal/sys/defect"
)

func TestAudit_detectsBrokenGuarantees(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]brokenGuarantee{
		// TestInbox_absorbsRedeliveries
		"the claim removed from the inbox": {defect.NoClaim, runWithRedeliveries, "duplicate-effects", "duplicate effects"},
		// TestRetry_appliesAfterTransientFailures
		"an ack before the retry is published, and the worker killed": {defect.AckBeforeRetry, runWithFailures, "lost", "lost"},
		// TestSteady_accountsForEveryMessage
		"effects that the audit did not read": {defect.EffectsNotRead, runSteady, "missing-effects", "missing effects"},
		// TestRun_countsUnroutableAsReturned
		"a returned publish counted as confirmed": {defect.ReturnedIsConfirmed, runUnroutable, "lost", "lost"},
		// TestPoison_parksOnFirstAttempt
		"a parking lot that the audit did not read": {defect.ParkingNotRead, runPoison, "lost", "lost"},
		// TestOrderPolicies
		"an overtaken event that is applied": {defect.OvertakenApplied, outOfOrder("ignore-stale"), "order-violations", "went back"},
		"an early event that does not wait":  {defect.EarlyApplied, outOfOrder("wait-for-gap"), "order-violations", "skipped versions"},
		"a retry that leaves its shard":      {defect.ShardLeft, outOfOrder("sharded"), "order-violations", "overtaken in their shard"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row.check(t)
		})
	}
}
