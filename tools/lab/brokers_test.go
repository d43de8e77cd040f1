package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// fourBrokers are three of the study, and one that another server stands in for.
func fourBrokers() []brokerKind {
	return append(slices.Clone(studied[:3]), brokerKind{key: profile.BrokerJetStream, name: "Pigeons", standIn: "PigeonMQ"})
}

// studyOf returns a study of all scenarios. It wants to be called in the folder of the repository.
func studyOf(t *testing.T, brokers []brokerKind) *study {
	t.Helper()
	s := &study{folder: "runs", brokers: brokers, turns: retryTurns}
	must.Do(t, s.plan(scenarios()))
	return s
}

// pretend gives each cell its runs, all the same but for what is said of a scenario on a broker.
func (s *study) pretend(n int, special func(r *result.Result, scenario, broker string, turn int)) {
	for _, c := range s.cells {
		c.runs = nil
		for turn := range n {
			if c.profile == nil {
				break
			}
			r := &result.Result{
				Run:         result.Run{Version: "1.2.3", Revision: "0123456789ab", StartedAt: time.Date(2026, 12, 24, 12, turn, 0, 0, time.UTC)},
				Environment: result.Environment{Host: result.Host{CPUs: 2}, Broker: result.Broker{Version: "4.4"}, Postgres: result.Postgres{Version: "18.6"}},
				Messages:    result.Messages{Offered: 1000, Applied: 1000, Parked: 20, Redelivered: 80},
				Rates:       result.Rates{Confirmed: result.Number(10_000 + float64(turn))},
				Latency:     result.Latencies{Sojourn: &result.Latency{P99: 0.02, Max: 1 + float64(turn)/10}, DelayError: &result.Latency{P99: 0.004}},
				Order:       &result.Order{},
			}
			special(r, c.name, c.broker.name, turn)
			c.runs = append(c.runs, r)
		}
	}
}

