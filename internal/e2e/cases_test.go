//go:build servers

package e2e

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/profiles"
)

// fieldCase is a kind of failure that users of a similar tool or library reported in public, and
// what guards against it here.
type fieldCase struct {
	failure string
	seenIn  string // issues of the other project, or our own runs
	tests   []string
	drill   string // "" for none
}

var fieldCases = []fieldCase{
	{
		failure: "the broker dies while confirms are pending, and the producer waits for ever",
		seenIn:  "rabbitmq-perf-test#53",
		tests: []string{
			"TestPublisher_lostConnectionSettlesUnknown", "TestConnectionsCutUnderLoadLoseNothing", "TestFaults_killedBrokerKeepsConfirmedMessages",
		},
		drill: "broker-kill",
	},
	{
		failure: "after a reconnect, old slots or tags are matched to new ones",
		seenIn:  "rabbitmq-perf-test#236",
		tests: []string{
			"TestProducer_epochSettlesPublish", "TestProducer_skipsEndedEpoch", "TestConsumer_unknownTagEndsEpoch",
		},
	},
	{
		failure: "the last, incomplete batch of acks is never sent",
		seenIn:  "rabbitmq-perf-test#291",
		tests:   []string{"TestThePartialAckBatchIsFlushedByTheTimer", "TestFullBatchesAreAckedAtOnceAndTheRestAtTheStop"},
	},
	{
		failure: "a batch of acks that is larger than the prefetch waits for ever; here such a profile is refused, with both values",
		seenIn:  "rabbitmq-perf-test#614",
		tests:   []string{"TestAllProblemsAreReportedAtOnceInOrder"},
	},
	{
		failure: "under an alarm, publish and close block for ever",
		seenIn:  "amqp091-go#111, #178, #329",
		tests: []string{
			"TestAHardStopIsBoundedWhileTheSocketIsBlocked", "TestFastConn_closeTimesOutOnFullSocket", "TestFaults_alarmBlocksAndLosesNothing",
		},
		drill: "memory-alarm",
	},
	{
		failure: "the return comes after the confirm",
		seenIn:  "amqp091-go#45",
		tests:   []string{"TestPublisher_returnOverridesConfirm"},
	},
	{
		failure: "an ack of several deliveries, out of order, closes the channel",
		seenIn:  "amqp091-go#296",
		tests:   []string{"TestOnlyContiguousFinishedTagsAreAckedTogether"},
	},
	{
		failure: "a delivery limit or an expiry sends messages in a circle without a rejection, and the broker drops them",
		seenIn:  "celery#9867",
		tests: []string{
			"TestBuild_rejectsDeliveryLimitToRetry", "TestAllProblemsAreReportedAtOnceInOrder",
			"TestDeliveryLimit_intoRetryTierLosesMessages", // made on purpose, the account shows the loss
		},
	},
	{
		failure: "from RabbitMQ 4.3 on, a nack never counts towards the delivery limit; workers reject unless topology.return_by says otherwise",
		seenIn:  "our own runs",
		tests:   []string{"TestRetryStrategies"},
	},
	{
		failure: "the consumer timeout cancels the consumer; after a late ack the broker delivers to it again, and nobody reads",
		seenIn:  "our own runs",
		tests:   []string{"TestACancelByTheBrokerIsNoticedCountedAndMended", "TestConsumer_brokerCancelStopsAcks"},
		drill:   "consumer-timeout",
	},
	{
		failure: "a prefetch of 0 means 2,000 on a quorum queue",
		seenIn:  "rabbitmq-server#14485",
		tests:   []string{"TestDriver_rejectsInvalidWindowAndPrefetch", "TestEveryKindOfMistakeIsNamed"},
	},
	{
		failure: "notifications are dropped when nobody takes them for 5 s",
		seenIn:  "amqp091-go#349",
		tests:   []string{"TestPublisher_slowCallbackLosesNoReturn"},
	},
}

func TestFieldCases_nameExistingTests(t *testing.T) {
	t.Parallel()
	exists := testsOf(t, suite.repository)
	for _, c := range fieldCases {
		if len(c.tests) == 0 {
			t.Errorf("no test guards against: %s (%s)", c.failure, c.seenIn)
		}
		for _, name := range c.tests {
			if !exists[name] {
				t.Errorf("%s is no test; it should guard against: %s (%s)", name, c.failure, c.seenIn)
			}
		}
		if c.drill != "" && !slices.Contains(profiles.Drills(), c.drill) {
			t.Errorf("%s is no drill; it should guard against: %s (%s)", c.drill, c.failure, c.seenIn)
		}
	}
}

// testFunc starts with a literal, which is searched much faster than the start of a line.
var testFunc = regexp.MustCompile(`\nfunc (Test[A-Za-z0-9_]+)\(`)

func testsOf(t *testing.T, root string) map[string]bool {
	t.Helper()
	exists := map[string]bool{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // removed concurrently
			return nil
		case err != nil:
			return err
		case d.IsDir() && path != root && (d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return filepath.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, "_test.go"):
			return nil
		}
		data, err := os.ReadFile(path)
		for _, name := range testFunc.FindAllStringSubmatch(string(data), -1) {
			exists[name[1]] = true
		}
		return err
	})
	must.Do(t, err)
	return exists
}
