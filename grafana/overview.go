package grafana

import "github.com/grafana/grafana-foundation-sdk/go/units"

// overview is what one looks at while a run goes on.
func overview() board {
	return board{
		file: "run-overview", title: "Run overview",
		about: "One run of spillway: its verdict and four measures, then each second of it. Red marks are faults. In a long range, a point is the peak of its step.",
		parts: true,
		rows: []row{
			{"Result", append(headline(), details()...)},
			{"The four measures over time", []panel{ages(), latencies(), stormSize(), inboxThroughput()}},
			{"Load", []panel{
				throughput(),
				cells{
					title: "Confirm latency distribution", metric: "spillway_confirm_latency_seconds",
					about: "How long the broker took to confirm, from the sending. A second band above the first is a second kind of confirm: a disk, a queue's leader elsewhere.",
				},
			}},
			{"Where the time went", []panel{stageMeans(), stageShares()}},
			{"Failures and retries", []panel{errorShare(), messageRetries(), parkingRate(), breakerState()}},
			{"Account", []panel{account()}},
			{"Instances of a run on several machines", byInstance()},
		},
	}
}

// narrow is the width of the first number in a line of five.
const narrow = gridWidth - 4*numberWidth

// audited is 1 once the run has a verdict. Older versions of spillway export an account of zeros before that.
const audited = "(max(last_over_time(spillway_verdict{@}[$__range])) > 0)"

// headline is the verdict and the four measures.
func headline() []panel {
	panels := []panel{number{
		title: "Verdict", width: narrow, expr: verdictOf("max", "{@"), names: verdictNames(),
		about: "Known when the audit is done. Invalid is a measurement that cannot be trusted.",
	}}
	for _, m := range measures() {
		panels = append(panels, number{
			title: m.title, unit: m.unit, expr: "max(" + final(m.metric+"{@}") + ")",
			about: m.about + " As in result.json; unknown before the audit, and if the run did not measure it.",
		})
	}
	return panels
}

func details() []panel {
	return []panel{
		number{
			title: "Phase", width: narrow,
			expr:  "6 * " + audited + " or " + oneOf("max", "spillway_phase{@", "phase", "warm-up", "load", "drain", "redrive", "audit"),
			about: "The last phase seen. Rates mean something under load; in the drain nothing new is offered.",
			names: []name{
				{"starting", "text"}, {"warm-up", "text"}, {"load", "blue"}, {"drain", "text"}, {"redrive", "text"}, {"audit", "text"}, {"finished", "text"},
			},
		},
		number{
			title: "Lost or doubled", steps: noneIsGood(),
			about: "Messages lost, applied twice, or claimed without an effect, as the audit found them; also where the profile declares that its settings cannot avoid it.",
			expr: "sum(max by (entry) (" + final(`spillway_account_messages{@,entry=~"lost|duplicate_effects|missing_effects"}`) + "))" +
				" and max(" + final(`spillway_account_messages{@,entry="lost"}`) + ") and " + audited,
		},
		number{
			title: "Parked", steps: []step{{"green", 0}, {"orange", 1}},
			about: "Messages that ended in the parking lot, as the audit found them: each is for a person to look at. Before the audit, how often one was put there: " +
				"a message whose delivery was not acked in time is parked twice.",
			expr: "(max(" + final(`spillway_account_messages{@,entry="parked"}`) + ") and " + audited + ") or sum(" + final("spillway_parked_total{@}") + ") > 0",
		},
		number{
			title: "Acceptance p99 of the run", unit: units.Seconds,
			about: "Of everything measured so far, estimated from histogram buckets: from the instant at which a message was due to its confirm.",
			expr:  quantileOfRun(0.99, "spillway_acceptance_latency_seconds"),
		},
		number{
			title: "Amplification", unit: units.Short, steps: []step{{"green", 0}, {"orange", 1.5}, {"red", 3}},
			about: "Deliveries for each distinct message so far. 1 is a path without retries.",
			expr:  amplification(final),
		},
	}
}

// amplification reads its counters with final or peak.
func amplification(read func(selector string) string) string {
	return "sum(" + read("spillway_deliveries_total{@}") + ") / (sum(" + read("spillway_distinct_deliveries_total{@}") + ") > 0)"
}

