package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"

	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

const defaultPairs = 10

// benchmarks lists everything that `make lab STUDY=speed` measures. A bound guards against regressions, and is
// no goal: it lies about 10 to 20 % beyond the worst end of the row's intervals on fast and slow machines with 2 CPUs.
func benchmarks() []benchmark {
	strategies := func(sideFor func(strategy string) side) []side {
		return []side{sideFor("batch"), sideFor("transaction")}
	}
	return slices.Concat(perfTestBenchmarks(), []benchmark{
		{
			name:  "plain-loop",
			sides: []side{spillwaySide("spillway", "closed"), plainLoop()},
			rows: []row{
				{label: "messages/s against a plain loop", key: "spillway msg/s", baseKey: "plain loop msg/s", wanted: atLeast, bound: 0.95, digits: 3},
				{label: "CPU per message against a plain loop", key: "spillway load us/msg", baseKey: "plain loop us/msg", wanted: atMost, bound: 0.6, digits: 3},
			},
		},
		observerOverhead(),
		traceOverhead(),
		runOverhead(),
		{
			name: "schedule", roundsPerPair: 0.5,
			sides: []side{spillwaySide("spillway", "schedule")},
			rows: []row{
				// The schedule lag includes the wait for a saturated broker, so only the generator's part has a bound.
				{label: "schedule lag at 5,000/s, median", key: "spillway median ms", digits: 2},
				{label: "of which in the generator", key: "spillway generator ms", wanted: atMost, bound: 0.2, digits: 2, noInterval: true, needRounds: 5},
				{label: "schedule lag at 5,000/s, p99", key: "spillway ms", digits: 2},
				{label: "seconds out of 30 within 0.5 % of 5,000/s", key: "spillway s", summary: smallest},
				{label: "messages offered above or below the plan", key: "spillway messages", summary: largest, wanted: atMost, bound: 0, noInterval: true, needRounds: 5},
			},
		},
		{
			name:  "inbox",
			sides: strategies(func(strategy string) side { return inboxSide(strategy, 1000) }),
			rows:  []row{{label: "inbox alone, batch against transaction", key: "batch msg/s", baseKey: "transaction msg/s", wanted: atLeast, bound: 6.5, digits: 2}},
		},
		{
			name:  "inbox-one-sku",
			sides: strategies(func(strategy string) side { return inboxSide(strategy, 1) }),
			rows:  []row{{label: "inbox alone, all messages for one SKU", key: "batch msg/s", baseKey: "transaction msg/s", wanted: atLeast, bound: 25, digits: 2}},
		},
		{
			name:  "retention",
			sides: []side{retentionSide("none"), retentionSide("delete"), retentionSide("partitions")},
			rows: []row{
				{label: "inbox alone, deleting old claims", key: "delete msg/s", baseKey: "none msg/s", digits: 2},
				{label: "inbox alone, dropping old partitions", key: "partitions msg/s", baseKey: "none msg/s", digits: 2},
			},
		},
		{
			name:  "goodput",
			sides: strategies(func(strategy string) side { return endToEnd(strategy, 1000) }),
			rows:  []row{{label: "whole path, batch against transaction", key: "batch effects/s", baseKey: "transaction effects/s", wanted: atLeast, bound: 1.9, digits: 2}},
		},
		{
			name:  "goodput-one-sku",
			sides: strategies(func(strategy string) side { return endToEnd(strategy, 1) }),
			rows:  []row{{label: "whole path, all messages for one SKU", key: "batch effects/s", baseKey: "transaction effects/s", wanted: atLeast, bound: 4.2, digits: 2}},
		},
		{
			name: "bare-loop", roundsPerPair: 2, // the difference is small, so it needs more rounds
			sides: []side{goBenchmark("batch", "./workers/inbox", "BatchAndItsSQL", "40000x")},
			rows:  []row{{label: "batch inbox against its SQL alone", key: "batch msg/s", baseKey: "batch sql-msg/s", wanted: atLeast, bound: 0.75, digits: 3}},
		},
		{
			name:  "relay",
			sides: []side{goBenchmark("relay", "./loadgen/outbox", "Relay", "50000x"), goBenchmark("direct", "./loadgen/outbox", "Direct", "50000x")},
			rows:  []row{{label: "outbox relay against direct publishing", key: "relay rows/s", baseKey: "direct rows/s", wanted: atLeast, bound: 0.55, digits: 3}},
		},
		rawSockets(),
		leadSpeed(),
	}, serviceBenchmarks(), peerBenchmarks())
}

func plainLoop() side {
	return goBenchmark("plain loop", "./internal/broker/rabbit", "PlainLoop", "5s")
}

func inboxSide(strategy string, skus int) side {
	messages := map[string]string{"batch": "100000x", "transaction": "5000x"}[strategy] // so that each strategy takes a few seconds
	return goBenchmark(strategy, "./workers/inbox", fmt.Sprintf("Apply/skus=%d/callers=1024/%s", skus, strategy), messages)
}

func rawSockets() benchmark {
	using := func(kind string) side { return goBenchmark(kind, "./internal/sys/rawio", "Schedule/"+kind, "3000x") }
	return benchmark{
		name:  "raw-sockets",
		sides: []side{using("raw"), using("net")},
		rows:  []row{{label: "CPU per round trip at 1,000/s, raw system calls against package net", key: "raw us/msg", baseKey: "net us/msg", digits: 2}},
	}
}

