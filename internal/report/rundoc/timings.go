package rundoc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// addLatencies has every latency and age that was measured.
func addLatencies(s *document.Section, r *result.Result, charts *chartSet) {
	s.Add(charts.curvesPlace(), latenciesTable(&r.Latency))
	if r.Latency.Sojourn != nil {
		s.Note(document.Detail, "", unprocessedText(&r.Messages))
		s.Note(document.Detail, "", latencyEndText(r))
	}
	s.Add(agesTable(r))
}

func latenciesTable(all *result.Latencies) document.Table {
	t := document.Table{
		Head: []string{"", "p50", "p90", "p99", "p99.9", "max", "samples"},
		Hint: "The due time is when a message should have been sent, which corrects for coordinated omission. All exclude the warm-up.",
	}
	add := func(name, definition string, l *result.Latency) {
		if l == nil {
			return
		}
		row := durationRow(defined(name, definition), l.P50, l.P90, l.P99, l.P999, l.Max)
		t.Rows = append(t.Rows, append(row, document.Cell{Text: format.Count(l.Count)}))
	}

	add("response time", "response", all.Response)
	add("confirm, from send time", "confirm", all.Confirm)
	add("acceptance, from due time", "acceptance", all.Acceptance)
	add("latency, from due time", "sojourn", all.Sojourn)
	add("latency, from send time", "sojourn_uncorrected", all.SojournUncorrected)
	add("service time", "service", all.Service)
	add("schedule lag", "schedule_lag", all.ScheduleLag)
	add("relay lag", "relay_lag", all.RelayLag)
	add("tier delay error", "delay_error", all.DelayError)
	return t
}

func durationRow(name document.Cell, seconds ...float64) []document.Cell {
	row := []document.Cell{name}
	for _, x := range seconds {
		row = append(row, document.Cell{Text: result.DurationText(x)})
	}
	return row
}

// unprocessedText says how many messages the latency leaves out, or returns "".
func unprocessedText(m *result.Messages) string {
	var never, unknown string
	if n := m.Offered - m.Applied - m.Refused - m.Ignored - m.Settled - m.NotAudited; n > 0 {
		never = fmt.Sprintf("%s of %s messages (%s) were never processed, and have no latency",
			format.Count(n), format.Count(m.Offered), format.Share(float64(n)/float64(m.Offered)))
	}
	if m.NotAudited > 0 {
		unknown = "for " + format.Count(m.NotAudited) + " messages it is unknown whether they were processed"
	}
	return result.Joined("; ", never, unknown)
}

// latencyEndText says where the latencies of a user's service end. It is "" if they end at the commit, as they are defined to.
func latencyEndText(r *result.Result) string {
	switch r.LatencyEnd() {
	case result.EndRow:
		return "Latency ends at the time from service.done.sql; now() is the start of the transaction, and omits the time inside it."
	case result.EndAck:
		return "Latency ends at the service's ack, which may come before or after its commit."
	case result.EndEvent:
		if r.EndsAtQueue() {
			return "Latency ends when the broker confirms the event, or without confirms when it is published."
		}
		return "Latency ends when the event of service.done.event arrives."
	case result.EndEffect:
		return "Latency ends when the first call or mail of a message arrives."
	default:
		return ""
	}
}

func agesTable(r *result.Result) document.Table {
	t := document.Table{Head: []string{"oldest-message age", "p50", "p99", "max", "end"}}
	add := func(name string, age *result.Age) {
		if age != nil {
			t.Rows = append(t.Rows, durationRow(document.Cell{Text: name}, age.P50, age.P99, age.Max, age.End))
		}
	}

	ages := &r.OldestAge
	add("in the work queue", ages.Work)
	add("in the retry tiers", ages.Retry)
	for _, tier := range slices.SortedFunc(maps.Keys(ages.Tiers), byDelay) {
		add("in the tier "+tier, ages.Tiers[tier])
	}
	add("in the parking queue", ages.Parking)
	add("unsettled anywhere", ages.Unsettled)

	if scale, shortened := r.TimeScale(); len(ages.Tiers) > 0 && shortened {
		t.Hint = fmt.Sprintf("A tier's delay, before jitter, is the one in its name times %g (topology.time_scale).", scale)
	}
	return t
}

