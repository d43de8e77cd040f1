package report

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// view is one run as page.html shows it. Its texts are as they were given: html/template escapes them, and a cell or a bdi element keeps the
// direction of each to itself.
type view struct {
	ID, Name   string
	Verdict    string // PASS, FAIL, INVALID or NO VERDICT
	Class      string // good, bad or warn
	Sentence   string
	Story      []string
	Bottleneck *bottleneckView
	Stages     *stagesView
	When       string
	Facts      []row // what it ran on
	Findings   []result.Finding
	Thresholds []row
	Errors     []row
	FollowUp   *followUp
	Service    *serviceView
	Queues     []row
	Flow       flow
	Account    []row
	Latencies  []row
	Storms     []row
	Traces     []row
	Settings   []row
	Notes      []string
	Main       []tile
}

// tile is a figure that is shown large.
type tile struct {
	Name, Anchor, Value, Unit, Statistic string
}

func newView(r *Run) view {
	res := r.Result
	v := view{
		ID: res.Run.ID, Name: res.Run.Name, Sentence: res.Sentence(), Story: story(r), When: res.Run.StartedAt.UTC().Format("2 January 2006, 15:04 UTC"),
		Verdict: res.Verdict.Word(), Class: cmp.Or(map[result.Verdict]string{result.Pass: "good", result.Fail: "bad"}[res.Verdict], "warn"),
		Facts: facts(res), Findings: res.Findings, Thresholds: thresholdRows(res), Flow: flowOf(&res.Messages), Account: accountRows(res),
		Latencies: latencyRows(&res.Latency), Storms: stormRows(res), Traces: traceRows(res.Traces), Notes: r.Notes,
		Bottleneck: bottleneckOf(res.Bottleneck), Stages: stagesOf(res),
		Main: measureTiles(res), Errors: errorRows(res.Errors), FollowUp: followUpOf(r), Service: serviceOf(res.Service), Queues: queueRows(res.Messages.Queues),
	}
	settings := settingsOf(res)
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		v.Settings = append(v.Settings, row{Name: key, Cells: []string{settings[key]}})
	}
	return v
}

func thresholdRows(r *result.Result) []row {
	var out []row
	for _, t := range r.Thresholds {
		word := "missed"
		if t.OK {
			word = "met"
		}
		out = append(out, row{Name: t.Expression, Cells: []string{cmp.Or(t.Text(), noSamples), word}})
	}
	return out
}

func errorRows(errs *result.Errors) []row {
	if errs == nil {
		return nil
	}
	var out []row
	for _, e := range errs.Handlers {
		out = append(out, row{Name: cmp.Or(e.Text, "other errors"), Cells: []string{e.Class, count(e.Count)}})
	}
	return out
}

// accountRows are the counts beside the picture: how messages were published and delivered.
func accountRows(r *result.Result) []row {
	m := &r.Messages
	var rows []row
	always := func(name, definition string, n int64) {
		rows = append(rows, row{name, definitionID(definition), []string{count(n)}})
	}
	add := func(name, definition string, n int64) {
		if n > 0 {
			always(name, definition, n)
		}
	}
	observed := func(name, path string, n int64) {
		if slices.Contains(r.NotMeasured, path) {
			rows = append(rows, row{name, definitionID("The account"), []string{result.NotMeasured}})
			return
		}
		add(name, "The account", n)
	}
	always("confirmed by the broker", "confirmed", m.Confirmed)
	add("returned, no queue bound", "returned", m.Returned)
	add("nacked by the broker", "nacked", m.Nacked)
	add("unknown, no answer came", "unknown", m.Unknown)
	add("shed, never sent", "The schedule", m.Shed)
	add("waiting in the outbox", "The account", m.OutboxPending)
	add("publishes", "The account", m.Publishes)
	observed("deliveries", "messages.delivered", m.Delivered)
	observed("retries", "messages.retries_scheduled", m.RetriesScheduled)
	observed("duplicates absorbed", "messages.duplicate_deliveries", m.DuplicateDeliveries)
	for _, reason := range slices.Sorted(maps.Keys(m.ParkedByReason)) {
		add("parkings: "+reason, "parked", m.ParkedByReason[reason])
	}
	if m.Settled == 0 { // else nobody has checked effects
		always("duplicate effects", "no effect twice", m.DuplicateEffects)
		always("missing effects", "no claim without effect", m.MissingEffects)
	}
	return rows
}

