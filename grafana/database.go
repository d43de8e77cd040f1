package grafana

import "github.com/grafana/grafana-foundation-sdk/go/units"

const (
	databaseSeen   = "spillway_postgres_wal_bytes_total{@}" // stays 0 when the run does not read the database's statistics
	ownWorkersOnly = "Measured only with spillway's own workers and database, and not sent by spillway push."
)

// inboxAndDatabase is where effects happen.
func inboxAndDatabase() board {
	return board{
		file: "inbox-and-database", title: "Inbox and database",
		about: "What the handlers do, and what PostgreSQL says of it. Its figures are of the whole server or database, as each panel says.",
		rows: []row{
			{"Handlers", handlers()},
			{"PostgreSQL", server()},
			{"Outbox and retention", outboxAndRetention()},
		},
	}
}

func handlers() []panel {
	return []panel{
		inboxThroughput(),
		graph{
			title: "Service time", axis: "handler start to COMMIT, seconds", unit: units.Seconds,
			empty: ownWorkersOnly,
			about: "Of effects and refusals. Held against the sojourn, the rest was waiting.",
			series: []series{
				{"p50", quantile(0.5, "spillway_service_seconds")},
				{"p99", quantile(0.99, "spillway_service_seconds")},
			},
		},
		graph{
			title: "Connections of the pool", axis: "connections", unit: units.Short,
			needs: "spillway_pool_limit_connections{@}", empty: ownWorkersOnly,
			about: "In use at the limit, with handlers that wait, is a pool that is too small or a database that is slow.",
			series: []series{
				{"{{state}}", `max by (state) (max_over_time(spillway_pool_connections{@,state!="other"}[$__interval]))`},
				{"limit", "max(max_over_time(spillway_pool_limit_connections{@}[$__interval]))"},
				{"handlers that wait", perSecond("spillway_pool_wait_seconds_total{@}")},
			},
		},
		graph{
			title: "Rows per commit", axis: "claims per commit", unit: units.Short,
			needs: databaseSeen, empty: ownWorkersOnly,
			about:  "How well batches fill. Commits are of the whole database, so other work on it lowers the figure.",
			series: []series{{"claims per commit", `sum(rate(spillway_handled_total{@,result=~"applied|refused"}[$__rate_interval])) / (sum(rate(spillway_postgres_commits_total{@}[$__rate_interval])) > 0)`}},
		},
	}
}

func server() []panel {
	return []panel{
		graph{
			title: "Write-ahead log", axis: "bytes per second", unit: units.BytesPerSecondIEC,
			needs: databaseSeen, empty: ownWorkersOnly,
			about:  "Of the whole server. Jumps after a checkpoint are full-page images.",
			series: []series{{"WAL", perSecond("spillway_postgres_wal_bytes_total{@}")}},
		},
		graph{
			title: "Commits", axis: "commits per second", unit: units.Short,
			needs: databaseSeen, empty: ownWorkersOnly,
			about:  "Of the whole database.",
			series: []series{{"commits", perSecond("spillway_postgres_commits_total{@}")}},
		},
		graph{
			title: "Sessions that wait for a lock", axis: "sessions", unit: units.Short, limit: 5,
			needs: databaseSeen, empty: ownWorkersOnly,
			about:  "Of the run. More than a few for long is a hot row, or somebody who holds a lock and does not commit.",
			series: []series{{"waiting", "max(max_over_time(spillway_postgres_lock_waits{@}[$__interval]))"}},
		},
		graph{
			title: "Dead row versions", axis: "row versions", unit: units.Short,
			needs: databaseSeen, empty: ownWorkersOnly,
			about:  "In the run's tables. They saw up and down with autovacuum; a steady rise is a transaction that keeps it from its work.",
			series: []series{{"dead", "max(max_over_time(spillway_postgres_dead_tuples{@}[$__interval]))"}},
		},
	}
}

func outboxAndRetention() []panel {
	return []panel{
		graph{
			title: "Outbox", axis: "rows", unit: units.Short,
			about:  "Written and not yet confirmed. Growth means that the relay is behind the writers. 0 in a run without an outbox.",
			series: []series{{"pending", "sum(max_over_time(spillway_outbox_pending_messages{@}[$__interval]))"}},
		},
		graph{
			title: "Relay lag", axis: "row written to confirm, seconds", unit: units.Seconds,
			about: "Only runs with an outbox have it.",
			series: []series{
				{"p50", quantile(0.5, "spillway_relay_lag_seconds")},
				{"p99", quantile(0.99, "spillway_relay_lag_seconds")},
			},
		},
		graph{
			title: "Claims forgotten", axis: "claims per second", unit: units.Short,
			about:  "By the inbox's retention. A message that comes again after its claim has gone is applied again.",
			series: []series{{"forgotten", perSecond("spillway_inbox_forgotten_total{@}")}},
		},
	}
}
