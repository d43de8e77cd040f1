package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

const (
	databaseStatsSeries = "spillway_postgres_wal_bytes_total{@}" // selects a series that stays 0 when the run does not read the database's statistics
	ownWorkersOnly      = "the run tests your own service, or has no database; " + notPushed
	ownDatabaseOnly     = "the run has not set up a database, or nothing was written to it; " + notPushed
)

// inboxAndDatabase shows the handlers and PostgreSQL.
func inboxAndDatabase() board {
	return board{
		file: "inbox-and-database", title: "Inbox and database",
		description: "Handler activity and PostgreSQL statistics. The statistics cover the entire server or database, as each panel states.",
		rows: []row{
			{"Inbox", []panel{inboxThroughput(), rowsPerCommit()}},
			{"PostgreSQL", postgresPanels()},
		},
		collapsedRows: []row{
			{"Built-in workers: handlers and pool", handlers()},
			{"Outbox and retention", outboxAndRetention()},
			{"HTTP requests", requestPanels()},
		},
	}
}

func rowsPerCommit() panel {
	return graph{
		title: "Rows per commit", axis: "claims per commit", unit: units.Short,
		requiredSeries: databaseStatsSeries, emptyIf: ownDatabaseOnly,
		description: "The effective batch size. Commits are counted for the entire database, so other workloads lower this figure.",
		series:      []series{{"claims per commit", meanRate(`spillway_handled_total{@,result=~"applied|refused"}`) + " / (" + meanRate("spillway_postgres_commits_total{@}") + " > 0)"}},
	}
}

func handlers() []panel {
	return []panel{
		graph{
			title: "Service time", axis: "handler start to COMMIT, seconds", unit: units.Seconds,
			emptyIf:     "no message has finished since the warm-up; the run tests your own service; " + observersOff + "; " + notPushed,
			description: "Handler time of applied and refused messages. The rest of the latency is waiting.",
			series: []series{
				{"p50", quantile(0.5, "spillway_service_seconds")},
				{"p99", quantile(0.99, "spillway_service_seconds")},
			},
		},
		graph{
			title: "Connection pool", axis: "connections", unit: units.Short,
			requiredSeries: "spillway_pool_limit_connections{@}", emptyIf: ownWorkersOnly,
			description: "If all connections are in use and handlers are waiting, the pool is too small or the database is slow.",
			series: []series{
				{"{{state}}", `max by (state) (max_over_time(spillway_pool_connections{@,state!="other"}[$__interval]))`},
				{"limit", "max(max_over_time(spillway_pool_limit_connections{@}[$__interval]))"},
				{"waiting handlers", peakRate("spillway_pool_wait_seconds_total{@}")},
			},
		},
	}
}

func postgresPanels() []panel {
	return []panel{
		graph{
			title: "Write-ahead log", axis: "bytes per second", unit: units.BytesPerSecondIEC,
			requiredSeries: databaseStatsSeries, emptyIf: ownDatabaseOnly,
			description: "WAL written by the entire server. Spikes after a checkpoint are full-page images.",
			series:      []series{{"WAL", peakRate("spillway_postgres_wal_bytes_total{@}")}},
		},
		graph{
			title: "Commits", axis: "commits per second", unit: units.Short,
			requiredSeries: databaseStatsSeries, emptyIf: ownDatabaseOnly,
			description: "Commits in the entire database.",
			series:      []series{{"commits", peakRate("spillway_postgres_commits_total{@}")}},
		},
		graph{
			title: "Sessions waiting for a lock", axis: "sessions", unit: units.Short, criticalLevel: 5,
			requiredSeries: databaseStatsSeries, emptyIf: ownDatabaseOnly,
			description: "Only the sessions of the workers or the service are counted. If more than a few keep waiting, there is a hot row, or an open transaction holds a lock.",
			series:      []series{{"waiting", "max(max_over_time(spillway_postgres_lock_waits{@}[$__interval]))"}},
		},
		graph{
			title: "Dead tuples", axis: "tuples", unit: units.Short,
			requiredSeries: databaseStatsSeries, emptyIf: ownDatabaseOnly,
			description: "Dead tuples in the run's tables. Autovacuum causes a sawtooth; a steady rise means that a long transaction is blocking it.",
			series:      []series{{"dead", "max(max_over_time(spillway_postgres_dead_tuples{@}[$__interval]))"}},
		},
	}
}

func outboxAndRetention() []panel {
	return []panel{
		graph{
			title: "Outbox", axis: "rows", unit: units.Short,
			description: "Rows that are written but not yet confirmed by the broker. Growth means that the relay is falling behind. Without an outbox, this is 0.",
			series:      []series{{"pending", "sum(max_over_time(spillway_outbox_pending_messages{@}[$__interval]))"}},
		},
		graph{
			title: "Relay lag", axis: "row written to confirm, seconds", unit: units.Seconds,
			description: "Measured only in runs with an outbox.",
			series: []series{
				{"p50", quantile(0.5, "spillway_relay_lag_seconds")},
				{"p99", quantile(0.99, "spillway_relay_lag_seconds")},
			},
		},
		graph{
			title: "Expired inbox claims", axis: "claims per second", unit: units.Short,
			description: "Claims deleted by the inbox's retention. A message that is redelivered after its claim was deleted is applied again.",
			series:      []series{{"expired", peakRate("spillway_inbox_forgotten_total{@}")}},
		},
	}
}