// byDelay orders tiers, whose names are their nominal delays.
func byDelay(a, b string) int {
	x, _ := time.ParseDuration(a)
	y, _ := time.ParseDuration(b)
	return cmp.Or(cmp.Compare(x, y), cmp.Compare(a, b))
}

// addRates has the rates under load, the backlog, the signals that occurred, and the charts that no other section has.
func addRates(s *document.Section, r *result.Result, charts *chartSet) {
	var f facts
	f.add("offered", ifKnown(r.Rates.Offered, result.NumberText))
	f.add("confirmed", ifKnown(r.Rates.Confirmed, result.NumberText))
	f.add("delivered", ifKnown(r.Rates.Delivered, result.NumberText))
	f.add("applied", ifKnown(r.Rates.Applied, result.NumberText))
	f.add("acked", ifKnown(r.Rates.Acked, result.NumberText))
	f.add("parked", ifKnown(r.Rates.Parked, result.NumberText))
	if r.Rates.Applied == nil || settledMore(r) {
		f.add("left the queues", ifKnown(r.Rates.Settled, result.NumberText))
	}
	s.Add(f.table("rate under load", "msg/s"))

	if behind, found := r.Finding(result.CodeFellBehind); found {
		s.Note(document.Detail, "Fell behind", behind.Headline())
	}
	s.Note(document.Detail, "Backlog", backlogDetails(r.Backlog)...)
	s.Note(document.Detail, "Signals", signalsText(&r.Signals))
	s.Add(charts.place(placeMore))
}

// backlogDetails returns what backlogText leaves out. b may be nil.
func backlogDetails(b *result.Backlog) []string {
	if b == nil || b.ToppedUp {
		return nil
	}

	texts := []string{"published in " + result.DurationText(b.FillSeconds) + " before the consumers started"}
	if b.DrainSeconds == nil || b.DrainPerSecond == nil || b.ProcessedPerSecond == nil {
		return append(texts, "to see it drain, raise load.duration or drain.timeout, or add consumers")
	}
	if *b.ProcessedPerSecond > *b.DrainPerSecond {
		texts = append(texts, format.Rate(*b.ProcessedPerSecond)+" were processed, including new arrivals")
	}
	if b.OutlastedLoad {
		texts = append(texts, "raise load.duration to measure the drain time under load")
	}
	return texts
}

func signalsText(signals *result.Signals) string {
	var parts []string
	addCount := func(n int64, what string) {
		if n > 0 {
			parts = append(parts, format.Count(n)+" "+what)
		}
	}
	addTime := func(seconds *float64, what string) {
		if result.OrZero(seconds) >= time.Millisecond.Seconds() {
			parts = append(parts, result.DurationText(*seconds)+" "+what)
		}
	}

	addCount(signals.Reconnects, "reconnects")
	addCount(signals.ConsumerCancels, "consumer cancels")
	addCount(signals.BreakerOpens, "breaker openings")
	addCount(signals.Nacks, "publishes nacked")
	addCount(signals.Unknowns, "publishes with unknown outcome")
	addCount(result.OrZero(signals.BlockedMessages), "messages due while blocked")
	addCount(result.OrZero(signals.HeldBack), "messages held back by the confirm window")
	addCount(signals.CatchUp.Late, "messages behind schedule at the publisher")
	addCount(signals.CatchUp.Bursts, "bursts")
	addTime(signals.BlockedSeconds, "blocked")
	addTime(signals.BreakerOpenSeconds, "with the breaker open")
	addTime(signals.PoolWaitSeconds, "waiting for database connections")
	addCount(result.OrZero(signals.WorkersMax), "workers at most")
	if l := signals.ConcurrencyLimit; l != nil {
		parts = append(parts, format.Count(l.Min)+" to "+format.Count(l.Max)+" concurrent handlers in a worker")
	}
	return strings.Join(parts, ", ")
}
