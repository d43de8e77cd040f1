package profile_test

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestParse_warnsOfSplitRateLimit(t *testing.T) {
	t.Parallel()
	const queues = "load: {rate: 80, duration: 5s, classes: [{name: a}, {name: b}]}\n" +
		"topology: {queues: [{name: urgent, classes: [a], workers: {count: 2}}, {name: bulk}]}\n"
	for workers, want := range map[string]string{
		"{count: 1, processes: 2, rate_limit: 100}": "workers.rate_limit: is split between 2 processes, and queue bulk has a worker in only 1 of them",
		"{count: 2, processes: 2, rate_limit: 100}": "",
		"{count: 1, processes: 1, rate_limit: 100}": "",
		"{count: 1, processes: 2}":                  "",
	} {
		p := must.Get(profile.Parse(profile.Source{Name: "a.yaml", Data: []byte(queues + "workers: " + workers)}, nil))(t)
		if got := strings.Join(p.Warnings, "\n"); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", workers, got, want)
		}
	}
}
