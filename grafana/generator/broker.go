package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// runVhost selects RabbitMQ's metrics for the run's queues, whose virtual host is named after the
// run id. It lacks its closing brace.
const runVhost = `{vhost="spillway-$run"`

// broker shows RabbitMQ's metrics next to the run's.
func broker() board {
	return board{
		file: "broker", title: "Broker",
		description: "RabbitMQ's metrics next to the run's. Per-queue metrics need a run in its own virtual host, which is the default; the others cover the entire broker. " +
			"NATS exports no Prometheus metrics, so only the run's own series apply to JetStream.",
		rows: []row{
			{"Queues and traffic", append(queues(), traffic()...)},
			{"Connections and alarms", connections()},
			{"CPU and memory", serverUsage()},
		},
		collapsedRows: []row{{"RabbitMQ: queues, dead letters and memory", rabbitMQ()}},
	}
}

func queues() []panel {
	return []panel{
		graph{
			title: "Work queue", axis: "messages", unit: units.Short,
			description: "Ready messages as polled from the broker, and unacked messages as counted by the run.",
			series: []series{
				{"ready", "max(" + peak(`spillway_queue_ready_messages{@,queue="work"}`) + ")"},
				{"unacked", "max(" + peak("spillway_unacked_messages{@}") + ")"},
			},
		},
	}
}

// byQueue draws a line for each non-empty queue of the run.
func byQueue(title, metric string) panel {
	return graph{
		title: title, axis: "messages", unit: units.Short, emptyIf: "the queues hold no such message; the broker is not RabbitMQ; its per-queue metrics are not scraped",
		description: "From RabbitMQ's statistics, which lag by up to a few seconds. Empty queues are omitted.",
		series:      []series{{"{{queue}}", "max by (queue) (" + serverPeak(metric+runVhost+"}") + ") > 0"}},
	}
}

func traffic() []panel {
	return []panel{
		graph{
			title: "Publishes", axis: "messages per second", unit: units.Short,
			description: "RabbitMQ's counts include the workers' publishes and those of all other clients.",
			series: []series{
				{"received, RabbitMQ", serverRate("rabbitmq_global_messages_received_total")},
				{"confirmed, RabbitMQ", serverRate("rabbitmq_global_messages_confirmed_total")},
				{"sent, run", peakRate("spillway_publishes_total{@}")},
				{"confirmed, run", peakRate(`spillway_publish_outcomes_total{@,outcome="confirmed"}`)},
			},
		},
		graph{
			title: "Deliveries", axis: "messages per second", unit: units.Short,
			description: "A redelivery is a message that the broker has delivered before.",
			series: []series{
				{"delivered, RabbitMQ", serverRate("rabbitmq_global_messages_delivered_total")},
				{"delivered, run", peakRate("spillway_deliveries_total{@}")},
				{"redelivered, run", peakRate(`spillway_deliveries_total{@,redelivered="true"}`)},
				{"acked, run", peakRate("spillway_acks_total{@}")},
			},
		},
		graph{
			title: "Unconfirmed publishes", axis: "messages per second", unit: units.Short, criticalLevel: 1,
			description: "Returned: the message was unroutable. Nacked: the broker rejected it. Unknown: the connection closed before the confirm.",
			series:      []series{{"{{outcome}}", peakRate(`spillway_publish_outcomes_total{@,outcome=~"returned|nacked|unknown"}`, "outcome")}},
		},
	}
}

