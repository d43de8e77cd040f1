package kafka_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

func openAt(uri string) (admin.Broker, error) {
	return kafka.Open(kafka.Config{URIs: []string{uri}}, kafka.Topics{})
}

func TestPlan_unsupportedSettings(t *testing.T) {
	t.Parallel()
	b := must.Get(openAt("kafka://" + porttest.Closed(t)))(t)
	brokertest.CheckRefusals(t, b, kafka.Product, map[string]brokertest.Refusal{
		"a limit":            {Change: func(s *topology.Settings) { s.MaxLength = 5 }, Advice: "use 0"},
		"a delay of its own": {Change: func(s *topology.Settings) { s.Strategy, s.DelayedRetryType = topology.DelayedRetry, topology.DelayAll }, Advice: "use ttl-tiers"},
	})
}

func TestPlan_unsupportedShareGroupSettings(t *testing.T) {
	t.Parallel()
	b := must.Get(kafka.Open(kafka.Config{URIs: []string{"kafka://" + porttest.Closed(t)}}, kafka.Topics{Share: true}))(t)
	settings := rabbittest.Settings("4")
	for name, row := range map[string]struct {
		change func(*topology.Settings)
		want   string
	}{
		"tiers":                {func(s *topology.Settings) { s.Strategy = topology.TTLTiers }, "use sleep or requeue, or use kafka.group consumer"},
		"one queue of retries": {func(s *topology.Settings) { s.Strategy = topology.MessageTTL }, "use sleep or requeue, or use kafka.group consumer"},
		"a delay of its own": {func(s *topology.Settings) { s.Strategy, s.DelayedRetryType = topology.DelayedRetry, topology.DelayAll },
			"use sleep or requeue, or use kafka.group consumer"},
		"shards":  {func(s *topology.Settings) { s.Strategy, s.WorkShards = topology.Sleep, 2 }, "use kafka.group consumer"},
		"nothing": {func(s *topology.Settings) { s.Strategy = topology.Requeue }, ""},
	} {
		s := settings
		row.change(&s)
		_, err := b.Plan("", s)
		if row.want == "" && err == nil {
			continue
		}
		if !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), row.want) || !strings.Contains(err.Error(), "Kafka's share groups") {
			t.Errorf("%s: %v, want %q", name, err, row.want)
		}
	}
}

func TestProvision_rejectsUnsafeTopics(t *testing.T) {
	t.Parallel()
	plan := must.Get(topology.Build(rabbittest.Settings("4")))(t)
	for want, topics := range map[string]kafka.Topics{
		"kafka.replicas is 1, so no message would ever be confirmed; want at most 1":                     {Replicas: 1, MinReplicas: 2},
		"a retry with a delay of 200ms would be deleted before it is due; want a longer retention, or 0": {Retention: 200 * time.Millisecond},
	} {
		b := must.Get(kafka.Open(kafka.Config{URIs: []string{"kafka://" + porttest.Closed(t)}}, topics))(t)
		if _, err := b.Provision(t.Context(), "r", plan); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", topics, err, want)
		}
	}
}

func TestOpen_addresses(t *testing.T) {
	t.Parallel()
	brokertest.CheckURIParsing(t, "kafka", kafka.ErrBadURI, openAt, map[string]string{
		"kafka://localhost":                                "localhost",
		"kafka+tls://user:secret@broker.test:9093/":        "broker.test",
		"kafka://u:secret@[::1]:9092?sasl=scram-sha-512":   "::1",
		"kafka://user:secret@host?sasl=scram-sha-1":        "",
		"kafka://user:secret@host?sasl=plain&secret=there": "",
	})
	if _, err := kafka.New(kafka.Config{URIs: []string{"kafka://u:secret@a", "kafka+tls://u:secret@b"}}); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("two schemes: %v", err)
	}
}