func latencyRows(l *result.Latencies) []row {
	var out []row
	for _, of := range []struct {
		name, key string
		l         *result.Latency
	}{
		{"confirm", "confirm, acceptance_uncorrected", l.Confirm},
		{"sojourn, from due", "sojourn", l.Sojourn},
		{"sojourn, from sending", "sojourn_uncorrected", l.SojournUncorrected},
		{"acceptance, from due", "acceptance", l.Acceptance},
		{"service", "service", l.Service},
		{"schedule lag", "schedule_lag", l.ScheduleLag},
		{"relay lag", "relay_lag", l.RelayLag},
		{"tier delay error", "delay_error", l.DelayError},
	} {
		if of.l != nil {
			out = append(out, row{of.name, definitionID(of.key), []string{span(of.l.P50), span(of.l.P90), span(of.l.P99), span(of.l.P999), span(of.l.Max), count(of.l.Count)}})
		}
	}
	return out
}

// traceRows has a line for each message that is named with its trace.
func traceRows(t *result.Traces) []row {
	if t == nil {
		return nil
	}
	var out []row
	for _, m := range t.Messages {
		took := "–"
		if m.Seconds != nil {
			took = span(*m.Seconds)
		}
		why := m.Why
		if m.Reason != "" {
			why += ": " + m.Reason
		}
		out = append(out, row{why, "", []string{took, strconv.FormatInt(m.Seq, 10), m.MessageID, m.TraceID}})
	}
	return out
}

// stormRows has a line for each fault.
func stormRows(r *result.Result) []row {
	var out []row
	for _, f := range r.Faults {
		s := cmp.Or(f.Storm, &result.Storm{Outcome: "no retries"})
		recovery := "–"
		if s.RecoverySeconds != nil {
			recovery = span(*s.RecoverySeconds)
		}
		out = append(out, row{f.Kind, "", []string{
			span(f.StartSeconds) + " to " + span(f.EndSeconds), cmp.Or(s.Outcome, result.NotMeasured), recovery, maybe(s.Amplification), maybe(s.BaselinePerSecond),
			maybe(s.PeakReturnsPerSecond), maybe(s.Synchronisation), maybe(s.DebtMax), maybe(s.AreaMessages),
		}})
	}
	return out
}

func maybe(x *float64) string {
	if x == nil {
		return result.NotMeasured
	}
	return number(*x)
}

// list is rows of one text each.
type list []row

// add adds a row, unless there is nothing to say.
func (l *list) add(name string, parts ...string) {
	if text := strings.TrimSpace(strings.Join(parts, " ")); text != "" {
		*l = append(*l, row{Name: name, Cells: []string{text}})
	}
}

// facts say which run it was, and what it ran on.
func facts(r *result.Result) []row {
	var out list
	out.add("run", r.Run.ID)
	out.add("length", span(r.Run.FinishedAt.Sub(r.Run.StartedAt).Seconds()))
	out.add("seed", strconv.FormatUint(r.Run.Seed, 10))
	out = append(out, surroundings(r)...)
	if fsync := r.Environment.Host.FsyncSeconds; fsync != nil {
		out.add("disk", "a small write with fsync takes", span(*fsync))
	}
	for _, key := range slices.Sorted(maps.Keys(r.Run.Labels)) {
		out.add("label "+key, r.Run.Labels[key])
	}
	return out
}

// surroundings say what a run ran on, as far as the next one there has the same.
func surroundings(r *result.Result) []row {
	var out list
	e := &r.Environment
	out.add("spillway", r.Run.Version, r.Run.Revision)
	out.add("broker", e.Broker.Product, e.Broker.Version)
	if synced := e.Broker.Synced; synced != nil {
		out.add("a confirmed message", map[bool]string{true: "is on disk", false: "may not be on disk yet: a power cut can lose it"}[*synced])
	}
	out.add("PostgreSQL", e.Postgres.Version)
	out.add("machine", count(int64(e.Host.CPUs)), "processors,", size(e.Host.MemoryBytes), "of memory,", e.Host.OS, e.Host.Kernel)
	if e.Colocated {
		out.add("shared", "load, workers, broker and database on one machine")
	}
	out.add("instances", r.Run.SharedBy())
	for _, key := range slices.Sorted(maps.Keys(e.Postgres.Settings)) {
		out.add("PostgreSQL "+key, e.Postgres.Settings[key])
	}
	return out
}

// size writes bytes in gigabytes, as memory is sold.
func size(bytes int64) string {
	const giga = 1 << 30
	return number(float64(bytes)/giga) + " GB"
}