func latencies() panel {
	return graph{
		title: "Confirm latency over time", axis: "latency, seconds", unit: units.Seconds,
		about: "Percentiles of each step. Confirm counts from the sending, acceptance and sojourn from the instant at which the message was due. Where confirm looks well and acceptance does not, messages waited before they could be sent.",
		series: []series{
			{"confirm p50", quantile(0.5, "spillway_confirm_latency_seconds")},
			{"confirm p99", quantile(0.99, "spillway_confirm_latency_seconds")},
			{"acceptance p99", quantile(0.99, "spillway_acceptance_latency_seconds")},
			{"sojourn p99", quantile(0.99, "spillway_sojourn_seconds")},
		},
	}
}

// Series that stay 0 when the handlers are those of the user's own service, which spillway cannot see, and what a graph says then.
const (
	handlerErrors   = `spillway_handled_total{@,result=~"transient|permanent|unknown"}`
	noHandlerErrors = "No handler errors seen. Your own service and spillway push report none."
	retryReturns    = "spillway_retry_returns_total{@}"
)

func throughput() panel {
	return graph{
		title: "Offered, confirmed and goodput", axis: "messages per second", unit: units.Short,
		about: "Asked for is what the load's shape says, offered what became due. Goodput is first-time effects: below the others, messages queue or are retried.",
		series: []series{
			{"asked for", "sum(max_over_time(spillway_offered_messages_per_second{@}[$__interval]))"},
			{"offered", perSecond("spillway_arrivals_total{@}")},
			{"confirmed", perSecond(`spillway_publish_outcomes_total{@,outcome="confirmed"}`)},
			{"goodput", perSecond(`spillway_handled_total{@,result="applied"}`)},
			{"shed", perSecond("spillway_shed_total{@}")},
		},
	}
}

const (
	stageSeconds = "spillway_stage_seconds_total{@}"
	noStages     = "No stages seen. spillway push reports none."
)

func stageMeans() panel {
	return graph{
		title: "Time from due to done by stage", axis: "mean time, seconds", unit: units.Seconds, stacked: true, empty: noStages,
		about:  "Of the messages that took effect in each step; the stages add up to their mean sojourn time. The time inside your own service is unseen.",
		series: []series{{"{{stage}}", meanRate(stageSeconds, "stage") + " / on () group_left () (" + countRate("spillway_sojourn_seconds") + " > 0)"}},
	}
}

func stageShares() panel {
	return graph{
		title: "Share of each stage", axis: "share of the time from due to done", unit: units.PercentUnit, stacked: true, empty: noStages,
		about:  "Messages wait in front of what limits them: a growing share of ready or prefetch means that the consumers do not keep up.",
		series: []series{{"{{stage}}", meanRate(stageSeconds, "stage") + " / on () group_left () (" + meanRate(stageSeconds) + " > 0)"}},
	}
}

func ages() panel {
	return graph{
		title: "Oldest-message age over time", axis: "age, seconds", unit: units.Seconds,
		about: "A line that rises as fast as time passes is a place that nothing leaves. Unsettled is over all places, from the instant at which the message was due.",
		series: []series{
			{"{{place}}", `max by (place) (max_over_time(spillway_oldest_age_seconds{@,place=~"work|retry|parking|unsettled"}[$__interval]))`},
		},
	}
}

func errorShare() panel {
	return graph{
		title: "Share of errors", axis: "share of handler calls", unit: units.PercentUnit, needs: handlerErrors, empty: noHandlerErrors,
		about: "Of all finished handler calls, those that ended in an error. Transient and unknown errors are retried, permanent ones are parked.",
		series: []series{{"{{result}}", meanRate(handlerErrors, "result") +
			" / on () group_left () (" + meanRate("spillway_handled_total{@}") + " > 0)"}},
	}
}

func messageRetries() panel {
	return graph{
		title: "Retries per message", axis: "retries", unit: units.Short,
		needs: retryReturns, empty: "No retries seen. Those of a service observed from outside are not measured.",
		about: "Of the messages that were done in this moment. At the limit of attempts a message is parked.",
		series: []series{
			{"mean", mean("spillway_message_retries")},
			{"p99", quantile(0.99, "spillway_message_retries")},
		},
	}
}