func connections() []panel {
	return []panel{
		graph{
			title: "Alarms and blocked connections", axis: "1 for an alarm; connections", unit: units.Short, criticalLevel: 1,
			description: "During an alarm, RabbitMQ stops reading from publishing connections.",
			series: []series{
				{"memory alarm, RabbitMQ", "max(" + serverPeak("rabbitmq_alarms_memory_used_watermark") + ")"},
				{"disk alarm, RabbitMQ", "max(" + serverPeak("rabbitmq_alarms_free_disk_space_watermark") + ")"},
				{"blocked, {{role}}", `max by (role) (max_over_time(spillway_blocked_connections{@,role!="other"}[$__interval]))`},
			},
		},
		graph{
			title: "Connections lost", axis: "cumulative count", unit: units.Short,
			description: "One reconnect per connection and fault is normal. A steady rise indicates a network or authentication failure.",
			series: []series{
				{"reconnects, {{role}}", `sum by (role) (max_over_time(spillway_reconnects_total{@,role!="other"}[$__interval]))`},
				{"consumers cancelled", "sum(max_over_time(spillway_consumer_cancels_total{@}[$__interval]))"},
				{"deliveries released", "sum(max_over_time(spillway_released_total{@}[$__interval]))"},
			},
		},
		graph{
			title: "Load generator lag", axis: "time, seconds", unit: units.Seconds,
			description: "The delay from a message's due time to its first send. If it is high, the generator was short of CPU or its confirm window was full, and the other latencies reflect that rather than the broker.",
			series: []series{
				{"schedule lag p50", quantile(0.5, "spillway_schedule_lag_seconds")},
				{"schedule lag p99", quantile(0.99, "spillway_schedule_lag_seconds")},
			},
		},
	}
}

// serverUsage shows what the run reads of the servers' processes.
func serverUsage() []panel {
	const emptyIf = "spillway did not start the servers; they run in containers; another run shared them"
	return []panel{
		graph{
			title: "CPU usage of the servers", axis: "cores", unit: units.Short, emptyIf: emptyIf,
			description: "From the operating system. The broker's figure is the sum of its nodes.",
			series: []series{
				{"broker", "max(" + peak("spillway_broker_cpu_cores{@}") + ")"},
				{"database", "max(" + peak("spillway_database_cpu_cores{@}") + ")"},
			},
		},
		graph{
			title: "Resident size of the broker", axis: "bytes", unit: units.BytesIEC, emptyIf: emptyIf,
			description: "From the operating system, for the largest node. It includes what earlier runs have left.",
			series:      []series{{"largest node", "max(" + peak("spillway_broker_resident_bytes{@}") + ")"}},
		},
	}
}

// rabbitMQ shows the metrics that RabbitMQ exports itself.
func rabbitMQ() []panel {
	return []panel{
		byQueue("Ready by queue", "rabbitmq_detailed_queue_messages_ready"),
		byQueue("Unacked by queue", "rabbitmq_detailed_queue_messages_unacked"),
		graph{
			title: "Held by RabbitMQ", axis: "messages", unit: units.Short,
			description: "Messages that are neither ready nor unacked: dead letters that their target has not confirmed, and delayed retries. If they persist, the target is rejecting them.",
			series: []series{{"{{queue}}", `sum by (queue) (rabbitmq_detailed_queue_messages` + runVhost + `}) - sum by (queue) (rabbitmq_detailed_queue_messages_ready` + runVhost +
				`}) - sum by (queue) (rabbitmq_detailed_queue_messages_unacked` + runVhost + `})`}},
		},
		graph{
			title: "RabbitMQ dead letters", axis: "messages per second", unit: units.Short,
			description: "A message that expires in a retry tier returns to the work queue. If the confirmed rate does not follow, dead letters accumulate in the broker.",
			series: []series{
				{"expired", serverRate("rabbitmq_global_messages_dead_lettered_expired_total")},
				{"rejected", serverRate("rabbitmq_global_messages_dead_lettered_rejected_total")},
				{"over the delivery limit", serverRate("rabbitmq_global_messages_dead_lettered_delivery_limit_total")},
				{"confirmed by their target", serverRate("rabbitmq_global_messages_dead_lettered_confirmed_total")},
			},
		},
		graph{
			title: "RabbitMQ memory", axis: "bytes", unit: units.BytesIEC,
			description: "At its limit RabbitMQ raises the memory alarm.",
			series: []series{
				{"used", "sum(" + serverPeak("rabbitmq_process_resident_memory_bytes") + ")"},
				{"limit", "sum(rabbitmq_resident_memory_limit_bytes)"},
			},
		},
	}
}
