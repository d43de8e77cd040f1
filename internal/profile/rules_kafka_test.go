package profile

import (
	"strings"
	"testing"
)

func TestKafkaReplication(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][2]int{
		"broker: kafka\n": {0, 0},
		"broker: kafka\nkafka: {min_replicas: 2}\n":              {0, 2},
		"broker: kafka\nkafka: {replicas: 1, min_replicas: 1}\n": {1, 1}, // as releases have stored it
		"": {1, 1}, // the same
	} {
		if k := parseText(t, sound+text).Kafka; [2]int{k.Replicas, k.MinReplicas} != want {
			t.Errorf("%q: %+v, want %v", text, k, want)
		}
	}
}

func TestStaticMembers(t *testing.T) {
	t.Parallel()
	const kafka, kills = "broker: kafka\nworkers: {processes: 1}\n", "faults: [{kind: workers.kill, times: 2, from: 1s, for: 2s}]\n"
	for text, want := range map[string]bool{
		kafka:         false,
		kafka + kills: true,
		kafka + "faults: [{kind: workers.kill, from: 1s, for: 2s}]\n":            false,
		kafka + kills + "kafka: {membership: dynamic}\n":                         false,
		kafka + kills + "kafka: {group: share}\ntopology: {strategy: requeue}\n": false,
		kafka + "kafka: {membership: static}\n":                                  true,
		"workers: {processes: 1}\n" + kills:                                      false,
	} {
		if got := parseText(t, sound+text).StaticMembers(); got != want {
			t.Errorf("%q: static is %v", text, got)
		}
	}
}

func TestGroupFaults(t *testing.T) {
	t.Parallel()
	const (
		kafka, share = "broker: kafka\n", "broker: kafka\ntopology: {strategy: requeue}\n"
		rewind       = "faults: [{kind: broker.offset-rewind, from: 1s, for: 1s}]\n"
	)
	for text, want := range map[string]string{
		rewind: "only Kafka has offsets",
		share + "kafka: {group: share}\n" + rewind:                                "use kafka.group consumer",
		share + "kafka: {group: share, commit: plain}\n":                          "commits no offsets",
		share + "kafka: {group: share, membership: static}\n":                     "no static members",
		kafka + "faults: [{kind: broker.close-connections, from: 1s, for: 1s}]\n": "set side to workers",
		"kafka: {commit: plain}\n":                                                "it applies only to Kafka",
	} {
		if got := problemsOf(t, sound+text).Error(); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %q", text, got, want)
		}
	}
	parseText(t, sound+kafka+rewind)
	parseText(t, sound+kafka+"topology: {nodes: 3}\nfaults: [{kind: broker.leader-loss, from: 1s, for: 1s}, {kind: broker.close-connections, side: workers, from: 3s, for: 1s}]\n")
}
