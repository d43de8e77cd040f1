package metrics

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Verdicts returns the values of the verdict label, as a new slice.
func Verdicts() []string {
	return []string{string(result.Pass), string(result.Fail), string(result.Invalid), string(result.Interrupted)}
}

// AccountEntries returns, as a new slice, the values of the entry label: the keys under "messages" in
// result.json that account for what became of the messages.
func AccountEntries() []string {
	return []string{
		"offered", "shed", "outbox_pending", "confirmed", "returned", "nacked", "unknown", "applied", "refused", "ignored", "parked", "parked_valid",
		"given_up", "queued_at_end", "expired", "settled", "not_audited", "lost", "duplicate_effects", "missing_effects", "order_violations",
	}
}

// resultCollector exports a run's result. It has no series until SetResult is called, and none for a value
// that is null in result.json.
type resultCollector struct {
	result atomic.Pointer[result.Result]

	verdict, account, finishedAt *prometheus.Desc
	measures                     map[string]*prometheus.Desc // by path into result.json
	derived                      []derivedGauge
}

func (b *builder) registerResult() *resultCollector {
	f := &resultCollector{
		verdict:    newDesc("verdict", "1 for the run's verdict, 0 for the others. Absent until the audit is done.", "verdict"),
		account:    newDesc("account_messages", "Messages by outcome and final state, named as in result.json. Absent until the audit is done.", "entry"),
		finishedAt: newDesc("result_finished_timestamp_seconds", "When the run ended, in Unix time. Absent until the audit is done."),
		measures:   map[string]*prometheus.Desc{},
		derived:    derivedGauges(),
	}
	add := func(metric, name, path string) {
		f.measures[path] = newDesc("result_"+metric, name+" of the run: "+path+" in result.json. Absent until the audit is done.")
	}
	metricNames := map[string]string{
		result.OldestAgeName: "oldest_age_seconds", result.ConfirmLatencyName: "confirm_latency_seconds",
		result.RetryStormName: smoothedStormGauge, result.InboxThroughputName: "inbox_throughput_per_second",
	}
	for _, m := range result.Measures() {
		add(metricNames[m.Name], m.Name, m.Path)
	}
	add(stormGauge, result.NameOf(result.UnsmoothedStormPath), result.UnsmoothedStormPath)
	add("acceptance_latency_seconds", "Acceptance latency", "latency_seconds.acceptance.p99")
	add("sojourn_seconds", "Latency", "latency_seconds.sojourn.p99")
	add("amplification_ratio", "Amplification", "retry_storm.amplification")
	add("response_seconds", "Response time", "latency_seconds.response.p99")
	add("orders_without_event", "Orders without an event", "publish.orders_without_event")
	add("events_without_order", "Events without an order", "publish.events_without_order")
	for _, path := range result.ResourcePaths() {
		add(strings.ReplaceAll(path, ".", "_"), result.NameOf(path), path)
	}
	b.register(f)
	return f
}

// SetResult exports a copy of the run's result.
func (f *resultCollector) SetResult(res *result.Result) { f.result.Store(new(*res)) }

// Describe implements prometheus.Collector.
func (f *resultCollector) Describe(to chan<- *prometheus.Desc) {
	to <- f.verdict
	to <- f.account
	to <- f.finishedAt
	for _, desc := range f.measures {
		to <- desc
	}
	for _, d := range f.derived {
		to <- d.desc
	}
}

// Collect implements prometheus.Collector.
func (f *resultCollector) Collect(to chan<- prometheus.Metric) {
	res := f.result.Load()
	if res == nil {
		return
	}
	gauge := func(desc *prometheus.Desc, value float64, label ...string) {
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, label...)
	}
	lookup := func(desc *prometheus.Desc, path string, label ...string) {
		if value, known, err := res.Lookup(path); known && err == nil {
			gauge(desc, value, label...)
		}
	}
	for _, verdict := range Verdicts() {
		gauge(f.verdict, boolValue(verdict == string(res.Verdict)), verdict)
	}
	// After an incomplete audit, the parked count is only a lower bound, so a 0 is not exported.
	parkedKnown := res.Messages.Parked > 0 || res.Messages.NotAudited == 0
	for _, entry := range AccountEntries() {
		if !strings.HasPrefix(entry, "parked") || parkedKnown {
			lookup(f.account, "messages."+entry, entry)
		}
	}
	for path, desc := range f.measures {
		lookup(desc, path)
	}
	for _, d := range f.derived {
		d.collect(res, func(value float64, label ...string) { gauge(d.desc, value, label...) })
	}
	gauge(f.finishedAt, float64(res.Run.FinishedAt.UnixMilli())/1000)
}

// Labels returns the labels that every series of a stored run has.
func Labels(res *result.Result) prometheus.Labels { return seriesLabels(runLabels(optionsOf(res))) }

// OfResult returns the constant series of a stored run: its identity, verdict, account and
// measures.
func OfResult(res *result.Result) (prometheus.Gatherer, error) {
	registry := prometheus.NewRegistry()
	b := newBuilder(registry, optionsOf(res), res.Environment.Go)
	b.registerResult().SetResult(res)
	if b.err != nil {
		return nil, fmt.Errorf("metrics of run %s: %w", res.Run.ID, b.err)
	}
	return registry, nil
}

func optionsOf(res *result.Result) Options {
	recorded := profile.Recorded(res.Profile)
	run := &res.Run
	return Options{
		RunID: run.ID, Profile: run.Name, Broker: recorded.Broker, Version: run.Version, Revision: run.Revision, Labels: run.Labels,
		Settings: describe.RunSettings(res), Changes: recorded.Changes(),
	}
}
