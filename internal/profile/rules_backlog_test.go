package profile

import (
	"strings"
	"testing"
)

func TestBacklogAndPoolRules(t *testing.T) {
	t.Parallel()
	const (
		backlog = "load: {backlog: 100, duration: 10s}\n"
		steady  = "load: {rate: 5, duration: 10s}\n"
		squeeze = "faults: [{kind: postgres.pool-squeeze, from: 1s, for: 1s, leave: 2}]\n"
	)
	for name, c := range map[string]struct{ text, want string }{
		"backlog without a rate": {backlog, ""},
		"backlog with a rate":    {"load: {backlog: 100, rate: 5, duration: 10s}\n", ""},
		"neither":                {"load: {duration: 10s}\n", "load.rate: is required"},
		"warm-up":                {"load: {backlog: 100, duration: 10s, warmup: 1s}\n", "load.warmup: must be 0s"},
		"closed load":            {"load: {backlog: 100, duration: 10s, mode: closed}\n", "load.mode: closed cannot follow"},
		"shape without a rate":   {"load: {backlog: 100, duration: 10s, shape: [{kind: ramp}]}\n", "load.shape: has no effect with load.rate 0"},
		"outbox":                 {backlog + "publish: {mode: outbox}\n", "publish.mode: outbox is not supported"},
		"short queue":            {backlog + "topology: {max_length: 99}\n", "cannot hold load.backlog"},
		"running service":        {backlog + "service: {queue: q}\nmessage: {body: b.json, routing_key: q}\ntopology: {isolation: predeclared}\n", "this service is already running"},
		"pool":                   {steady + "workers: {pool_size: 3}\n" + squeeze, ""},
		"pool without database":  {steady + "workers: {pool_size: 3}\ninbox: {strategy: none}\n", "workers.pool_size: has no effect"},
		"squeeze of nothing":     {steady + "workers: {pool_size: 2}\n" + squeeze, "want less than workers.pool_size"},
	} {
		_, err := Parse(Source{Data: []byte("name: a\n" + c.text)}, nil)
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
