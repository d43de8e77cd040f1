package main

import (
	"errors"
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// setIDs gives each panel and row the id of its title.
func setIDs(d *dashboard.Dashboard, ids map[string]uint32) (err error) {
	used := map[uint32]bool{}
	idOf := func(title string) uint32 {
		id := ids[title]
		if id == 0 || used[id] {
			err = errors.Join(err, fmt.Errorf("%q needs a title and an id of its own in panelIDs", title))
		}
		used[id] = true
		return id
	}
	for _, p := range d.Panels {
		if p.RowPanel != nil {
			p.RowPanel.Id = idOf(*p.RowPanel.Title)
		}
	}
	for _, p := range panelsOf(d) {
		p.Id = new(idOf(*p.Title))
	}
	return err
}

// panelIDs has the id of each panel and row, by board and title. A link to one panel (viewPanel) has its id,
// so a panel keeps it when it moves or is renamed. A new panel takes a number that its board has never used.
var panelIDs = map[string]map[string]uint32{
	"run-overview": {
		"Result":                                 1,
		"Verdict":                                2,
		"Oldest-message age":                     3,
		"Confirm latency":                        4,
		"Retry storm size":                       5,
		"Inbox throughput":                       6,
		"Phase":                                  7,
		"Lost":                                   8,
		"Duplicate effects":                      9,
		"Missing effects":                        10,
		"Parked":                                 11,
		"Acceptance p99, entire run":             12,
		"Amplification":                          13,
		"The four measures over time":            14,
		"Oldest-message age over time":           15,
		"Confirm latency over time":              16,
		"Retry storm size over time":             17,
		"Inbox throughput over time":             18,
		"Load":                                   19,
		"Offered, confirmed and throughput":      20,
		"Confirm latency distribution":           21,
		"Where the time went":                    22,
		"Time from due to done by stage":         23,
		"Share of each stage":                    24,
		"Your service: CPU time and memory":      25,
		"Service CPU time per message":           26,
		"Service CPU cores":                      27,
		"Service peak memory":                    28,
		"Service memory growth per message":      29,
		"Failures and retries":                   30,
		"Error ratio":                            31,
		"Retries per message":                    32,
		"Parking rate":                           33,
		"Circuit breaker":                        34,
		"Account":                                35,
		"Message account":                        36,
		"Oldest parked message":                  37,
		"Instances of a run on several machines": 38,
		"Messages by instance":                   39,
		"CPU usage":                              40,
		"Mean schedule lag by instance":          41,
		"Clock error and event delay":            42,
		"Settings":                               43,
		"Rate":                                   44,
		"Workers":                                45,
		"Prefetch":                               46,
		"Concurrency":                            47,
		"Breaker":                                48,
		"Built-in workers: errors and circuit breaker": 49,
		"Time scale":                  50,
		"Backpressure":                51,
		"Nacked":                      52,
		"Blocked":                     53,
		"Blocked for":                 54,
		"Held back":                   55,
		"Shed":                        56,
		"Longest wait to be accepted": 57,
		"Message classes":             58,
		"Latency by class":            59,
		"Oldest-message age by class": 60,
		"Confirm latency by class":    61,
		"Retry storm size by class":   62,
		"Inbox throughput by class":   63,
		"Work queues":                 64,
		"Oldest-message age by queue": 65,
		"Depth by queue":              66,
	},
	"retry-storm": {
		"Size":                       1,
		"Ready by tier":              2,
		"Retry returns and arrivals": 3,
		"Retry debt":                 4,
		"Amplification":              5,
		"Delays and causes":          6,
		"Delay error":                7,
		"Oldest message by tier":     8,
		"Failures by class":          9,
		"Retries scheduled by tier":  10,
		"Parked, by reason":          11,
		"Unconfirmed retry and parking publishes":    12,
		"Built-in workers: delay error and failures": 13,
	},
	"inbox-and-database": {
		"Built-in workers: handlers and pool":    1,
		"Inbox throughput over time":             2,
		"Service time":                           3,
		"Connection pool":                        4,
		"Rows per commit":                        5,
		"PostgreSQL":                             6,
		"Write-ahead log":                        7,
		"Commits":                                8,
		"Sessions waiting for a lock":            9,
		"Dead tuples":                            10,
		"Outbox and retention":                   11,
		"Outbox":                                 12,
		"Relay lag":                              13,
		"Expired inbox claims":                   14,
		"HTTP requests":                          15,
		"Responses":                              16,
		"Response time":                          17,
		"Orders and events that lack each other": 18,
		"Inbox":                                  19,
	},
	"broker": {
		"Queues and traffic":                        1,
		"Work queue":                                2,
		"Ready by queue":                            3,
		"Unacked by queue":                          4,
		"Held by RabbitMQ":                          5,
		"Publishes":                                 7,
		"Deliveries":                                8,
		"RabbitMQ dead letters":                     9,
		"Unconfirmed publishes":                     10,
		"Connections and alarms":                    11,
		"Alarms and blocked connections":            12,
		"Connections lost":                          13,
		"RabbitMQ memory":                           14,
		"Load generator lag":                        15,
		"RabbitMQ: queues, dead letters and memory": 16,
		"CPU and memory":                            17,
		"CPU usage of the servers":                  18,
		"Resident size of the broker":               19,
	},
	"runs": {
		"Results":                      1,
		"Runs":                         2,
		"Trend over commits":           3,
		"Oldest-message age by commit": 4,
		"Confirm latency by commit":    5,
		"Retry storm size by commit":   6,
		"Inbox throughput by commit":   7,
		"Speed":                        8,
		"Throughput":                   9,
		"Confirm p99":                  10,
		"Acceptance p99":               11,
		"Latency p99":                  12,
		"Queues and retries":           13,
		"Ready in the work queue":      14,
		"Oldest unsettled message":     15,
		"Retry returns":                16,
		"Amplification":                17,
		"Settings that differ":         18,
	},
}
