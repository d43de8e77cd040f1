package e2e

import (
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"spillway/internal/broker/brokertest"
)

// drillOnKafka runs a built-in drill's profile at a lower rate. The load continues until the fault
// is healed and has had time to show its effect.
func drillOnKafka(t *testing.T, name string, sets ...string) run {
	t.Helper()
	env := append(sharedServers(t).env(), "SPILLWAY_KAFKA="+brokertest.SharedServerURI(t, "SPILLWAY_TEST_KAFKA"))
	file := filepath.Join(suite.repository, "profiles", "drills", name+".yaml")
	args := slices.Concat([]string{"run", file, "--broker", "kafka"}, fewQueues, set("load.rate=100", "load.warmup=0s"), set(sets...))
	return runUntil(t, call{args: args, env: env}, func(p *process) {
		p.awaitValidSample()
		p.await(regexp.MustCompile(`(?s)fault: \S+ healed(.*\ds load ){3}`))
	})
}

func TestKafka_offsetRewindIsAbsorbed(t *testing.T) {
	t.Parallel()
	r := drillOnKafka(t, "offset-rewind", "faults.0.from=1s", "faults.0.for=1s", "thresholds=[]")
	r.checkNoLoss(t)
	if rewound := r.evidence(t, "broker.offset-rewind", "records_rewound"); rewound == 0 || float64(r.Messages.DuplicateDeliveries) < rewound {
		t.Errorf("%v records were rewound, and %d duplicates absorbed", rewound, r.Messages.DuplicateDeliveries)
	}
}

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
