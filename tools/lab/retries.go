package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"spillway/tools/lab/evidence"
)

const (
	retryDetails = "results/baselines/study-retry.md" // has the tables that the evidence lacks
	// comparisonRounds is how often each setting is measured, here and in the broker study. With five
	// runs on each side, chance alone puts all runs of either side below all runs of the other in 1
	// of 126 comparisons.
	comparisonRounds = 5
	// serviceRate is the capacity, in calls per second, of the service that the handlers call in
	// profiles/study-retry/outage.yaml: 6 at once, 20 ms each.
	serviceRate = 300
)

// retryStudies returns the studies, each of which compares its settings with its first one. The
// table of the first study goes to docs/design/evidence.md.
func retryStudies() []benchmark {
	strategies := func(load int) (all []side) {
		for _, strategy := range []string{"ttl-tiers", "delayed-retry", "message-ttl", "sleep", "requeue"} {
			all = append(all, afterOutage(strategy, load, "topology.strategy="+strategy))
		}
		return all
	}
	const delayed = "faults=[{kind: postgres.stop, from: 4s, for: 4s}, {kind: network.delay, target: broker, delay: 1ms, from: 0s, for: 30s}]"
	return []benchmark{
		{name: "strategies", sides: strategies(80)},
		{name: "strategies-at-half-load", sides: strategies(50)},
		{name: "tiers", sides: []side{
			afterOutage("ttl-tiers", 80, "topology.strategy=ttl-tiers"),
			afterOutage("at-most-once dead-lettering", 80, "topology.dead_letter_strategy=at-most-once"),
			afterOutage("no jitter", 80, "topology.jitter=false"),
			afterOutage("four shards", 80, "topology.shards=4"),
			afterOutage("three nodes", 80, "topology.nodes=3"), // all on one machine, so the result does not show what replicas cost elsewhere
			afterOutage("1 ms to the broker", 80, delayed),
		}},
		{name: "together", sides: []side{
			retrySide("20,000 failures at once, no jitter", "simultaneous", "topology.jitter=false"),
			retrySide("20,000 failures at once, jitter", "simultaneous", "topology.jitter=true"),
		}},
		{name: "dead-letters", sides: []side{
			deadLetters("at-least-once", 1), deadLetters("at-least-once", 4), deadLetters("at-most-once", 1),
		}},
	}
}

// afterOutage returns a side that runs the study's profile outage with one override. load is in per
// cent of serviceRate.
func afterOutage(name string, load int, change string) side {
	return retrySide(fmt.Sprintf("%s, %d %% load", name, load), "outage", change, fmt.Sprintf("load.rate=%d", serviceRate*load/100))
}

func deadLetters(strategy string, shards int) side {
	return goBenchmark(fmt.Sprintf("the broker alone, %s, shards %d", strategy, shards), "./internal/broker/rabbit",
		fmt.Sprintf("DeadLetters/%s/shards=%d", strategy, shards), "200000x")
}

// retryFigures are the columns of the tables.
var retryFigures = []struct{ name, format, figure string }{
	{"effects in time", "%.2f", effectsInTime},
	{"oldest message, s", "%.1f", "oldest_age_seconds.unsettled.max"},
	{"recovered after, s", "%.1f", "retry_storm.recovery_seconds"},
	{"deliveries/message", "%.2f", "retry_storm.amplification"},
	{"peak returns/s", "%.0f", "retry_storm.peak_returns_per_second"},
	{"late by (p99), s", "%.1f", "latency_seconds.delay_error.p99"},
	{"dead letters/s", "%.0f", "dead-letters/s"}, // reported by a Go benchmark
}

// retrySide returns a side that runs a profile of the study, with changes.
func retrySide(name, profile string, changes ...string) side {
	var paths []string
	for _, f := range retryFigures {
		paths = append(paths, f.figure)
	}
	return resultSide(name, "profiles/study-retry/"+profile+".yaml", paths, changes...)
}

// retries compares the retry strategies and their settings. Within a study, only one thing differs
// at a time.
func retries(ctx context.Context, o options) (table string, complete bool, err error) {
	studies, err := pick(o, retryStudies(), benchmark.String)
	if err != nil {
		return "", false, err
	}
	current, err := newRecord(ctx)
	if err != nil {
		return "", false, err
	}

	measured := records{}
	tables, err := withinBudget(ctx, o, studies, benchmark.String, func(ctx context.Context, b benchmark) (table string, err error) {
		if measured[b.name], err = b.measure(ctx, o, current, comparisonRounds); err != nil {
			return "", err
		}
		return retryTable(b.sides, measured[b.name]), nil
	})
	if err != nil || !o.isWhole() {
		return strings.Join(tables, "\n"), false, err
	}

	details := retryCaption(current.Measured, comparisonRounds)
	for _, b := range studies[1:] { // the first table goes to the evidence
		details += evidence.Table("", retryRows(b.sides, measured[b.name]))
	}
	return tables[0], true, evidence.WritePart(retryDetails, "details", details)
}

func retryTable(sides []side, measured *record) string {
	return evidence.Table(retryCaption(measured.Measured, len(measured.Rounds)), retryRows(sides, measured))
}

func retryCaption(when string, rounds int) string {
	return fmt.Sprintf("%s Median, minimum and maximum of %d runs. **Bold**: no overlap with the first row.", when, rounds)
}

// retryRows has a row for each side, and a column for each figure that any of them has.
func retryRows(sides []side, measured *record) [][]string {
	lines := make([][]string, 1+len(sides))
	lines[0] = []string{"setting"}
	for i, s := range sides {
		lines[i+1] = []string{s.name}
	}
	for _, f := range retryFigures {
		values := make([][]float64, len(sides))
		for i, s := range sides {
			values[i] = valuesOf(measured.Rounds, s.name+" "+f.figure)
		}
		if !slices.ContainsFunc(values, func(sideValues []float64) bool { return len(sideValues) > 0 }) {
			continue
		}
		lines[0] = append(lines[0], f.name)
		for i := range sides {
			lines[i+1] = append(lines[i+1], retryCell(f.format, values[i], values[0], len(measured.Rounds)))
		}
	}
	return lines
}

// retryCell formats a cell. It is bold if its runs do not overlap with those of the first setting.
func retryCell(format string, values, first []float64, rounds int) string {
	text := medianAndRange(values, rounds, func(x float64) string { return fmt.Sprintf(format, x) })
	if allBelow(values, first) || allBelow(first, values) {
		return "**" + text + "**"
	}
	return text
}
