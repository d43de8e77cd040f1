//go:build all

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
