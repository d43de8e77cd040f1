package profile

import "testing"

func TestSubscribers_areOfOneKindAndOnRabbitMQ(t *testing.T) {
	t.Parallel()
	refused(t, sound, map[string]string{
		"topology: {subscriber: true, subscribers: 1}":  "topology.subscribers: excludes topology.subscriber",
		"topology: {subscribers: 1001}":                 "topology.subscribers",
		"topology: {subscribers: 1}\nbroker: kafka":     "a work queue on Kafka cannot copy its messages to subscribers",
		"topology: {subscribers: 1}\nbroker: jetstream": "cannot copy its messages to subscribers",
		"topology: {subscribers: 1}\nbroker: sqs":       "cannot copy its messages to subscribers",
	})
	parseText(t, sound+"topology: {subscribers: 1000}\n")
}

func TestMemoryLimit_excludesAlarmsRestartsAndOtherBrokers(t *testing.T) {
	t.Parallel()
	const limited = sound + "topology: {memory_limit: 300MB, nodes: 3}\n"
	want := map[string]string{"broker: kafka": "topology.memory_limit: has no effect: it applies only to RabbitMQ"}
	for _, kind := range []string{FaultMemoryAlarm, FaultDiskAlarm, FaultBrokerRestart, FaultBrokerKill, FaultNodeKill, FaultLeaderLoss} {
		want["faults: [{kind: "+kind+", from: 1s, for: 1s}]"] = "topology.memory_limit: excludes " + kind
	}
	refused(t, limited, want)
	if p := parseText(t, limited+"faults: [{kind: broker.freeze, from: 1s, for: 1s}]\n"); p.Topology.MemoryLimit != 300e6 {
		t.Errorf("%d bytes", p.Topology.MemoryLimit)
	}
}