func retentionSide(policy string) side {
	return goBenchmark(policy, "./workers/inbox", "Retention/"+policy, "150000x")
}

// endToEnd returns a side that measures throughput from publish to commit. With the strategy batch,
// each handler waits for its batch, so the side gets more handlers.
func endToEnd(strategy string, skus int) side {
	changes := []string{"inbox.strategy=" + strategy, fmt.Sprintf("load.skus=%d", skus)}
	if strategy == "batch" {
		changes = append(changes, "inbox.batch.lanes=4", "workers.concurrency=256")
	}
	return spillwaySide(strategy, "backlog", changes...)
}

// speedFile holds the raw data of the speed table in docs/design/evidence.md.
const speedFile = "results/baselines/speed.json"

// onPage names the benchmarks that users decide by. The others only guard against regressions.
var onPage = regexp.MustCompile(`^(perftest.*|schedule|goodput|lead|service-(watched|limited)|proxy-.*)$`)

// ratiosOnFastMachine has, by the label of a row, the median and the range of the ratios on a faster machine, where
// PerfTest gains more than spillway. docs/design/evidence.md names that machine and the build.
var ratiosOnFastMachine = map[string]string{
	"CPU per message against PerfTest, at 1,000/s":  "0.60x (0.54 to 0.79)",
	"CPU per message against PerfTest, at 3,000/s":  "1.46x (1.37 to 1.53)",
	"CPU per message against PerfTest, at 10,000/s": "0.90x (0.85 to 0.92)",
	"CPU per message against PerfTest, closed loop": "0.58x (0.53 to 0.71)",
}

// speed measures the benchmarks. It writes docs/design/evidence.md itself, so that the rows that were not
// measured this time are kept.
func speed(ctx context.Context, o options) (table string, complete bool, err error) {
	wanted, err := pick(o, benchmarks(), benchmark.String)
	if err != nil {
		return "", false, err
	}
	pairs := cmp.Or(o.pairs, defaultPairs)
	measured, err := measureAll(ctx, o, wanted, pairs)
	if err != nil {
		return "", false, err
	}
	if pairs >= defaultPairs && len(o.budget.leftOut) == 0 {
		err = writeSpeed(measured, o.only == nil)
	}
	table, tableErr := tableOf(wanted, measured)
	return table, false, errors.Join(err, tableErr)
}

// writeSpeed writes the measurements of onPage to docs/design/evidence.md and speedFile. Unless replaceAll
// is set, the saved rows of other benchmarks are kept.
func writeSpeed(measured records, replaceAll bool) error {
	if !replaceAll {
		saved, err := runs.Load[records](speedFile)
		if err != nil || saved == nil {
			return cmp.Or(err, errNoFigure)
		}
		maps.Copy(*saved, measured)
		measured = *saved
	}
	measured = maps.Clone(measured) // the caller prints all
	maps.DeleteFunc(measured, func(name string, _ *record) bool { return !onPage.MatchString(name) })
	table, err := tableOf(slices.DeleteFunc(benchmarks(), func(b benchmark) bool { return measured[b.name] == nil }), measured)
	if err == nil {
		err = evidence.WritePart(evidence.Page, "speed", evidence.WithColumn(table, "on a fast machine", ratiosOnFastMachine))
	}
	if err == nil {
		err = runs.Save(speedFile, measured)
	}
	return err
}

// leadSide returns a side that benchmarks the lead, the instance that coordinates a run on several
// machines. benchtime is the number of messages, in the form of go test's -benchtime: "1000x".
func leadSide(benchtime string) side {
	return goBenchmark("lead", "./internal/run/instances", "Lead", benchtime)
}

func leadSpeed() benchmark {
	return benchmark{
		name:  "lead",
		sides: []side{leadSide("5000000x")},
		rows:  []row{{label: "CPU of a lead instance per message, at 500,000/s", key: "lead us/msg", wanted: atMost, bound: 3.8, digits: 2}},
	}
}

// traceOverhead measures the CPU cost of tracing one message in 100, under the closed-loop load.
func traceOverhead() benchmark {
	return benchmark{
		name:  "traces",
		sides: []side{{"on", measureTraced}, spillwaySide("off", "closed", "load.duration=20s")},
		rows: []row{
			{label: "share of the CPU for traces of one message in 100", key: "on %", summary: mean, wanted: atMost, bound: 3.3, digits: 1},
			{label: "CPU per message, traces on against off", key: "on load us/msg", baseKey: "off load us/msg", digits: 3},
		},
	}
}

// traceFuncs matches the functions that build and export traces. It includes the whole HTTP client,
// since nothing else in a run sends much over HTTP.
var traceFuncs = regexp.MustCompile(`^(spillway/internal/(observe/trace|observe/traceexport)|net/http\.\(\*(Transport|persistConn)\))\.`)

// measureTraced runs the load with tracing on. This process receives the traces, so receiving them adds
// nothing to the run's CPU time.
func measureTraced(ctx context.Context) (round, error) {
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer receiver.Close()
	return measureProfiled(ctx, traceFuncs, "--otlp", receiver.URL)
}
