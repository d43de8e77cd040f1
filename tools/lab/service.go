package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"spillway/internal/result"
	"spillway/internal/upgrade"
	"spillway/tools/lab/runs"
)

// exampleService is the profile that defines the messages and the service of these measurements.
const exampleService = "examples/inventory/spillway.yaml"

// serviceOverrides returns changes, plus the overrides that every run of exampleService needs. A
// run reads the profile from stdin, so its paths are made relative to the repository.
func serviceOverrides(changes ...string) []string {
	const dir = "examples/inventory/"
	return append(changes, "faults=[]", "service.dir="+dir, "message.body="+dir+"order.json", "setup.definitions="+dir+"definitions.json", "setup.sql=["+dir+"schema.sql]")
}

// serviceBenchmarks measure the accuracy and overhead of observing a user's service.
func serviceBenchmarks() []benchmark {
	overload := serviceOverrides("load.duration=4s", "load.rate=4000", "drain.timeout=1s", "expect.queued=any")
	steady := serviceOverrides("load.duration=5s")
	const wire, outside = "service.observe=wire", "service.observe=outside"
	with := func(changes []string, more ...string) []string { return slices.Concat(changes, more) }
	limited := with(overload, "load.rate=400", "setup.sql=[examples/inventory/schema.sql, tools/lab/profiles/slow-insert.sql]")
	return []benchmark{
		{
			name: "service-times", roundsPerPair: 0.6,
			sides: []side{
				sojournSide("service", exampleService, serviceOverrides("load.duration=10s")...),
				sojournSide("own workers", "tools/lab/profiles/service.yaml"),
			},
			rows: []row{
				{label: "latency p50, a service against built-in workers", key: "service ms", baseKey: "own workers ms", digits: 3},
			},
		},
		{
			name: "service-watched", roundsPerPair: 2.4, // machine drift exceeds the overhead, so rounds are short and many
			sides: []side{
				runSide("watched", exampleService, with(overload, outside), reportedThroughput),
				unobservedSide("alone", with(overload, outside)),
			},
			rows: []row{
				{label: "throughput of a service, observed against unobserved", key: "watched msg/s", baseKey: "alone msg/s", wanted: atLeast, bound: 0.68, digits: 3, noInterval: true, needRounds: 5},
			},
		},
		{
			name: "service-limited",
			sides: []side{
				runSide("watched", exampleService, with(limited, wire), reportedThroughput),
				unobservedSide("alone", with(limited, outside)),
			},
			rows: []row{
				{label: "the same at a limit of 200 messages/s, with the proxy", key: "watched msg/s", baseKey: "alone msg/s", wanted: atLeast, bound: 0.87, digits: 3, noInterval: true, needRounds: 5},
			},
		},
		{
			name: "proxy-latency",
			sides: []side{
				sojournSide("wire", exampleService, with(steady, wire)...),
				sojournSide("outside", exampleService, with(steady, outside)...),
			},
			rows: []row{
				{label: "latency p50 of a service, added by the proxy", key: "wire ms", baseKey: "outside ms", minus: true, wanted: atMost, bound: 0.55, digits: 2, noInterval: true, needRounds: 5},
			},
		},
		{
			name: "proxy-throughput", roundsPerPair: 2.4, // as for service-watched
			sides: []side{
				runSide("wire", exampleService, with(overload, wire), reportedThroughput),
				runSide("outside", exampleService, with(overload, outside), reportedThroughput),
			},
			rows: []row{
				{label: "throughput of a service, with the proxy against without", key: "wire msg/s", baseKey: "outside msg/s", wanted: atLeast, bound: 0.8, digits: 3, noInterval: true, needRounds: 5},
			},
		},
		{
			name:  "templates",
			sides: []side{{"spillway", measureTemplates}, plainLoop()},
			rows: []row{
				{label: "CPU per message from a template, against a plain loop", key: "spillway us/msg", baseKey: "plain loop us/msg", wanted: atMost, bound: 1.8, digits: 2},
			},
		},
	}
}

// sojournSide returns a side that measures a run's median latency (from due to done), in
// milliseconds.
func sojournSide(name, profile string, changes ...string) side {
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

// unobservedSide returns a side that measures the throughput of the service while nothing reads its commits.
func unobservedSide(name string, changes []string) side {
	return side{name, func(ctx context.Context) (round, error) {
		p, err := runs.Profile(exampleService, changes...)
		if err != nil {
			return nil, err
		}
		dir, err := os.MkdirTemp("", "spillway-lab-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		output, runErr := runs.Command(ctx, dir, p, "--observers", "off", "--keep=false").CombinedOutput() // without timings, the exit code is not 0
		r, err := upgrade.ReadResult(dir)
		if err != nil {
			return nil, fmt.Errorf("%w\n%s", errors.Join(err, runErr), output)
		}
		return reportedThroughput(dir, r)
	}}
}

// serviceSummary matches the summary that the service prints on exit.
var serviceSummary = regexp.MustCompile(`handled \d+ messages, ([\d.]+) a second`)

// reportedThroughput returns the throughput that the service itself reports, which is available with and
// without observation.
func reportedThroughput(dir string, _ *result.Result) (round, error) {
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

// measureTemplates measures the CPU time per message that is built from a body template, at the broker's
// maximum rate. The service is kept mostly idle, since its CPU time is counted with the run's.
func measureTemplates(ctx context.Context) (round, error) {
	p, err := runs.Profile(exampleService, serviceOverrides("load={mode: closed, duration: 8s, publishers: 1, confirm_window: 200}",
		"service.env.WORKERS=1", "service.env.PREFETCH=1", "drain.timeout=1s", "expect.queued=any")...)
	if err != nil {
		return nil, err
	}
	r, used, err := runOnce(ctx, p, nil)
	if err != nil {
		return nil, err
	}
	return round{"us/msg": float64(used.cpuTime.Microseconds()) / float64(r.Messages.Confirmed)}, nil
}
