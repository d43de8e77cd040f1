//go:build linux && all

package e2e

import (
	"slices"
	"testing"

	"spillway/internal/result"
)

func TestSizing_onTheOtherBrokers(t *testing.T) {
	t.Parallel()
	for _, broker := range []string{"jetstream", "kafka", "sqs"} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			env, source := withoutStack(t) // shared servers have no known usage
			args := slices.Concat([]string{"run", "steady", "--broker", broker, "-r", "100", "-z", "3s"}, source,
				set("thresholds=[]", "load.size=12", "load.confirm_window=32768"))

			compact := runProfile(t, call{args: args, env: env}, 0)
			checkBrokerUsage(t, compact.Utilization)
			if compact.Messages.Applied != 300 || result.OrZero(compact.Publish.HeaderBytes) < 200 {
				t.Errorf("%s", compact.stdout)
			}

			checkPublishOnly(t, runProfile(t, call{args: append(args, set("workers.count=0", "inbox.strategy=none")...), env: env, brief: true}, 0))
		})
	}
}
