//go:build all

package main

import (
	"context"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// fourBrokers are three brokers of the study, and one that is emulated.
func fourBrokers() []brokerKind {
	return append(slices.Clone(studied[:3]), brokerKind{key: profile.BrokerSQS, name: "Pigeons", emulator: "PigeonMQ"})
}

// studyOf returns a study of all scenarios. It must be called in the repository's root directory.
func studyOf(t *testing.T, brokers []brokerKind) *study {
	t.Helper()
	s := &study{dir: "runs", brokers: brokers, rounds: comparisonRounds}
	must.Do(t, s.addCells(scenarios()))
	return s
}

// pretend gives each cell fake runs. They are identical apart from the changes for a scenario and
// broker.
func (s *study) pretend(n int, special func(r *result.Result, scenario, broker string, round int)) {
	for _, c := range s.cells {
		c.runs = nil
		for round := range n {
			if c.profile == nil {
				break
			}
			r := &result.Result{
				Run:         result.Run{Version: "1.2.3", Revision: "0123456789ab", StartedAt: time.Date(2026, 12, 24, 12, round, 0, 0, time.UTC)},
				Environment: result.Environment{Host: result.Host{CPUs: 2}, Broker: result.Broker{Version: "4.4"}, Postgres: result.Postgres{Version: "18.6"}},
				Messages:    result.Messages{Offered: 1000, Applied: 1000, Parked: 20, Redelivered: 80},
				Rates:       result.Rates{Confirmed: result.Number(10_000 + float64(round))},
				Latency:     result.Latencies{Sojourn: &result.Latency{P50: 0.01, P99: 0.02, Max: 1 + float64(round)/10}, DelayError: &result.Latency{P99: 0.004}},
				Order:       &result.Order{},
			}
			special(r, c.name, c.broker.name, round)
			c.runs = append(c.runs, r)
		}
	}
}

// usual are typical results of the brokers.
func usual(r *result.Result, scenario, broker string, round int) {
	again := int64(round)
	r.Environment.Broker.Synced = new(broker == "RabbitMQ")
	switch {
	case scenario == "killed-worker" && broker != "RabbitMQ":
		r.Latency.Sojourn.Max = 6 + float64(round)/10
	case scenario == "order" && broker != "Kafka":
		r.Order.WentBack = 80 + again
	case scenario == "order-retries":
		r.Order.WentBack = 60 + again
	case scenario == "automatic-acks" && broker != "Pigeons":
		r.Messages.Lost = 40 + again
	case scenario == "max-ack-pending":
		r.Latency.Sojourn.P50 = 1.5
	case scenario == "short-visibility":
		r.Messages.DuplicateDeliveries = 100
	case scenario == "own-ttl":
		r.Latency.DelayError.P99 = 2.5
	case scenario == "full-speed" && broker != "RabbitMQ":
		*r.Rates.Confirmed += 500 * float64(1+round)
	}
}

func (s *study) written(t *testing.T) string {
	t.Helper()
	return must.Get(s.page())(t)
}

func TestThePageOfBrokersTellsWhatWasProvedOnly(t *testing.T) {
	t.Chdir("../..")
	s := studyOf(t, fourBrokers())
	s.absent = []string{"Doves"}
	for name, row := range map[string]struct {
		runs        int
		special     func(r *result.Result, scenario, broker string, round int)
		has, hasNot []string
	}{
		"enough runs": {5, usual, []string{
			"RabbitMQ, NATS JetStream, Kafka and Pigeons ran the same load, workers, database and faults, alternating, with 5 runs each. No run of the table lost a message",
			"Measured on 2026-12-24 with 2 CPUs, RabbitMQ 4.4, NATS JetStream 4.4, Kafka 4.4, PigeonMQ, PostgreSQL 18.6 and spillway 1.2.3 (0123456789ab).",
			"parked after | 5 deliveries | 5 deliveries | 5 deliveries | 5 deliveries |\n",
			"[Worker killed](../../profiles/study-brokers/killed-worker.yaml): maximum latency | **1.20 s (1.00 s to 1.40 s)** | 6.20 s (6.00 s to 6.40 s) | 6.20 s",
			"out of order | 8.2 % (8.0 % to 8.4 %) | 8.2 % (8.0 % to 8.4 %) | **0.0 %** | 8.2 % (8.0 % to 8.4 %) |\n",
			"killed-broker.yaml): maximum latency | 1.20 s (1.00 s to 1.40 s) | 1.20 s (1.00 s to 1.40 s) | 1.20 s (1.00 s to 1.40 s) | - |\n",
			"confirmed msg/s | 10,002 (10,000 to 10,004) | **11,502 (10,500 to 12,504)** | **11,502 (10,500 to 12,504)** | - |\n",
			"\nNATS JetStream, Kafka and Pigeons detect a killed worker after three heartbeats",
			"\nNATS JetStream and Kafka confirmed messages before they were on disk",
			"\nspillway does not support the scenario \"Broker killed, restarted after 1 s\" on Pigeons.\n",
			"\nPigeonMQ emulates Pigeons; its speed and ordering differ from the service's, so speed is left out.\n",
			"**Automatic acks are safe.** Messages lost with one killed worker: RabbitMQ 42 (40 to 44), NATS JetStream 42 (40 to 44), Kafka 42 (40 to 44). " +
				"With an ack after the commit: 0.\n\n    spillway run profiles/study-brokers/killed-worker.yaml --broker kafka --set kafka.commit=plain --set workers.ack=auto --set expect.lost=500\n" +
				"    spillway run profiles/study-brokers/killed-worker.yaml --broker kafka --set kafka.commit=plain\n",
			"**Each message waits for its own TTL.** Retry delay error (p99): RabbitMQ 2.50 s. With a queue for each delay: 4.00 ms.\n",
			"Median latency with MaxAckPending 50: NATS JetStream 1.50 s. Without that limit: 10.0 ms.\n",
			"visibility timeout: Pigeons 100. With 30 s: 0.\n",
			"\nDoves had no server here.\n",
		}, nil},
		"one run too few": {4, usual, []string{"6.15 s (6.00 s to 6.30 s), 4 of 5 runs |"}, []string{"| **", "misconceptions"}},
		"one broker without a run": {5, func(r *result.Result, scenario, broker string, round int) {
			usual(r, scenario, broker, round)
			if scenario == "killed-worker" && broker == "Kafka" && round == 3 {
				r.Latency.Sojourn = nil
			}
		}, []string{"killed-worker.yaml): maximum latency | 1.20 s (1.00 s to 1.40 s) | 6.20 s"}, []string{"killed-worker.yaml): maximum latency | **"}},
		"runs that overlap": {5, func(r *result.Result, scenario, broker string, round int) {
			usual(r, scenario, broker, round)
			if scenario == "killed-worker" && broker == "RabbitMQ" && round == 3 {
				r.Latency.Sojourn.Max = 6
			}
		}, []string{"killed-worker.yaml): maximum latency | 1.20 s (1.00 s to 6.00 s) | 6.20 s"}, []string{"killed-worker.yaml): maximum latency | **"}},
		"a load that changes no order": {5, func(*result.Result, string, string, int) {}, nil, []string{"ten events per order", "keep the order", "heartbeats", "on disk"}},
		"a loss": {5, func(r *result.Result, scenario, broker string, round int) {
			if scenario == "killed-broker" && broker == "Kafka" && round == 4 {
				r.Messages.Lost, r.Messages.QueuedAtEnd = 3, 2
			}
			if scenario == "full-speed" {
				r.Messages.QueuedAtEnd = 9000 // expected in this scenario
			}
		}, []string{"with 5 runs each. In 40 runs, Kafka lost 3 messages, left 2 queued, and had 0 duplicate effects.\n"}, []string{"No run of the table"}},
		"a busy machine": {5, func(r *result.Result, scenario, broker string, _ int) {
			if scenario == "order" && broker == "Kafka" {
				r.Findings = []result.Finding{{Severity: result.Warning, Code: "stolen-cpu"}, {Severity: result.Warning, Code: "gc-pauses"}}
			}
		}, []string{"(0123456789ab). In 5 of 220 runs, the machine was too busy for exact times.\n"}, nil},
	} {
		s.pretend(row.runs, row.special)
		page := s.written(t)
		for _, want := range row.has {
			if !strings.Contains(page, want) {
				t.Errorf("%s: no %q in\n%s", name, want, page)
			}
		}
		for _, unwanted := range row.hasNot {
			if strings.Contains(page, unwanted) {
				t.Errorf("%s: %q in\n%s", name, unwanted, page)
			}
		}
	}
}

// TestEachBrokerHasItsPartInTheStudy lists every run that a broker may skip.
func TestEachBrokerHasItsPartInTheStudy(t *testing.T) {
	t.Chdir("../..")
	for _, c := range studyOf(t, studied).cells {
		lacks := c.measuresSpeed && c.broker.emulator != ""
		switch {
		case c.onlyBroker != "":
			lacks = c.broker.key != c.onlyBroker
		case c.scenario == &brokerKilled:
			lacks = c.broker.key == "sqs" // its server keeps queues in memory only
		}
		if (c.profile == nil) != lacks || (lacks && c.skipReason == "") {
			t.Errorf("%s on %s: lacks it for %q, want %v", c.name, c.broker.name, c.skipReason, lacks)
		}
	}
}

func TestAStoppedStudyHasRunsOfAllAndAFailureStopsNobodyElse(t *testing.T) {
	t.Chdir("../..")
	s := studyOf(t, studied[:2])
	s.cells, s.rounds = s.cells[:4], 2
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var order []string
	limit, broken := 6, ""
	run := func(_ context.Context, dir string, p *profile.Profile) (*result.Result, error) {
		order = append(order, strings.TrimPrefix(dir, "runs"+string(filepath.Separator)))
		if !strings.HasSuffix(dir, "-"+p.Broker) {
			t.Errorf("%s has a run on %s", dir, p.Broker)
		}
		if len(order) == limit {
			stop()
			return nil, context.Canceled
		}
		if strings.HasSuffix(dir, broken) && broken != "" {
			return nil, errUnusable
		}
		return &result.Result{}, nil
	}
	if err := s.measure(ctx, run); !errors.Is(err, errStopped) {
		t.Errorf("stopped: %v", err)
	}
	want := []string{
		"1/failing-message-rabbitmq", "1/failing-message-jetstream", "1/retries-rabbitmq", "1/retries-jetstream",
		"2/retries-jetstream", "2/retries-rabbitmq",
	}
	if !slices.Equal(order, want) {
		t.Errorf("ran %q, want %q", order, want)
	}
	order, limit, broken = nil, 0, "1/retries-jetstream"
	if err := s.measure(t.Context(), run); !errors.Is(err, errUnusable) || len(order) != 7 {
		t.Errorf("after a failure: %v, and %q", err, order)
	}
}

func TestStudy_usesNativeMechanisms(t *testing.T) {
	t.Chdir("../..")
	profiles := map[string]*profile.Profile{}
	for _, c := range studyOf(t, studied).cells {
		profiles[c.id()] = c.profile
		if c.broker.key == profile.BrokerKafka && c.profile != nil && c.profile.Kafka.Commit != profile.CommitPlain {
			t.Errorf("%s commits %s, want plain offsets", c.id(), c.profile.Kafka.Commit)
		}
	}
	for mechanism, used := range map[string]bool{
		"MaxDeliver":         profiles["failing-message-jetstream"].JetStream.MaxDeliver,
		"redrive policy":     profiles["failing-message-sqs"].SQS.RedrivePolicy,
		"BackOff":            profiles["retries-jetstream"].Topology.Strategy == profile.StrategyBackoff,
		"visibility timeout": profiles["retries-sqs"].Topology.Strategy == profile.StrategyDelayedRetry,
	} {
		if !used {
			t.Errorf("the study does not use %s", mechanism)
		}
	}
}

// The study saves each scenario's figure only after its last run, where a panic is costly.
func TestScenarios_haveFigures(t *testing.T) {
	t.Parallel()
	for _, s := range scenarios() {
		if reflect.ValueOf(s.figure).IsZero() {
			t.Errorf("scenario %s has no figure", s.name)
		}
	}
}
