//go:build all

package e2e

import (
	"testing"

	"spillway/internal/testutil/programtest"
)

func TestFrameworkMatrix(t *testing.T) {
	programtest.Study(t, "frameworks")
	t.Parallel()
	frameworkMatrix(t, []framework{springBoot, celeryClassic, celeryQuorum, dramatiq, nestJS, watermill}, []frameworkScenario{
		{"calm", "", false}, {"outage", frameworkOutage, false}, {"kill", frameworkKill, false}, {"poison", "", true},
	})
}

// TestFrameworkDefects runs the defects of examples/README.md.
func TestFrameworkDefects(t *testing.T) {
	programtest.Study(t, "frameworks")
	t.Parallel()
	outage := frameworkScenario{fault: "{kind: network.reset, target: database, from: 1s, for: 4s}"} // longer than Spring waits for a connection
	lostAck, poison := frameworkScenario{fault: frameworkLostAck}, frameworkScenario{poison: true}
	for _, c := range []struct {
		framework
		defect   string
		scenario frameworkScenario
		want     string
	}{
		{springBoot, "swallow-errors", outage, "acked-without-effect"},
		{springBoot, "not-idempotent", lostAck, "not-idempotent"},
		{springBoot, "unroutable", poison, "retry-unroutable"},
		{springBoot, "requeue", poison, "requeue-loop"},
		{celeryClassic, "not-idempotent", lostAck, "not-idempotent"},
		{celeryClassic, "crash", poison, "requeue-loop"}, // only a child process ends, and the worker requeues its task
		{nestJS, "auto-ack", outage, "auto-ack"},
		{nestJS, "no-nack", outage, "prefetch-stalled"},
		{nestJS, "requeue", poison, "requeue-loop"},
		{watermill, "quorum-headers", lostAck, "requeue-loop"},
	} {
		t.Run(c.name+"/"+c.defect, func(t *testing.T) {
			t.Parallel()
			r := c.run(t, c.scenario, "service.env.DEFECT="+c.defect, "drain.timeout=10s")
			t.Logf("exit %d, %s: %s", r.code, c.want, r.finding(t, c.want))
			if c.name == nestJS.name && c.defect == "requeue" { // the largest storm of all
				t.Log(compareStorm(t, r, readServiceLog(t, r.dir)))
			}
		})
	}
}
