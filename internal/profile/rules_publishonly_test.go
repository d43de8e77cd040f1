package profile

import "testing"

const withoutWorkers = sound + "workers:\n  count: 0\n"

func TestPublishOnly_refusesWhatNeedsWorkers(t *testing.T) {
	t.Parallel()
	refused(t, withoutWorkers, map[string]string{
		"topology: {queues: [{name: a}]}":                    "topology.queues: needs workers, and workers.count is 0",
		"  scale: {most: 4}":                                 "workers.scale.most: needs workers",
		"redrive: {rate: 10}":                                "redrive.rate: needs workers",
		"plan: {rate: 10}":                                   "plan: needs workers",
		"faults: [{kind: workers.slow, from: 1s, for: 1s}]":  "workers.slow needs workers",
		"faults: [{kind: postgres.stop, from: 1s, for: 1s}]": "postgres.stop needs workers",
		"faults: [{kind: broker.close-connections, side: workers, from: 1s, for: 1s}]": "broker.close-connections needs workers",
	})
	refused(t, "name: a\nworkers: {count: 0}\n", map[string]string{"load: {backlog: 100, duration: 1s}": "load.backlog: waits for workers"})
	parseText(t, withoutWorkers+"faults: [{kind: broker.kill, from: 1s, for: 1s}]\n")
	parseText(t, withoutWorkers+"publish: {mode: outbox}\nfaults: [{kind: postgres.stop, from: 1s, for: 1s}]\n")
}

func TestPublishOnly_expectsAnyNumberQueuedByDefault(t *testing.T) {
	t.Parallel()
	noWorkers := Set{Path: "workers.count", Value: "0"}
	for name, row := range map[string]struct {
		yaml  string
		sets  []Set
		isAny bool
	}{
		"without workers":               {withoutWorkers, nil, true},
		"with workers":                  {sound, nil, false},
		"the file states both":          {withoutWorkers + "expect: {queued: 0}\n", nil, false},
		"a saved profile is overridden": {sound + "expect: {queued: 0}\n", []Set{noWorkers}, true},
		"it has a limit of its own":     {sound + "expect: {queued: 5}\n", []Set{noWorkers}, false},
		"both are overridden":           {sound, []Set{noWorkers, {Path: "expect.queued", Value: "0"}}, false},
	} {
		p, err := Parse(Source{Name: "a.yaml", Data: []byte(row.yaml)}, row.sets)
		if err != nil || (p.Expect.Queued == nil) != row.isAny {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
}
