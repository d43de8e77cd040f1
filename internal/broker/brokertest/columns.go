package brokertest

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/broker/topology"
)

// column is one broker in the support matrix, the table of cases and brokers in testdata/table.md.
type column struct {
	broker      string
	strategy    string            // default retry strategy; "" is topology.TTLTiers
	unsupported map[string]string // reason, by case name
}

// columns lists every broker that has a driver.
var columns = []column{
	{broker: "RabbitMQ"},
	{broker: "JetStream", unsupported: map[string]string{
		"Unacked counts held messages": "the driver does not count them",
	}},
	{broker: "JetStream, default settings", unsupported: map[string]string{
		"Unacked counts held messages": "the driver does not count them",
		"a 1 MiB body round-trips":     "max_payload is 1 MiB, headers included",
	}},
	{broker: "Kafka", unsupported: map[string]string{
		"messages are returned while the work queue is unbound":   "producers write directly to the topic",
		"a full queue nacks new messages and keeps old ones":      "a topic is unbounded or drops its oldest messages",
		"messages beyond one consumer's prefetch go to another":   "a partition has one consumer at a time",
		"requeued messages are delayed and do not block new ones": "the broker cannot delay messages",
		"Unacked counts held messages":                            "the driver does not count them",
	}},
	{broker: "Kafka, share group", strategy: topology.Requeue, unsupported: map[string]string{
		"Read finds messages in a retry tier":                                        noDelay,
		"messages are returned while the work queue is unbound":                      "producers write directly to the topic",
		"a full queue nacks new messages and keeps old ones":                         "a topic is unbounded or drops its oldest messages",
		"a copy in a retry tier returns after its delay":                             noDelay,
		"1,000 simultaneous copies are each delivered once":                          noDelay,
		"messages in a retry tier do not block new ones":                             noDelay,
		"requeued messages are delayed and do not block new ones":                    noDelay,
		"an order's versions are delivered serially and in order, including retries": "several consumers share each partition",
		"Unacked counts held messages":                                               "the driver does not count them",
	}},
	{broker: "Amazon SQS", unsupported: map[string]string{
		"Read finds messages in a retry tier":                   "delayed messages can be counted but not read",
		"messages are returned while the work queue is unbound": "producers write directly to the queue",
		"a 1 MiB body round-trips":                              "the message limit is 1 MiB, headers included",
		"a full queue nacks new messages and keeps old ones":    "queues are unbounded",
		"Unacked counts held messages":                          "the driver does not count them",
		"a wrong password is refused and not echoed":            "ElasticMQ, the test server, accepts any credentials",
		"confirmed and delayed messages survive a kill":         "ElasticMQ keeps its queues in memory",
		"Stuck counts messages that cannot be parked":           "the parking queue cannot reject messages",
	}},
}

// noDelay is why a share group cannot delay retries.
const noDelay = "a share group delivers every record immediately"

func columnOf(t testing.TB, broker string) column {
	t.Helper()
	i := slices.IndexFunc(columns, func(c column) bool { return c.broker == broker })
	if i < 0 {
		t.Fatalf("%s has no column in columns.go", broker)
	}
	return columns[i]
}

// captureFailures runs a test and returns its failure messages, or "" if it passes.
func captureFailures(t testing.TB, test func(testing.TB)) string {
	recorder := &failureRecorder{TB: t}
	done := make(chan struct{})
	go func() { // Fatal ends this goroutine only
		defer close(done)
		test(recorder)
	}()
	<-done
	recorder.mu.Lock()
	defer recorder.mu.Unlock()
	return strings.Join(recorder.failures, "; ")
}

// failureRecorder is a testing.TB that records failures instead of failing the test.
type failureRecorder struct {
	testing.TB
	mu       sync.Mutex // guards failures
	failures []string
}

// Error records a failure.
func (f *failureRecorder) Error(args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failures = append(f.failures, fmt.Sprint(args...))
}

// Errorf records a failure.
func (f *failureRecorder) Errorf(format string, args ...any) { f.Error(fmt.Sprintf(format, args...)) }

// Fatal records a failure and ends the goroutine.
func (f *failureRecorder) Fatal(args ...any) {
	f.Error(args...)
	runtime.Goexit()
}

// Fatalf records a failure and ends the goroutine.
func (f *failureRecorder) Fatalf(format string, args ...any) { f.Fatal(fmt.Sprintf(format, args...)) }
