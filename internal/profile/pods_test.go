package profile_test

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func parseWithSets(t *testing.T, text string, texts ...string) (*profile.Profile, error) {
	t.Helper()
	var sets []profile.Set
	for _, set := range texts {
		sets = append(sets, must.Get(profile.ParseSet(set))(t))
	}
	return profile.Parse(profile.Source{Name: "p.yaml", Data: []byte(text)}, sets)
}

func TestParse_keysOfAPod(t *testing.T) {
	t.Parallel()
	const (
		load    = "load: {rate: 10, duration: 10s}\n"
		works   = load + "workers: {service: {mean: 10ms}}\n"
		classes = "load: {rate: 10, duration: 10s, classes: [{name: a, "
		slow    = "{kind: workers.slow, from: 0s, for: 10s, "
		outage  = "{kind: workers.fail, from: 1s, for: 1s, fail: {transient: 1}"
	)
	for text, want := range map[string]string{
		load + "workers: {service: {mean: 120ms, database: 120ms}}":                      "",
		load + "workers: {service: {mean: 120ms, database: 121ms}}":                      "p.yaml:2:44: workers.service.database: 121ms is above the mean service time of 120ms",
		load + "workers: {service: {mean: 1s, database: 1ms, in_transaction: true}}":     "workers.service.database: conflicts with",
		load + "workers: {service: {mean: 1s, database: 1ms}}\ninbox: {strategy: batch}": "needs handlers that take a connection",
		classes + "service: {mean: 10ms, database: 20ms}}]}":                             "load.classes.0.service.database: 20ms is above",
		classes + "rate_limit: 10/min}]}":                                                "",
		classes + "rate_limit: 1}]}\nworkers: {batch: {size: 2}}":                        "rate_limit: conflicts with workers.batch",
		load + "workers: {connections: 2}\ninbox: {strategy: none}":                      "workers.connections: has no effect",
		load + "workers: {connections: 2}\ninbox: {strategy: batch}":                     "set inbox.batch.lanes",
		load + "workers: {processes: 2, adaptive: {enabled: true}}":                      "",
		"load: {rate: 10, duration: 10s, hot_key_share: 0.5}":                            "load.hot_key_share: has no effect",
		"load: {rate: 10, duration: 10s, hot_key_share: 0.5}\nbroker: kafka":             "",
		load + "broker: kafka\nmessage: {key: a}":                                        "p.yaml:3:16: message.key: applies only to a service of your own, and service.queue is not set; for the built-in workers, use load.hot_key_share",
		load + "service: {command: [app]}":                                               "service.queue: is required",
		load + "faults: [" + slow + "factor: 5}]":                                        "faults.0.factor: has no effect",
		works + "faults: [" + slow + "factor: 1}]":                                       "faults.0.factor: 1 slows no call",
		works + "faults: [" + slow + "factor: 5, delay: 1s}]":                            "faults.0.delay: is replaced by factor",
		works + "faults: [" + slow + "workers: 3}]":                                      "faults.0.workers: 3 is above the number of workers, which is 2",
		works + "faults: [" + slow + "workers: 1}, " + outage + "}]":                     "",
		works + "faults: [" + slow + "workers: 1}, " + outage + ", workers: 1}]":         "faults.1.from: overlaps",
	} {
		if _, err := parseWithSets(t, text); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s\ngot %v, want %q", text, err, want)
		}
	}
}

func TestParse_onePoolReplacesTheOther(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		workers, set                 string
		connections, shared, handler int
	}{
		{"pool_size: 5", "workers.connections=2", 2, 0, 4},
		{"connections: 2", "workers.pool_size=5", 0, 5, 5},
		{"connections: 20, pool_size: 5", "name=a", 20, 0, 16},
	} {
		p := must.Get(parseWithSets(t, "load: {rate: 10, duration: 10s}\nworkers: {"+tt.workers+"}", tt.set))(t)
		if w := p.Workers; w.Connections != tt.connections || w.PoolSize != tt.shared || p.HandlerConnections() != tt.handler || len(p.Adjusted) != 1 {
			t.Errorf("%+v: got %d, %d and %d, with %v", tt, w.Connections, w.PoolSize, p.HandlerConnections(), p.Adjusted)
		}
	}
}
