package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// byWorkQueue shows a line for each item of topology.queues.
func byWorkQueue() []panel {
	const label = "work_queue"
	queueGraph := func(title, axis, unit, description, gauge, emptyIf string) panel {
		return graph{
			title: title, axis: axis, unit: unit, description: description,
			emptyIf: "the run has no topology.queues; " + emptyIf + "; the run was sent by spillway push, and its series.csv lacks the queues",
			series:  []series{{"{{" + label + "}}", "max by (" + label + ") (" + peak(gauge+"{@}") + ")"}},
		}
	}
	return []panel{
		queueGraph("Oldest-message age by queue", "age, seconds", units.Seconds,
			"The oldest message of each item, also in a retry tier. Lines that rise together share a limit, such as the database pool.",
			"spillway_work_queue_oldest_age_seconds", observersOff),
		queueGraph("Depth by queue", "ready messages", units.Short,
			"The ready messages in all the queues of each item. It leaves out those that a worker has prefetched.",
			"spillway_work_queue_depth_messages", "no poll of the broker has succeeded"),
	}
}
