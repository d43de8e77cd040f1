package report

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/report/table"
	"spillway/internal/report/web"
	"spillway/internal/result"
)

// view is one run in page.html. Its strings are raw: html/template escapes them, and a table cell
// or bdi element isolates their text direction.
type view struct {
	ID, Name            string
	Verdict             string // PASS, FAIL, INVALID, INTERRUPTED or NO VERDICT
	Class               string // good, bad or warn
	Lead                Lead
	Summary             []string
	Bottleneck          *bottleneckView
	Stages              *stagesView
	When                string           // start time of the run
	MainSettings        string           // load, prefetch, concurrency and breaker
	Facts               []row            // the run's identity and environment
	Remarks             []result.Finding // warnings and notes
	Failures            []result.Finding // errors, which Lead states in short
	Classes, WorkQueues *partsView
	Thresholds          *grid
	Prediction          *grid // of the advice
	Errors              []row
	FollowUp            *followUp
	Service             *serviceView
	Requests            []row  // nil unless the load was HTTP requests
	Resources           []row  // of the service
	NoResources         string // why there are none
	Queues              []row
	Flow                flow
	Account             []row  // counts of publishes and deliveries
	Uncounted           string // names the counts that were not measured
	Latencies           []row
	Storms              *stormTable
	Traces              []row
	Settings            []row
	Notes               []string
	Main                []tile // the four measures, and end-to-end latency
	HTTP                []tile // nil unless the load was HTTP requests
}

// tile is a box that shows one headline number. Anchor links to its definition, and Statistic is
// the line that qualifies the value, such as "p99".
type tile struct {
	Name, Anchor, Value, Unit, Statistic string

	// These are set for the figure of a plan or a sweep.
	Before string // with the settings of the user's profile
	Limit  string // with its operator; may be ""
	Status string // of the limit: met, missed or open
}

// Class returns the class of the tile's Status.
func (t tile) Class() string { return statusClass(t.Status) }

func statusClass(status string) string {
	return map[string]string{"met": "good", "open": "warn", "missed": "bad"}[status]
}

func newView(r *Run) view {
	res := r.Result
	v := view{
		ID:         res.Run.ID,
		Name:       res.Run.Name,
		Lead:       LeadOf(res),
		Summary:    summarySentences(res),
		When:       web.Date(res.Run.StartedAt),
		Verdict:    res.Verdict.Word(),
		Class:      verdictClass(res.Verdict.Word()),
		Facts:      factRows(res),
		Thresholds: thresholdsTable(res),
		Prediction: predictionTable(res.Advice),
		Flow:       flowOf(res),
		Latencies:  latencyRows(&res.Latency),
		Storms:     stormsOf(res),
		Traces:     traceRows(res.Traces),
		Notes:      r.Notes,
		Bottleneck: bottleneckOf(res.BottleneckToMend()),
		Stages:     stagesOf(res),
		Main:       measureTiles(res),
		Errors:     errorRows(res.Errors),
		FollowUp:   followUpOf(r),
		Service:    serviceOf(res.Service),
		Requests:   requestRows(res),
		Queues:     queueRows(res.Messages.Queues),
	}
	v.MainSettings = res.Settings().Text
	v.HTTP = requestTiles(res)
	v.Classes = partsOf(table.Classes(res, false), table.ClassWaits(res))
	v.WorkQueues = partsOf(table.Queues(res), table.QueueWaits(res))
	v.Failures, v.Remarks = findingsOf(res)
	v.Resources, v.NoResources = resourceRows(res)
	v.Account, v.Uncounted = accountRows(res)
	settings := settingsOf(res)
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		v.Settings = append(v.Settings, row{Name: key, Cells: []string{settings[key]}})
	}
	return v
}

// verdictClass returns the CSS class that colours the first word of any answer.
func verdictClass(word string) string {
	switch word {
	case "PASS", "MET", "RECOMMENDED", "LIMIT FOUND", "B IS BETTER":
		return "good"
	case "FAIL", "MISSED", "NONE", "ALL FAILED", "B IS WORSE", "GUARANTEE BROKEN":
		return "bad"
	case "MEASURED", "COMPARED": // these judge nothing
		return ""
	default:
		return "warn"
	}
}

func errorRows(errs *result.Errors) []row {
	if errs == nil {
		return nil
	}
	var out []row
	for _, e := range errs.Handlers {
		out = append(out, row{Name: cmp.Or(e.Text, "other errors"), Cells: []string{e.Class, format.Count(e.Count)}})
	}
	return out
}

