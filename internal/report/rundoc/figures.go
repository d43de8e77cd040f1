package rundoc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/sys/heapcap"
)

// addFigures adds the load, the account, the main figures, and what the broker did.
func addFigures(s *document.Section, r *result.Result, p *profile.Profile) {
	addLoad(s, r, p)
	s.Note(document.Essential, "Requests", requestsText(r))
	if !r.EndsAtQueue() { // otherwise the requests are the whole account
		s.Note(document.Essential, "Messages", accountText(r))
	}
	s.Add(document.Figures{Importance: document.Important, Items: mainFigures(r, p)})

	backpressure := BackpressureText(r)
	mainCause := result.Joined("; ", describe.Drops(r), cmp.Or(producerCauses(r)...))
	brokerImportance := document.Useful
	if p.PublishesOnly() { // the broker is what such a run measures
		brokerImportance = document.Important
		if backpressure == "" && r.Signals.BlockedSeconds != nil {
			backpressure = "none; no alarm blocked a publisher"
		}
	}

	s.Note(document.Essential, "Memory limit", memoryLimitText(r))
	s.Add(document.Note{Importance: document.Essential, Label: "Backpressure", Texts: []string{backpressure}, Brief: mainCause})
	s.Note(document.Essential, "Outbox", outboxText(r))
	s.Note(document.Important, "Subscribers", markedIfNoisy(r, subscribersText(r.Subscribers)))
	s.Note(document.Essential, "Quota", quotaText(r.Quota))
	s.Note(document.Essential, "Innocent", batchesText(r.Batches))
	addPerWorker(s, r.PerWorker, p)
	s.Note(document.Important, "Backlog", markedIfNoisy(r, backlogText(r.Backlog)))
	s.Note(document.Important, "Per message", perMessageText(r))
	s.Note(brokerImportance, "Broker", brokerText(r, p))
	if p.PublishesOnly() && p.Broker == profile.BrokerRabbitMQ { // the others keep messages in the page cache, or are emulated
		s.Note(document.Important, "Growth", growthText(r))
	}
}

// mainFigures returns those of the four measures and the latencies that apply to the run.
func mainFigures(r *result.Result, p *profile.Profile) (figures []document.Figure) {
	measures := result.Measures()
	oldest := measureFigure(r, measures[0], "Oldest age")
	confirms := measureFigure(r, measures[1], "Confirms")
	storm := measureFigure(r, measures[2], "Retry storm")
	if r.Service == nil { // otherwise perMessageText has it
		storm.Remark = amplificationText(r)
	}

	switch {
	case p.PublishesOnly():
		confirmed := func(rate float64) string { return format.Rate(rate) + " confirmed" }
		throughput := document.Figure{Name: "Throughput", Value: words.Or(result.NotMeasured, r.Rates.Confirmed, confirmed)}
		if l := r.Latency.Confirm; l != nil {
			confirms.Detail = "p50 " + result.DurationText(l.P50)
		}
		figures = []document.Figure{throughput, confirms}
	case r.EndsAtQueue():
		figures = []document.Figure{throughputFigure(r, p), latencyFigure(r), oldest, confirms}
	default:
		figures = []document.Figure{throughputFigure(r, p), latencyFigure(r), oldest, confirms, storm}
	}
	if r.Requests != nil {
		figures = slices.Insert(figures, 0, responseFigure(r))
	}

	for i := range figures {
		last := cmp.Or(ifSet(&figures[i].Remark), ifSet(&figures[i].Detail), ifSet(&figures[i].Aside), &figures[i].Value)
		*last = markedIfNoisy(r, *last)
	}
	return figures
}

func ifSet(text *string) *string {
	if *text == "" {
		return nil
	}
	return text
}

// markedIfNoisy appends the star that the note Confidence explains.
func markedIfNoisy(r *result.Result, timing string) string {
	if hasNoisyTimings(r) && timing != result.NotMeasured && timing != "" {
		return timing + " *"
	}
	return timing
}

func measureFigure(r *result.Result, m result.Measure, label string) document.Figure {
	f := document.Figure{Name: m.Name, Label: label, Anchor: definitionID(m.Name), Value: m.Text(r), Aside: strings.TrimSpace(m.InProduction(r))}
	if r.IsUnknownPercentile(m.Path) {
		f.Statistic = m.Statistic
		f.Value = "unknown"
	} else if x, _ := m.Value(r); x != 0 {
		f.Statistic = m.Statistic
	}
	return f
}

// latencyFigure has the latency, where it ends, and the stage that took most of it.
func latencyFigure(r *result.Result) document.Figure {
	f := document.Figure{Name: latencyName, Anchor: definitionID("sojourn"), Value: result.NotMeasured}
	if r.Latency.Sojourn == nil {
		return f
	}

	f.Statistic = "p99"
	f.Value = result.OfValidMessages(r, "latency_seconds.sojourn.p99").LatencyText()
	f.Detail = "p50 " + result.OfValidMessages(r, "latency_seconds.sojourn.p50").LatencyText()
	switch end := r.LatencyEnd(); {
	case end == result.EndRow:
		f.Detail += " to " + result.EndText(end) + " (now() omits the time inside the transaction)"
	case end == result.EndAck, end == result.EndEvent, end == result.EndEffect:
		f.Detail += " to " + result.EndText(end)
	case end == result.EndCommit && r.Service != nil:
		f.Detail += " to commit"
	}

	if r.Stages != nil && result.OrZero(r.Stages.Total) > 0 {
		longest := slices.MaxFunc(r.Stages.List(), byTime)
		f.Remark = result.PercentText(result.OrZero(longest.Seconds) / *r.Stages.Total) + " of it " + longest.Place
	}
	return f
}