func parkingRate() panel {
	return graph{
		title: "Into the parking lot", axis: "messages per second", unit: units.Short, stacked: true,
		about:  "Messages that workers gave up on, by reason. Each waits for a person.",
		series: []series{{"{{reason}}", perSecond(`spillway_parked_total{@,reason!="other"}`, "reason")}},
	}
}

func stormSize() panel {
	return graph{
		title: "Retry storm size over time", axis: "messages, and messages per second", unit: units.Short,
		about: "What waits in retry tiers will come back whatever is done now. Returns above arrivals are a storm.",
		series: []series{
			{"waiting in tiers", "sum(max_over_time(spillway_retry_debt_messages{@}[$__interval]))"},
			{"returns per second", "max(" + peak("spillway_retry_storm_per_second{@}") + ")"},
			{"arrivals per second", perSecond("spillway_arrivals_total{@}")},
		},
	}
}

func inboxThroughput() panel {
	return graph{
		title: "Inbox throughput over time", axis: "messages per second", unit: units.Short, stacked: true,
		about: "What the handlers made of deliveries. Applied and refused are done with; duplicates were absorbed; the others come back or are parked.",
		series: []series{
			{"{{result}}", perSecond(`spillway_handled_total{@,result!="other"}`, "result")},
		},
	}
}

func breakerState() panel {
	return graph{
		title: "Circuit breaker", axis: "1 while in the state", unit: units.Short, stacked: true,
		needs: "spillway_breaker_opens_total{@}", empty: "The breaker never opened, or the run has none.",
		about: "While it is open no handler starts, and the work queue grows in the place of the retry tiers.",
		series: []series{
			{"{{state}}", `max by (state) (max_over_time(spillway_breaker_state{@,state!="other"}[$__interval]))`},
		},
	}
}

func account() panel {
	return table{
		title: "Account of every message", width: graphWidth, sortBy: "Messages",
		about:  "As in result.json; empty until the audit is done. docs/measurement.md says how the entries add up.",
		labels: []heading{{label: "entry", title: "Entry"}},
		columns: []column{{
			title: "Messages", unit: allDigits,
			expr: "max by (entry) (" + final(`spillway_account_messages{@,entry!="other"}`) + ") and on () " + audited,
		}},
	}
}

// byInstance shows the chosen instances. It has no data for a run of one.
func byInstance() []panel {
	return []panel{
		graph{
			title: "Messages of each instance", axis: "messages per second", unit: units.Short,
			about:  "What became due at those that publish, and what was delivered to those that work. Instances of one role have much the same.",
			series: []series{{"{{instance}}", perSecond(`spillway_instance_messages_total{@,instance=~"$instance"}`, "instance")}},
		},
		graph{
			title: "Processors in use", axis: "processors", unit: units.Short,
			about:  "By each instance. The lead is not among them.",
			series: []series{{"{{instance}}", perSecond(`spillway_instance_cpu_seconds_total{@,instance=~"$instance"}`, "instance")}},
		},
		graph{
			title: "Mean schedule lag of each instance", axis: "lag, seconds", unit: units.Seconds,
			about: "From the due instant to the first write. One instance above the others has too little of its machine.",
			series: []series{{"{{instance}}", meanRate(`spillway_instance_schedule_lag_seconds_total{@,instance=~"$instance",role="load"}`, "instance") +
				" / (" + meanRate(`spillway_instance_messages_total{@,instance=~"$instance",role="load"}`, "instance") + " > 0)"}},
		},
		graph{
			title: "Clock error and delay of events", axis: "time, seconds", unit: units.Seconds,
			about: "By how much an instance's clock may be wrong at most, and how old its events were when the lead counted them. A run is invalid above 1 ms and a tenth of the median sojourn, or above 100 ms.",
			series: []series{
				{"{{instance}}, clock", `max by (instance) (max_over_time(spillway_instance_clock_error_seconds{@,instance=~"$instance"}[$__interval]))`},
				{"{{instance}}, events", `max by (instance) (max_over_time(spillway_instance_event_delay_seconds{@,instance=~"$instance"}[$__interval]))`},
			},
		},
	}
}
