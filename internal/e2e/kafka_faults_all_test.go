//go:build all

package e2e

import "testing"

func TestKafka_killDrillUsesStaticMembers(t *testing.T) {
	t.Parallel()
	r := drillOnKafka(t, "crash-after-commit", "faults.0.times=3", "faults.0.for=2s", "thresholds=[faults.0.evidence.rounds>=3, messages.duplicate_deliveries>=3]")
	r.checkNoLoss(t)
	r.finding(t, "static-members")
}

func TestKafka_closeConnectionsRemovesMembers(t *testing.T) {
	t.Parallel()
	r := drillOnKafka(t, "reorder-none", "faults.0.times=1", "faults.0.for=1s", "thresholds=[signals.reconnects>=1]")
	r.checkNoLoss(t)
	r.finding(t, "members-removed")
}

// An early ack must be committed before the work ends. A periodic commit would come too late, and
// the drill would lose nothing.
func TestKafka_earlyAckLosesMessages(t *testing.T) {
	t.Parallel()
	r := drillOnKafka(t, "ack-before-commit", "load.rate=40", "workers.concurrency=1", "faults.0.times=2", "faults.0.for=2s", "thresholds=[]")
	if rounds := r.evidence(t, "workers.kill", "rounds"); rounds == 0 || float64(r.Messages.Lost) < rounds {
		t.Errorf("%v kills lost %d messages, want at least one each", rounds, r.Messages.Lost)
	}
}
