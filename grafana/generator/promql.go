package main

import (
	"fmt"
	"strings"
)

// The functions in this file return PromQL. A step is the interval between two points of a graph.
//
// No query reads a run's series without a range. A plain selector misses what happens between two
// steps. It also repeats the last sample for five minutes if the series has no staleness marker, as
// in a backfilled run.

// pastRuns is how far back the dashboards find runs by default.
const pastRuns = "7d"

// selectorOf selects a metric's series. runs is the matcher of their runs: selectedRuns, or the placeholder @.
func selectorOf(metric, runs string, matchers ...string) string {
	return metric + "{" + strings.Join(append([]string{runs}, matchers...), ",") + "}"
}

// lastInRange is the last sample in the dashboard's range, for an instant query.
func lastInRange(selector string) string { return "last_over_time(" + selector + "[$__range])" }

// lastOfRun is like lastInRange, but also finds a run that has ended up to pastRuns before the range does.
func lastOfRun(selector string) string {
	return "(" + lastInRange(selector) + " or last_over_time(" + selector + "[" + pastRuns + "]))"
}

// peak is the highest sample of each step.
func peak(selector string) string { return "max_over_time(" + selector + "[$__interval])" }

// finalValue is the value of a gauge of the result, at every step of a range that includes the run's end.
func finalValue(selector string) string { return "last_over_time(" + selector + "[$__range] @ end())" }

// capped is expr, but at most limit, if that has a series with the same labels.
func capped(expr, limit string) string { return fmt.Sprintf("(%[2]s < %[1]s) or %[1]s", expr, limit) }

// lastRate is the rate between the last two samples of a counter. It replaces a rate whose window
// is too short for the interval of the samples.
func lastRate(selector string) string { return "irate(" + selector + "[5m])" }

// sampledInStep has the series that have a sample in each step, so that lastRate ends with the run.
func sampledInStep(selector string) string { return "last_over_time(" + selector + "[$__interval])" }

// peakRate is the highest rate of a counter in each step, summed over all of its series or grouped
// by the given labels. The mean of a step would show a run of one minute at a tenth of its rate
// when a step is ten minutes. The operators are outside the subqueries, where they would take
// seconds for a week.
func peakRate(selector string, by ...string) string {
	highest := func(rate string) string {
		return fmt.Sprintf("max_over_time(%s(%s)[$__interval:%s])", sumBy(by), rate, minStep)
	}
	return fmt.Sprintf("%s > 0 or %s and %s(%s)", highest("rate("+selector+"[4s])"), highest(lastRate(selector)), sumBy(by), sampledInStep(selector))
}

// slope is a counter's rate over the samples in each step, for a graph of many runs. Unlike meanRate, it does not shrink if
// a step outlasts a run. Unlike peakRate, its cost follows the samples, and not the seconds of the range.
func slope(selector string, by ...string) string {
	return fmt.Sprintf("%s(deriv(%s[$__interval]) or %s and %s)", sumBy(by), selector, lastRate(selector), sampledInStep(selector))
}

// serverRate is the rate of a counter of RabbitMQ. Its scrape interval may be longer than the data source says, and then
// $__rate_interval holds too few samples.
func serverRate(metric string) string {
	return fmt.Sprintf("sum(rate(%[1]s[$__rate_interval]) or %[2]s and %[1]s)", metric, lastRate(metric))
}

// serverPeak is like peak for a gauge of RabbitMQ. See serverRate.
func serverPeak(selector string) string {
	return fmt.Sprintf("max_over_time(%[1]s[$__rate_interval]) or %[1]s", selector)
}

// meanRate is the mean rate of a counter in each step. It is for ratios, in which the length of the
// step cancels out.
func meanRate(selector string, by ...string) string {
	return fmt.Sprintf("%s(rate(%s[$__rate_interval]) or %s and %s)", sumBy(by), selector, lastRate(selector), sampledInStep(selector))
}

func sumBy(labels []string) string {
	if len(labels) == 0 {
		return "sum"
	}
	return "sum by (" + strings.Join(labels, ", ") + ") "
}

// ifEverPositive is expr for a run in which the selected series was ever above 0, and empty for other runs.
func ifEverPositive(selector, expr string) string {
	return fmt.Sprintf("(%s) and on () max(max_over_time(%s[$__range] @ end())) > 0", expr, selector)
}

// encodeOneHot turns a gauge with one series for each label value, of which at most one ends at 1, into a
// single number: 1 for the first of values, 2 for the second, and so on, or 0 for none. runs is
// as for selectorOf, and aggregate is an operator with its grouping, such as "max". last is
// lastOfRun or lastInRange.
func encodeOneHot(aggregate string, last func(selector string) string, metric, runs, label string, values ...string) string {
	terms := make([]string, len(values))
	for i, v := range values {
		terms[i] = fmt.Sprintf("%d * %s(%s)", i+1, aggregate, last(selectorOf(metric, runs, fmt.Sprintf("%s=%q", label, v))))
	}
	return strings.Join(terms, " + ")
}

// quantile is a quantile of the samples in each step. It uses the native histogram (accurate to 9%)
// if Prometheus has one, and the classic buckets otherwise.
func quantile(q float64, metric string, by ...string) string {
	return fmt.Sprintf("histogram_quantile(%[1]v, %[2]s) or histogram_quantile(%[1]v, %[3]s)",
		q, meanRate(metric+"{@}", by...), meanRate(metric+"_bucket{@}", append([]string{"le"}, by...)...))
}

// mean is the mean of the samples in each step.
func mean(metric string) string {
	return fmt.Sprintf("histogram_avg(%s) or %s / (%s > 0)", meanRate(metric+"{@}"), meanRate(metric+"_sum{@}"), meanRate(metric+"_count{@}"))
}

// countRate is a histogram's mean number of samples per second in each step.
func countRate(metric string) string {
	return fmt.Sprintf("(histogram_count(%s) or %s)", meanRate(metric+"{@}"), meanRate(metric+"_count{@}"))
}

// quantileOfRun is a quantile of all samples so far.
func quantileOfRun(q float64, metric string) string {
	return fmt.Sprintf("histogram_quantile(%[1]v, sum(%[2]s)) or histogram_quantile(%[1]v, sum by (le) (%[3]s))",
		q, lastOfRun(metric+"{@}"), lastOfRun(metric+"_bucket{@}"))
}

// runBounds returns the times before the selected run's first sample and after its last, in Unix
// milliseconds. Each is off by less than boundStep.
func runBounds() (start, end string) {
	const boundStep = 15 // seconds
	steps := fmt.Sprintf("timestamp(last_over_time(spillway_build_info{@}[%[1]ds]))[%[2]s:%[1]ds]", boundStep, pastRuns)
	return fmt.Sprintf("1000 * (min(min_over_time(%s)) - %d)", steps, boundStep), fmt.Sprintf("1000 * max(max_over_time(%s))", steps)
}

// highestOfRun is the highest sample of a run so far.
func highestOfRun(selector string) string {
	return "max(max_over_time(" + selector + "[" + pastRuns + "]))"
}