func responseFigure(r *result.Result) document.Figure {
	f := document.Figure{Name: responseTimeName, Label: "Responses", Anchor: definitionID("response"), Value: result.NotMeasured}
	f.Remark = r.Requests.StatusText()
	if l := r.Latency.Response; l != nil {
		f.Statistic = "p99"
		f.Value = result.DurationText(l.P99)
		f.Detail = "p50 " + result.DurationText(l.P50)
	}
	return f
}

func amplificationText(r *result.Result) string {
	const noticeable = 1.005 // shown as 1.01
	if x := result.OrZero(r.RetryStorm.Amplification); x >= noticeable {
		return result.NumberText(x) + " deliveries per message"
	}
	return ""
}

// backlogText describes the drain in one clause. It is "" for nil.
func backlogText(b *result.Backlog) string {
	switch {
	case b == nil:
		return ""
	case b.ToppedUp:
		return "topped up to " + result.CountText(b.Messages) + " messages in all, while the consumers ran"
	case b.DrainSeconds == nil || b.DrainPerSecond == nil:
		return result.CountText(b.Messages) + " messages, not drained when the run ended"
	}
	text := result.CountText(b.Messages) + " messages, drained in " + result.DurationText(*b.DrainSeconds) +
		" at " + result.NumberText(*b.DrainPerSecond) + " msg/s"
	if b.OutlastedLoad {
		text += ", partly after the load had ended"
	}
	return text
}

// growthText says by how much the broker's resident size grew, or returns "" if that is unknown.
func growthText(r *result.Result) string {
	u := r.Utilization
	isMeasured := u != nil && u.BrokerResidentStartBytes != nil && u.BrokerResidentPeakBytes != nil
	if !isMeasured || r.Messages.QueuedAtEnd == 0 {
		return ""
	}
	growth := *u.BrokerResidentPeakBytes - *u.BrokerResidentStartBytes
	return result.BytesText(growth) + " resident, or " + result.BytesText(growth/float64(r.Messages.QueuedAtEnd)) + " per queued message"
}

// residentCaveats say why the resident size of spillway's own server is not what the broker needs.
var residentCaveats = map[string]string{
	profile.BrokerKafka:     fmt.Sprintf(", with a heap capped at %d MiB and without the page cache", heapcap.Kafka),
	profile.BrokerJetStream: fmt.Sprintf(", with a soft cap of %d MiB on the heap and without the page cache", heapcap.NATS),
	profile.BrokerSQS:       ", of the emulator",
}

// brokerText says what the broker has used, or returns "" if that is unknown.
func brokerText(r *result.Result, p *profile.Profile) string {
	u := r.Utilization
	if u == nil {
		return ""
	}

	var cpu, memory string
	if u.BrokerCPUCores != nil {
		cpu = result.NumberText(*u.BrokerCPUCores) + " CPU cores"
	}
	if u.BrokerCPUSecondsPerMessage != nil {
		cpu += ", " + result.DurationText(*u.BrokerCPUSecondsPerMessage) + " per message"
	}
	if u.BrokerResidentStartBytes != nil && u.BrokerResidentPeakBytes != nil {
		peak := result.BytesText(*u.BrokerResidentPeakBytes)
		unit := peak[strings.LastIndexByte(peak, ' '):]
		memory = "resident " + strings.TrimSuffix(result.BytesText(*u.BrokerResidentStartBytes), unit) + " to " + peak + residentCaveats[p.Broker]
	}
	return result.Joined("; ", cpu, memory)
}

// addPerWorker compares the busiest worker with the idlest. That is on the screen if they differ, although they have the
// same settings.
func addPerWorker(s *document.Section, w *result.PerWorker, p *profile.Profile) {
	if w == nil {
		return
	}
	importance := document.Detail
	if w.IsUneven() && len(p.Topology.Queues) <= 1 && p.Workers.Scale.Max == 0 {
		importance = document.Important
	}
	s.Note(importance, "Workers", "the busiest handled "+result.Plural(int(w.Busiest.Handled), "message")+" and held a mean of "+result.NumberText(w.Busiest.Held)+
		"; the idlest handled "+result.CountText(w.Idlest.Handled)+" and held "+result.NumberText(w.Idlest.Held))
}

// batchesText says how many messages suffered from another's failure, or is "". It is "" for nil too.
func batchesText(b *result.Batches) string {
	if b == nil || b.InnocentRetried+b.InnocentParked == 0 {
		return ""
	}
	return result.Plural(int(b.InnocentRetried), "valid message") + " retried, and " + result.CountText(b.InnocentParked) +
		" parked, for the failure of another in their batch"
}

// quotaText counts the refused calls, or is "" for nil.
func quotaText(q *result.Quota) string {
	if q == nil {
		return ""
	}
	return result.CountText(q.Refused) + " of " + result.Plural(int(q.Calls), "call") + " refused"
}

// subscribersText describes the subscribers in one clause. It is "" for nil.
func subscribersText(s *result.Subscribers) string {
	if s == nil {
		return ""
	}

	text := result.CountText(s.Count)
	if s.DeliveriesPerSecond != nil {
		text += " with " + result.NumberText(*s.DeliveriesPerSecond) + " deliveries/s"
	}
	if s.Latency != nil {
		text += ", p99 " + result.DurationText(s.Latency.P99)
	}
	switch {
	case s.Unknown == 0:
		return text + "; " + result.CountText(s.Missed) + " missed"
	case s.Missed == 0:
		return text + "; " + result.CountText(s.Unknown) + " copies outstanding"
	default:
		return text + "; " + result.CountText(s.Missed) + " missed, " + result.CountText(s.Unknown) + " copies outstanding"
	}
}