// accountRows returns the publish and delivery counts that are shown next to the diagram of final
// states, and a sentence that names those that were not measured.
func accountRows(r *result.Result) (rows []row, unmeasured string) {
	m := &r.Messages
	var missing []string
	addAlways := func(name, definition string, n int64) {
		rows = append(rows, row{name, definitionID(definition), []string{format.Count(n)}})
	}
	addIfPositive := func(name, definition string, n int64) {
		if n > 0 {
			addAlways(name, definition, n)
		}
	}
	addIfMeasured := func(add func(name, definition string, n int64), name, definition, path string) {
		if n, known, _ := r.Lookup(path); known {
			add(name, definition, int64(n))
		} else {
			missing = append(missing, name)
		}
	}
	addAlways("confirmed by the broker", "confirmed", m.Confirmed)
	addIfPositive("returned as unroutable", "returned", m.Returned)
	addIfPositive("nacked by the broker", "nacked", m.Nacked)
	addIfPositive("unknown, no confirm received", "unknown", m.Unknown)
	addIfPositive("shed, never sent", "The schedule", m.Shed)
	addIfPositive("waiting in the outbox", "The account", m.OutboxPending)
	addIfPositive("publishes", "The account", m.Publishes)
	addIfMeasured(addIfPositive, "deliveries", "The account", "messages.delivered")
	addIfMeasured(addIfPositive, "retries", "The account", "messages.retries_scheduled")
	addIfMeasured(addIfPositive, "duplicates skipped", "The account", "messages.duplicate_deliveries")
	for _, reason := range slices.Sorted(maps.Keys(m.ParkedByReason)) {
		addIfPositive("parked: "+reason, "parked", m.ParkedByReason[reason])
	}
	addIfMeasured(addAlways, "duplicate effects", "no effect twice", "messages.duplicate_effects")
	addIfMeasured(addAlways, "missing effects", "no claim without effect", "messages.missing_effects")
	return rows, notMeasuredSentence(missing)
}

func latencyRows(l *result.Latencies) []row {
	var out []row
	for _, entry := range []struct {
		name, key string
		l         *result.Latency
	}{
		{"confirm", "confirm", l.Confirm},
		{"end-to-end, from due time", "sojourn", l.Sojourn},
		{"end-to-end, from send time", "sojourn_uncorrected", l.SojournUncorrected},
		{"acceptance, from due time", "acceptance", l.Acceptance},
		{"service time", "service", l.Service},
		{"response time", "response", l.Response},
		{"schedule lag", "schedule_lag", l.ScheduleLag},
		{"relay lag", "relay_lag", l.RelayLag},
		{"tier delay error", "delay_error", l.DelayError},
	} {
		if entry.l != nil {
			out = append(out, row{entry.name, definitionID(entry.key), []string{
				result.DurationText(entry.l.P50), result.DurationText(entry.l.P90), result.DurationText(entry.l.P99),
				result.DurationText(entry.l.P999), result.DurationText(entry.l.Max), format.Count(entry.l.Count),
			}})
		}
	}
	return out
}

// traceRows returns a row for each message whose trace id is in the result.
func traceRows(t *result.Traces) []row {
	if t == nil {
		return nil
	}
	var out []row
	for _, m := range t.Messages {
		took := table.Or(noValue, m.Seconds, result.DurationText)
		why := m.Why
		if m.Reason != "" {
			why += ": " + m.Reason
		}
		out = append(out, row{why, "", []string{took, strconv.FormatInt(m.Seq, 10), m.MessageID, m.TraceID}})
	}
	return out
}

func optionalNumber(x *float64) string { return table.Or(result.NotMeasured, x, result.NumberText) }

// rowList builds rows with a single cell.
type rowList []row

// add appends a row unless its text is empty.
func (l *rowList) add(name string, parts ...string) {
	if text := strings.TrimSpace(strings.Join(parts, " ")); text != "" {
		*l = append(*l, row{Name: name, Cells: []string{text}})
	}
}

// factRows identifies the run and its environment.
func factRows(r *result.Result) []row {
	var out rowList
	out.add("run", r.Run.ID)
	out.add("duration", result.DurationText(r.Run.FinishedAt.Sub(r.Run.StartedAt).Seconds()))
	out.add("seed", strconv.FormatUint(r.Run.Seed, 10))
	out = append(out, environmentRows(r)...)
	if fsync := r.Environment.Host.FsyncSeconds; fsync != nil {
		out.add("disk", "a small write with fsync takes", result.DurationText(*fsync))
	}
	for _, key := range slices.Sorted(maps.Keys(r.Run.Labels)) {
		out.add("label "+key, r.Run.Labels[key])
	}
	return out
}

// environmentRows describes the parts of the environment that do not vary from run to run by
// themselves, so that they can be compared.
func environmentRows(r *result.Result) []row {
	var out rowList
	e := &r.Environment
	out.add("spillway", r.Run.Version, r.Run.Revision)
	out.add("broker", e.Broker.Product, e.Broker.Version)
	if synced := e.Broker.Synced; synced != nil {
		out.add("a confirmed message", map[bool]string{true: "is on disk", false: "may not be on disk yet: a power cut can lose it"}[*synced])
	}
	out.add("PostgreSQL", e.Postgres.Version)
	out.add("machine", format.Count(e.Host.CPUs), "CPUs,", memorySize(e.Host.MemoryBytes), "RAM,", e.Host.OS, e.Host.Kernel)
	if e.Colocated {
		out.add("shared", "load, workers, broker and database on one machine")
	}
	out.add("instances", r.Run.OtherInstances())
	for _, key := range slices.Sorted(maps.Keys(e.Postgres.Settings)) {
		out.add("PostgreSQL "+key, e.Postgres.Settings[key])
	}
	return out
}

// memorySize formats bytes in units of 2^30, labelled GB as RAM is sold.
func memorySize(bytes int64) string {
	const giga = 1 << 30
	return result.NumberText(float64(bytes)/giga) + " GB"
}
