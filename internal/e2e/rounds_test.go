//go:build all

package e2e

import (
	"slices"
	"testing"

	"spillway/internal/broker/brokertest"
	"spillway/internal/result"
)

func TestRounds_accountForEveryMessage(t *testing.T) {
	t.Parallel()
	rounds := set("workers.poll.size=10", "topology.tiers=[1s, 2s]")
	for name, variable := range map[string]string{"kafka": "KAFKA", "jetstream": "JETSTREAM", "sqs": "SQS"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runOn(t, name, "SPILLWAY_"+variable, brokertest.SharedServerURI(t, "SPILLWAY_TEST_"+variable), rounds...)
		})
	}

	t.Run("rabbitmq", func(t *testing.T) {
		t.Parallel()
		r := runProfile(t, sharedServers(t).call(short(set("workers.poll.size=10", "workers.fail.transient=0.1")...)...), 0)
		if m := r.Messages; m.Applied != shortOffers || m.RetriesScheduled == 0 {
			t.Errorf("got %+v", m)
		}
	})
}

// A slow machine finishes even fewer messages of the round, so the outcome is the same.
func TestRounds_thatOutlastTheIntervalNeverCommit(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	args := append([]string{"run", "poll-rounds", "--broker", "kafka"}, set(
		"load={backlog: 120, duration: 6s, rate: 0, classes: []}", "workers.concurrency=1", "workers.service.mean=200ms",
		"workers.poll={size: 100, max_interval: 2s}", "drain.timeout=2s", "thresholds=[]", "expect.busy_machine=true",
	)...)
	env := append(s.env(), "SPILLWAY_KAFKA="+brokertest.SharedServerURI(t, "SPILLWAY_TEST_KAFKA"))

	r := runProfile(t, call{args: args, env: env}, result.ExitMissed)

	isCause := func(f result.Finding) bool { return f.Code == result.CodeConsumerTimeout && f.Severity == result.Error }
	if m := r.Messages; !slices.ContainsFunc(r.Findings, isCause) || m.QueuedAtEnd < 100 || m.Applied+m.QueuedAtEnd != 120 {
		t.Errorf("got %+v:\n%s", m, r.stdout)
	}
}
