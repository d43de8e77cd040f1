package grafana

import "github.com/grafana/grafana-foundation-sdk/go/units"

// theirs selects what RabbitMQ says of the run's queues: its virtual host bears the run's id.
const theirs = `{vhost="spillway-$run"`

// broker holds what RabbitMQ says beside what the run knows.
func broker() board {
	return board{
		file: "broker", title: "Broker",
		about: "What RabbitMQ says beside what the run knows. Its own figures by queue need a run in a virtual host of its own, which is the default; those without a queue are of the whole broker. " +
			"NATS has none for Prometheus, so of a run on JetStream only the run's own lines count.",
		rows: []row{
			{"Queues", queues()},
			{"Traffic", traffic()},
			{"Connections and alarms", connections()},
		},
	}
}

func queues() []panel {
	return []panel{
		graph{
			title: "Work queue", axis: "messages", unit: units.Short,
			about: "Ready as the run polls it from the broker, and unacked by the run's own count.",
			series: []series{
				{"ready", "max(" + peak(`spillway_queue_ready_messages{@,queue="work"}`) + ")"},
				{"unacked", "max(" + peak("spillway_unacked_messages{@}") + ")"},
			},
		},
		byQueue("Ready in each queue", "rabbitmq_detailed_queue_messages_ready"),
		byQueue("Unacked in each queue", "rabbitmq_detailed_queue_messages_unacked"),
		graph{
			title: "Held by RabbitMQ", axis: "messages", unit: units.Short,
			about: "Neither ready nor unacked: dead letters whose target has not confirmed them, and delayed retries. Those that stay have a target that refuses them.",
			series: []series{{"{{queue}}", `sum by (queue) (rabbitmq_detailed_queue_messages` + theirs + `}) - sum by (queue) (rabbitmq_detailed_queue_messages_ready` + theirs +
				`}) - sum by (queue) (rabbitmq_detailed_queue_messages_unacked` + theirs + `})`}},
		},
	}
}

// byQueue has a line for each queue of the run that is not empty, whatever its name.
func byQueue(title, metric string) panel {
	return graph{
		title: title, axis: "messages", unit: units.Short, empty: "None, or RabbitMQ's metrics by queue are not scraped.",
		about:  "By RabbitMQ's statistics, which are up to some seconds old. Empty queues are left out.",
		series: []series{{"{{queue}}", "max by (queue) (max_over_time(" + metric + theirs + "}[$__rate_interval])) > 0"}},
	}
}

func traffic() []panel {
	return []panel{
		graph{
			title: "Publishes", axis: "messages per second", unit: units.Short,
			about: "RabbitMQ counts those of the workers too, and those of everybody else.",
			series: []series{
				{"received, RabbitMQ", "sum(rate(rabbitmq_global_messages_received_total[$__rate_interval]))"},
				{"confirmed, RabbitMQ", "sum(rate(rabbitmq_global_messages_confirmed_total[$__rate_interval]))"},
				{"written, run", perSecond("spillway_publishes_total{@}")},
				{"confirmed, run", perSecond(`spillway_publish_outcomes_total{@,outcome="confirmed"}`)},
			},
		},
		graph{
			title: "Deliveries", axis: "messages per second", unit: units.Short,
			about: "Redelivered are those that the broker had delivered before.",
			series: []series{
				{"delivered, RabbitMQ", "sum(rate(rabbitmq_global_messages_delivered_total[$__rate_interval]))"},
				{"delivered, run", perSecond("spillway_deliveries_total{@}")},
				{"redelivered, run", perSecond(`spillway_deliveries_total{@,redelivered="true"}`)},
				{"acked, run", perSecond("spillway_acks_total{@}")},
			},
		},
		graph{
			title: "Dead letters of RabbitMQ", axis: "messages per second", unit: units.Short,
			about: "Expired in a tier is a retry on its way back. Confirmed follows it, else dead letters pile up in the broker.",
			series: []series{
				{"expired", "sum(rate(rabbitmq_global_messages_dead_lettered_expired_total[$__rate_interval]))"},
				{"rejected", "sum(rate(rabbitmq_global_messages_dead_lettered_rejected_total[$__rate_interval]))"},
				{"over the delivery limit", "sum(rate(rabbitmq_global_messages_dead_lettered_delivery_limit_total[$__rate_interval]))"},
				{"confirmed by their target", "sum(rate(rabbitmq_global_messages_dead_lettered_confirmed_total[$__rate_interval]))"},
			},
		},
		graph{
			title: "Publishes that were not confirmed", axis: "messages per second", unit: units.Short, limit: 1,
			about:  "Returned has no route, nacked was refused, unknown lost its connection before the answer.",
			series: []series{{"{{outcome}}", perSecond(`spillway_publish_outcomes_total{@,outcome=~"returned|nacked|unknown"}`, "outcome")}},
		},
	}
}

func connections() []panel {
	return []panel{
		graph{
			title: "Alarms and blocked connections", axis: "1 for an alarm; connections", unit: units.Short, limit: 1,
			about: "Under an alarm RabbitMQ reads nothing from connections that publish.",
			series: []series{
				{"memory alarm, RabbitMQ", "max(max_over_time(rabbitmq_alarms_memory_used_watermark[$__rate_interval]))"},
				{"disk alarm, RabbitMQ", "max(max_over_time(rabbitmq_alarms_free_disk_space_watermark[$__rate_interval]))"},
				{"blocked, {{role}}", `max by (role) (max_over_time(spillway_blocked_connections{@,role!="other"}[$__interval]))`},
			},
		},
		graph{
			title: "Connections lost", axis: "in the run so far", unit: units.Short,
			about: "One reconnect for each connection and fault is as it should be; a steady rise is a network or a login that fails.",
			series: []series{
				{"reconnects, {{role}}", `sum by (role) (max_over_time(spillway_reconnects_total{@,role!="other"}[$__interval]))`},
				{"consumers cancelled", "sum(max_over_time(spillway_consumer_cancels_total{@}[$__interval]))"},
				{"deliveries that went back", "sum(max_over_time(spillway_released_total{@}[$__interval]))"},
			},
		},
		graph{
			title: "Memory of RabbitMQ", axis: "bytes", unit: units.BytesIEC,
			about: "At its limit RabbitMQ raises the memory alarm.",
			series: []series{
				{"used", "sum(max_over_time(rabbitmq_process_resident_memory_bytes[$__rate_interval]))"},
				{"limit", "sum(rabbitmq_resident_memory_limit_bytes)"},
			},
		},
		graph{
			title: "Load on the generator", axis: "time, seconds", unit: units.Seconds,
			about: "How late messages were first written. When this is high the generator was short of processor time or window, and the other latencies tell of that and not of the broker.",
			series: []series{
				{"schedule lag p50", quantile(0.5, "spillway_schedule_lag_seconds")},
				{"schedule lag p99", quantile(0.99, "spillway_schedule_lag_seconds")},
			},
		},
	}
}