// usual are results as the brokers would give them.
func usual(r *result.Result, scenario, broker string, turn int) {
	again := int64(turn)
	r.Environment.Broker.Synced = new(broker == "RabbitMQ")
	switch {
	case scenario == "killed-worker" && broker != "RabbitMQ":
		r.Latency.Sojourn.Max = 6 + float64(turn)/10
	case scenario == "order" && broker != "Kafka":
		r.Order.WentBack = 80 + again
	case scenario == "order-retries":
		r.Order.WentBack = 60 + again
	case scenario == "automatic-acks" && broker != "Pigeons":
		r.Messages.Lost = 40 + again
	case scenario == "own-ttl":
		r.Latency.DelayError.P99 = 2.5
	case scenario == "full-speed" && broker != "RabbitMQ":
		*r.Rates.Confirmed += 500 * float64(1+turn)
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
		special     func(r *result.Result, scenario, broker string, turn int)
		has, hasNot []string
	}{
		"enough runs": {5, usual, []string{
			"RabbitMQ, NATS JetStream, Kafka and Pigeons had the same load, workers, database and accidents in turn, with 5 runs of each. None of them lost a message",
			"Measured on 2026-12-24 with 2 CPUs, RabbitMQ 4.4, NATS JetStream 4.4, Kafka 4.4, PigeonMQ, PostgreSQL 18.6 and spillway 1.2.3 (0123456789ab).",
			"it is parked after | 5 deliveries | 5 deliveries | 5 deliveries | 5 deliveries |\n",
			"[A worker is killed](../profiles/study-brokers/killed-worker.yaml): what it held is done after | **1.20 s (1.00 s to 1.40 s)** | 6.20 s (6.00 s to 6.40 s) | 6.20 s",
			"out of turn are | 8.2 % (8.0 % to 8.4 %) | 8.2 % (8.0 % to 8.4 %) | **0.0 %** | 8.2 % (8.0 % to 8.4 %) |\n",
			"a message waits for up to | 1.20 s (1.00 s to 1.40 s) | 1.20 s (1.00 s to 1.40 s) | 1.20 s (1.00 s to 1.40 s) | 1.20 s (1.00 s to 1.40 s) |\n",
			"confirmed messages per second | 10,002 (10,000 to 10,004) | **11,502 (10,500 to 12,504)** | **11,502 (10,500 to 12,504)** | - |\n",
			"\nWith NATS JetStream, Kafka and Pigeons, a killed worker is missed only after three heartbeats",
			"\nNATS JetStream and Kafka confirmed messages before they were on disk",
			"\nPigeonMQ stood in for Pigeons: it does the same to a message, but not as fast, nor in the same order, so its speed is left out.\n",
			"**Automatic acks are safe.** Messages lost with one killed worker: RabbitMQ 42 (40 to 44), NATS JetStream 42 (40 to 44), Kafka 42 (40 to 44). " +
				"With an ack after the commit: 0.\n\n    spillway run profiles/study-brokers/killed-worker.yaml --broker kafka --set workers.ack=auto --set expect.lost=500\n" +
				"    spillway run profiles/study-brokers/killed-worker.yaml --broker kafka\n",
			"**Each message waits for its own TTL.** Retries late by (p99): RabbitMQ 2.50 s. With a queue for each delay: 4.00 ms.\n",
			"- **Complete.** Doves had no server here.\n",
		}, nil},
		"one run too few": {4, usual, []string{"6.15 s (6.00 s to 6.30 s), 4 of 5 runs |"}, []string{"| **", "get wrong"}},
		"one broker without a run": {5, func(r *result.Result, scenario, broker string, turn int) {
			usual(r, scenario, broker, turn)
			if scenario == "killed-worker" && broker == "Kafka" && turn == 3 {
				r.Latency.Sojourn = nil
			}
		}, []string{"is done after | 1.20 s (1.00 s to 1.40 s) | 6.20 s"}, []string{"is done after | **"}},
		"runs that overlap": {5, func(r *result.Result, scenario, broker string, turn int) {
			usual(r, scenario, broker, turn)
			if scenario == "killed-worker" && broker == "RabbitMQ" && turn == 3 {
				r.Latency.Sojourn.Max = 6
			}
		}, []string{"is done after | 1.20 s (1.00 s to 6.00 s) | 6.20 s"}, []string{"is done after | **"}},
		"a load that changes no order": {5, func(*result.Result, string, string, int) {}, nil, []string{"share the events", "stay in turn", "heartbeats", "on disk"}},
		"a loss": {5, func(r *result.Result, scenario, broker string, turn int) {
			if scenario == "killed-broker" && broker == "Kafka" && turn == 4 {
				r.Messages.Lost, r.Messages.QueuedAtEnd = 3, 2
			}
			if scenario == "full-speed" {
				r.Messages.QueuedAtEnd = 9000 // which it is to leave
			}
		}, []string{"with 5 runs of each. In 35 runs, Kafka lost 3 messages, left 2 in a queue, and had 0 effects twice.\n"}, []string{"None of them"}},
		"a busy machine": {5, func(r *result.Result, scenario, broker string, _ int) {
			if scenario == "order" && broker == "Kafka" {
				r.Findings = []result.Finding{{Severity: result.Warning, Code: "stolen-cpu"}, {Severity: result.Warning, Code: "gc-pauses"}}
			}
		}, []string{"(0123456789ab). In 5 of 190 runs, the machine was too busy for exact times.\n"}, nil},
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

// TestThePageOfBrokersIsReadInFiveMinutes counts the words of the longest page, and follows its links.
func TestThePageOfBrokersIsReadInFiveMinutes(t *testing.T) {
	t.Chdir("../..")
	s := studyOf(t, fourBrokers())
	s.pretend(retryTurns, usual)
	page := s.written(t)
	t.Log(page)
	if n := len(regexp.MustCompile(`[\p{L}\p{N}]\S*`).FindAllString(page, -1)); n > 900 || strings.Count(page, "\n**") != len(beliefs()) {
		t.Errorf("%d words, want at most 900, with %d mistakes:\n%s", n, len(beliefs()), page)
	}
	links := regexp.MustCompile(`\]\(([^)]*)\)`).FindAllStringSubmatch(page, -1)
	if len(links) <= len(tableOfBrokers()) {
		t.Errorf("%d links for %d lines", len(links), len(tableOfBrokers()))
	}
	for _, link := range links {
		if _, err := os.Stat(filepath.Join("docs", link[1])); err != nil {
			t.Error(err)
		}
	}
}

// TestEachBrokerHasItsPartInTheStudy knows every run that a broker may do without.
func TestEachBrokerHasItsPartInTheStudy(t *testing.T) {
	t.Chdir("../..")
	for _, c := range studyOf(t, studied).cells {
		lacks := c.ofSpeed && c.broker.standIn != ""
		switch c.scenario {
		case &ownTTL:
			lacks = c.broker.key != profile.BrokerRabbitMQ
		case &crashed:
			lacks = c.broker.key == "sqs" // its server has its queues in memory only
		}
		if (c.profile == nil) != lacks || lacks && c.why == "" {
			t.Errorf("%s on %s: lacks it for %q, want %v", c.name, c.broker.name, c.why, lacks)
		}
	}
}

func TestAStoppedStudyHasRunsOfAllAndAFailureStopsNobodyElse(t *testing.T) {
	t.Chdir("../..")
	s := studyOf(t, studied[:2])
	s.cells, s.turns = s.cells[:4], 2
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var order []string
	limit, broken := 6, ""
	run := func(_ context.Context, folder string, p *profile.Profile) (*result.Result, error) {
		order = append(order, strings.TrimPrefix(folder, "runs"+string(filepath.Separator)))
		if !strings.HasSuffix(folder, "-"+p.Broker) {
			t.Errorf("%s has a run on %s", folder, p.Broker)
		}
		if len(order) == limit {
			stop()
			return nil, context.Canceled
		}
		if strings.HasSuffix(folder, broken) && broken != "" {
			return nil, errUnusable
		}
		return &result.Result{}, nil
	}
	if err := s.measure(ctx, run); !errors.Is(err, errStopped) {
		t.Errorf("stopped: %v", err)
	}
	want := []string{
		"1/failing-message-rabbitmq", "1/failing-message-jetstream", "1/killed-worker-rabbitmq", "1/killed-worker-jetstream",
		"2/killed-worker-jetstream", "2/killed-worker-rabbitmq",
	}
	if !slices.Equal(order, want) {
		t.Errorf("ran %q, want %q", order, want)
	}
	order, limit, broken = nil, 0, "1/killed-worker-jetstream"
	if err := s.measure(t.Context(), run); !errors.Is(err, errUnusable) || len(order) != 7 {
		t.Errorf("after a failure: %v, and %q", err, order)
	}
}
