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

// column is a broker in the table.
type column struct {
	broker   string
	strategy string            // by which a message comes back where the promise asks for no other; "" is topology.TTLTiers
	cannot   map[string]string // why it does not keep a promise, by the promise's text
}

// columns has every broker that there is a driver for.
var columns = []column{
	{broker: "RabbitMQ"},
	{broker: "JetStream", cannot: map[string]string{
		"the broker tells what went through a queue": "a server counts no traffic",
	}},
	{broker: "JetStream, default settings", cannot: map[string]string{
		"the broker tells what went through a queue": "a server counts no traffic",
		"a body may have 1 MiB":                      "max_payload is 1 MiB, headers included",
	}},
	{broker: "Kafka", cannot: map[string]string{
		"while the work queue is cut off, messages are returned":                             "a publisher names the topic itself, and nothing is in between",
		"a full queue refuses what is new, and keeps what is old":                            "a topic has no limit, or removes its oldest messages",
		"what one consumer has no room for goes to another":                                  "a partition has one consumer at a time",
		"what the broker is to hold back comes after its delay, and holds up no new message": "a broker holds nothing back",
		"the broker tells what went through a queue":                                         "a server counts no traffic of topics",
	}},
	{broker: "Kafka, share group", strategy: topology.Requeue, cannot: map[string]string{
		"what waits in a retry tier is found there, too":                                     atOnce,
		"while the work queue is cut off, messages are returned":                             "a publisher names the topic itself, and nothing is in between",
		"a full queue refuses what is new, and keeps what is old":                            "a topic has no limit, or removes its oldest messages",
		"a copy in a retry tier comes back after its delay":                                  atOnce,
		"a thousand copies at one instant are a thousand messages":                           atOnce,
		"messages that wait in a retry tier hold up no new one":                              atOnce,
		"what the broker is to hold back comes after its delay, and holds up no new message": atOnce,
		"the versions of an order come one at a time and in order, retries too":              "several consumers at a time have each partition",
		"the broker tells what went through a queue":                                         "a server counts no traffic of topics",
	}},
	{broker: "Amazon SQS", cannot: map[string]string{
		"what waits in a retry tier is found there, too":                          "nobody can read a message before its delay is over, only count it",
		"while the work queue is cut off, messages are returned":                  "nothing comes between a message and its queue",
		"a body may have 1 MiB":                                                   "a message has 1 MiB at most, headers included",
		"a full queue refuses what is new, and keeps what is old":                 "a queue has no limit",
		"the broker tells what went through a queue":                              "it tells only Amazon's CloudWatch",
		"a wrong password is refused, and not repeated":                           "ElasticMQ, on which this is tested, lets everybody in",
		"a kill loses nothing that was confirmed, nor what waits in a retry tier": "ElasticMQ keeps its queues in memory",
		"what cannot be parked is counted until it is":                            "nothing keeps a message from the parking queue",
	}},
}

// atOnce is why no retry waits in a share group.
const atOnce = "the group gives out at once whatever there is"

func columnOf(t testing.TB, broker string) column {
	t.Helper()
	i := slices.IndexFunc(columns, func(c column) bool { return c.broker == broker })
	if i < 0 {
		t.Fatalf("%s has no column in columns.go", broker)
	}
	return columns[i]
}

// complaint returns what a test says when it fails; "" when it passes.
func complaint(t testing.TB, test func(testing.TB)) string {
	e := &excused{TB: t}
	over := make(chan struct{})
	go func() { // which the first fatal word ends
		defer close(over)
		test(e)
	}()
	<-over
	e.mu.Lock()
	defer e.mu.Unlock()
	return strings.Join(e.said, "; ")
}

// excused is a test whose failures are kept, and count for nothing.
type excused struct {
	testing.TB
	mu   sync.Mutex // guards said
	said []string
}

// Error implements testing.TB, as the others do.
func (e *excused) Error(args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.said = append(e.said, fmt.Sprint(args...))
}

// Errorf keeps one failure.
func (e *excused) Errorf(format string, args ...any) { e.Error(fmt.Sprintf(format, args...)) }

// Fatal keeps one failure and ends the test.
func (e *excused) Fatal(args ...any) {
	e.Error(args...)
	runtime.Goexit()
}

// Fatalf does the same.
func (e *excused) Fatalf(format string, args ...any) { e.Fatal(fmt.Sprintf(format, args...)) }
