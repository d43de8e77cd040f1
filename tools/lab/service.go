package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"spillway/internal/result"
	"spillway/tools/lab/runs"
)

// exampleService is the profile that defines the messages and the service of these measurements.
const exampleService = "examples/inventory/spillway.yaml"

// serviceOverrides returns changes, plus the overrides that every run of exampleService needs. A
// run reads the profile from stdin, so its paths are made relative to the repository.
func serviceOverrides(changes ...string) []string {
	const dir = "examples/inventory/"
	return append(changes, "faults=[]", "message.body="+dir+"order.json", "setup.definitions="+dir+"definitions.json", "setup.sql=["+dir+"schema.sql]")
}

// services measure the accuracy and overhead of observing a user's service.
func services() []benchmark {
	overload := serviceOverrides("load.duration=4s", "load.rate=4000", "drain.timeout=1s", "expect.queued=any")
	steady := serviceOverrides("load.duration=5s")
	const wire, outside = "service.observe=wire", "service.observe=outside"
	with := func(changes []string, more ...string) []string { return slices.Concat(changes, more) }
	return []benchmark{
		{
			name: "service-times", roundsPerPair: 0.6,
			sides: []side{
				dueToDone("service", exampleService, serviceOverrides("load.duration=10s")...),
				dueToDone("own workers", "tools/lab/profiles/service.yaml"),
			},
			rows: []row{
				{measure: "sojourn p50, a service against built-in workers", ours: "service ms", against: "own workers ms", digits: 3},
			},
		},
		{
			name: "service-watched", roundsPerPair: 2.4, // machine drift exceeds the overhead, so rounds are short and many
			sides: []side{
				runSide("watched", exampleService, with(overload, outside), handled),
				runSide("alone", exampleService, with(overload, outside, "service.done=null"), handled),
			},
			rows: []row{
				{measure: "throughput of a service, observed against unobserved", ours: "watched msg/s", against: "alone msg/s", wanted: atLeast, bound: 0.95, digits: 3, exact: true, rounds: 5},
			},
		},
		{
			name: "proxy-latency",
			sides: []side{
				dueToDone("wire", exampleService, with(steady, wire)...),
				dueToDone("outside", exampleService, with(steady, outside)...),
			},
			rows: []row{
				{measure: "sojourn p50 of a service, added by the proxy", ours: "wire ms", against: "outside ms", minus: true, wanted: atMost, bound: 0.3, digits: 2, exact: true, rounds: 5},
			},
		},
		{
			name: "proxy-throughput", roundsPerPair: 2.4, // as for service-watched
			sides: []side{
				runSide("wire", exampleService, with(overload, wire), handled),
				runSide("outside", exampleService, with(overload, outside), handled),
			},
			rows: []row{
				{measure: "throughput of a service, with the proxy against without", ours: "wire msg/s", against: "outside msg/s", wanted: atLeast, bound: 0.95, digits: 3, exact: true, rounds: 5},
			},
		},
		{
			name: "templates", roundsPerPair: 0.5,
			sides: []side{{"spillway", templates}},
			rows: []row{
				{measure: "CPU per message from a template", ours: "spillway us/msg", wanted: atMost, bound: 50, digits: 1, exact: true, rounds: 5}, // 20,000/s from one core
			},
		},
	}
}

// dueToDone returns a side that measures a run's median sojourn (from due to done), in
// milliseconds.
func dueToDone(name, profile string, changes ...string) side {
	const path = "latency_seconds.sojourn.p50"
	base := resultSide(name, profile, []string{path}, changes...)
	return side{name, func(ctx context.Context) (round, error) {
		figures, err := base.measure(ctx)
		if x, measured := figures[path]; measured {
			return round{"ms": 1000 * x}, err
		}
		return nil, err
	}}
}

// serviceSummary matches the summary that the service prints on exit.
var serviceSummary = regexp.MustCompile(`handled \d+ messages, ([\d.]+) a second`)

// handled returns the throughput that the service itself reports, which is available with and
// without observation.
func handled(dir string, _ *result.Result) (round, error) {
	log, err := os.ReadFile(filepath.Join(dir, "service-1.log"))
	if err != nil {
		return nil, err
	}
	status := serviceSummary.FindSubmatch(log)
	if status == nil {
		return nil, fmt.Errorf("%w\n%s", errNoFigure, log)
	}
	rate, err := strconv.ParseFloat(string(status[1]), 64)
	return round{"msg/s": rate}, err
}

// templates measures the CPU time per message that is built from a body template, at the broker's
// maximum rate. The service is kept mostly idle, since its CPU time is counted with the run's.
func templates(ctx context.Context) (round, error) {
	p, err := runs.Profile(exampleService, serviceOverrides("load={mode: closed, duration: 8s, publishers: 1, confirm_window: 200}",
		"service.env.WORKERS=1", "service.env.PREFETCH=1", "drain.timeout=1s", "expect.queued=any")...)
	if err != nil {
		return nil, err
	}
	r, used, err := runOnce(ctx, p, nil)
	if err != nil {
		return nil, err
	}
	return round{"us/msg": float64(used.Microseconds()) / float64(r.Messages.Confirmed)}, nil
}
