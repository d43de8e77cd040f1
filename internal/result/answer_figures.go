package result

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// figures returns the load, the account, the four measures, and what the faults did.
func (r *Result) figures(p *profile.Profile) []Field {
	timing := func(label, text string) Field {
		if r.noisy() && text != NotMeasured && text != "" {
			text += " *" // machineField explains it
		}
		return Field{Label: label, Text: text, Lines: 1}
	}
	m := Measures()
	oldest, confirm, storm := m[0], m[1], m[2]
	throughput := timing("Throughput", r.throughputText(p))
	throughput.Lines = 2
	latency := timing("Latency", r.latencyText())
	if r.LatencyEnd() == EndRow {
		latency.Lines = 2
	}
	retries := storm.withStatistic(r)
	if r.Service == nil { // otherwise perMessageText has it
		retries = joined("; ", retries, r.amplificationText())
	}
	account := r.accountText()
	if r.EndsAtQueue() { // the requests are the whole account
		account, retries = "", ""
	}
	return slices.Concat([]Field{{Label: "Load", Text: r.loadText(p)}}, r.requestFields(timing), []Field{
		throughput,
		{Label: "Messages", Text: account, Lines: 2},
		latency,
		timing("Oldest age", oldest.withStatistic(r)),
		timing("Confirms", confirm.withStatistic(r)),
		timing("Retry storm", retries),
		timing("Backlog", r.Backlog.text()),
		{Label: "Per message", Text: r.perMessageText(), Lines: 1},
	}, listed("Fault", r.faultTexts(), 1), []Field{{Label: "Thresholds", Text: r.thresholdsText()}})
}

// withStatistic returns a measure with its statistic, such as "p99 144 ms".
func (m Measure) withStatistic(r *Result) string {
	if x, ok := m.Value(r); !ok || x == 0 {
		return m.Text(r)
	}
	return m.Statistic + " " + m.Text(r)
}

// loadText describes what was offered, and to whom.
func (r *Result) loadText(p *profile.Profile) string {
	load := ""
	if seconds, offered := r.phaseSeconds("load"), r.Rates.Offered; offered != nil && !p.Load.BacklogOnly() {
		if planned := p.Load.Duration.Seconds(); math.Abs(planned-seconds) < 1 { // the phase ends with the last arrival
			seconds = planned
		}
		if load = NumberText(*offered) + " msg/s for " + DurationText(seconds); r.Requests != nil {
			load = strings.Replace(load, "msg", "requests", 1)
		}
	}
	if len(r.Profile) == 0 {
		return load
	}
	if !p.Service.Configured() {
		return joined("; ", load, Plural(p.Workers.Count, "worker")+", "+prefetchText(p.Workers.Prefetch))
	}
	instances, prefetch := "", ""
	if !p.ServiceAlreadyRunning() {
		instances = Plural(max(1, p.Service.Count), "instance")
	}
	if r.Service != nil {
		for _, c := range r.Service.Consumers {
			if c.Queue == p.Service.Queue && !c.AutoAck {
				prefetch = prefetchText(c.Prefetch)
			}
		}
	}
	return joined("; ", load, joined(", ", instances, prefetch))
}

func prefetchText(n int) string {
	if n == 0 {
		return "unlimited prefetch"
	}
	return "prefetch " + CountText(int64(n))
}

// phaseSeconds returns the length of a phase, or 0 if the run had none.
func (r *Result) phaseSeconds(name string) float64 {
	if i := slices.IndexFunc(r.Phases, func(p Phase) bool { return p.Name == name }); i >= 0 {
		return r.Phases[i].EndSeconds - r.Phases[i].StartSeconds
	}
	return 0
}

// A run kept up if it finished all but this much of its load while that lasted.
const (
	keptUpSeconds = 1.0
	keptUpShare   = 0.9
)

// throughputText returns the inbox throughput, and whether it matched the load. Between keeping up
// and the warning fell-behind, it gives only the share.
func (r *Result) throughputText(p *profile.Profile) string {
	text, rates := r.finishedText(), &r.Rates
	if text == NotMeasured || OrZero(rates.Offered) == 0 || p.Load.Closed() || p.Load.Backlog > 0 && !r.FellBehind() {
		return text
	}
	done := max(OrZero(rates.Applied), OrZero(rates.Settled), OrZero(r.Inbox.ClaimsPerSecond)) + OrZero(rates.Parked)
	offered := *rates.Offered
	short := offered - done
	switch {
	case r.FellBehind():
		return text + "; " + r.behindText(short)
	case r.Messages.Shed+r.Messages.Lost > 0 || done < keptUpShare*offered || short*r.phaseSeconds("load") > keptUpSeconds*offered:
		return text + "; finished " + PercentText(done/offered) + " of the offered rate"
	case r.Bottleneck != nil && r.Bottleneck.Name == BottleneckNone:
		return text + "; kept up"
	default:
		return text + "; kept up on average"
	}
}

// finishedText returns the rate at which messages were applied, or left the queues.
func (r *Result) finishedText() string {
	switch applied, ok := Measures()[3].Value(r); {
	case ok && r.settledMore():
		return NumberText(applied) + " msg/s applied, " + NumberText(*r.Rates.Settled) + " msg/s left the queues"
	case ok:
		return NumberText(applied) + " msg/s"
	case r.Rates.Settled != nil:
		return NumberText(*r.Rates.Settled) + " msg/s left the queues"
	default:
		return NotMeasured
	}
}

// settledMore reports whether the applied rate omits messages, because no commit names them.
func (r *Result) settledMore() bool {
	return r.Messages.Settled > 0 && OrZero(r.Rates.Settled) > OrZero(r.Rates.Applied)
}

// behindText describes the backlog of a run that finished this many messages per second too few.
func (r *Result) behindText(short float64) string {
	if m := &r.Messages; m.Lost+m.NotAudited+m.Offered-m.Confirmed > 0 || short <= 0 { // not all of them are a backlog
		return "fell behind"
	}
	text := "the backlog grew by " + NumberText(short) + " msg/s"
	switch {
	case r.Drain == nil:
		return text
	case r.Drain.Completed:
		return text + ", and drained in " + DurationText(r.phaseSeconds("drain"))
	default:
		return text + ", and did not drain"
	}
}

// accountText says where the messages ended. It omits a count of 0, unless that is a guarantee.
func (r *Result) accountText() string {
	m := &r.Messages
	some := func(n int64, what string) string {
		if n == 0 {
			return ""
		}
		return CountText(n) + " " + what
	}
	known := func(path, check string, n int64, what string) string {
		if !r.Known("messages."+path) || n == 0 && (m.NotAudited > 0 || r.Checks.Named(check).Status == CheckUnknown) { // the headline names it
			return ""
		}
		return CountText(n) + " " + what
	}
	elsewhere := ""
	if r.Effect != nil && r.Effect.Service != nil {
		elsewhere = some(r.Effect.Service.Duplicates, "duplicate calls took effect")
	}
	unconfirmed := joined(", ", some(m.Shed, "shed"), some(m.OutboxPending, "in the outbox"), some(m.Returned, "returned"), some(m.Nacked, "nacked"), some(m.Unknown, "unconfirmed"))
	if r.Requests != nil { // requestFields has them
		unconfirmed = ""
	} else if unconfirmed != "" {
		unconfirmed = "(" + unconfirmed + ")"
	}
	return joined("; ",
		joined(", ", joined(" ", CountText(m.Offered)+" offered", unconfirmed), known("applied", CheckLoss, m.Applied, "applied"), some(m.Settled, "left the queues"),
			some(m.Refused, "refused"), some(m.Ignored, "ignored"), some(m.QueuedAtEnd, "still queued"), some(m.Expired, "expired")),
		joined(", ", known("lost", CheckLoss, m.Lost, "lost"), some(m.NotAudited, "not audited"), known("duplicate_effects", CheckDuplicates, m.DuplicateEffects, "duplicated"),
			elsewhere, some(max(m.MissingEffects, OrZero(m.WithoutEffect)), "without effect"), some(OrZero(m.OrderViolations), "out of order"), known("parked", CheckParking, m.Parked, "parked")),
		r.EffectsText())
}

// latencyText returns the end-to-end latency, and the stage that took most of it.
func (r *Result) latencyText() string {
	l := r.Latency.Sojourn
	if l == nil {
		return NotMeasured
	}
	text := "p50 " + DurationText(l.P50) + ", p99 " + DurationText(l.P99)
	switch end := r.LatencyEnd(); {
	case end == EndRow:
		text += " to " + EndText(end) + " (now() omits the time inside the transaction)"
	case end == EndAck, end == EndEvent, end == EndEffect:
		text += " to " + EndText(end)
	case end == EndCommit && r.Service != nil:
		text += " to commit"
	default:
		text += " end to end"
	}
	if r.Stages == nil || OrZero(r.Stages.Total) <= 0 {
		return text
	}
	longest := slices.MaxFunc(r.Stages.List(), func(a, b Stage) int { return cmp.Compare(OrZero(a.Seconds), OrZero(b.Seconds)) })
	return text + "; " + PercentText(OrZero(longest.Seconds) / *r.Stages.Total) + " " + longest.Title
}

func (r *Result) amplificationText() string {
	const noticeable = 1.005 // shown as 1.01
	if x := OrZero(r.RetryStorm.Amplification); x >= noticeable {
		return NumberText(x) + " deliveries per message"
	}
	return ""
}

// notableGrowth is the share of its peak by which a service's memory must grow in a run for the
// answer to mention it.
const notableGrowth = 0.25

// perMessageText says what a message cost a user's service, as far as that was measured.
func (r *Result) perMessageText() string {
	s := r.Service
	if s == nil {
		return ""
	}
	count := func(path, one, many string) string {
		switch text := strings.TrimSuffix(r.TextAt(path), ".00"); text {
		case NotMeasured:
			return ""
		case "1":
			return "1 " + one
		default:
			return text + " " + many
		}
	}
	cpu, peak, growth := "", "", ""
	if s.CPUSecondsPerMessage != nil {
		cpu = DurationText(*s.CPUSecondsPerMessage) + " CPU"
	}
	if s.MemoryPeakBytes != nil {
		peak = "peak memory " + BytesText(*s.MemoryPeakBytes)
		if x := OrZero(s.MemoryGrowthBytesPerMessage); x*float64(r.Messages.Offered) / *s.MemoryPeakBytes > notableGrowth {
			growth = "growing by " + BytesText(x) + " per message"
		}
	}
	costs := joined(", ", count("retry_storm.amplification", "delivery", "deliveries"), count("work.statements_per_message", "statement", "statements"), cpu)
	return joined("; ", costs, joined(", ", peak, growth))
}

func (r *Result) faultTexts() (texts []string) {
	for _, f := range r.Faults {
		text := f.Kind + " for " + DurationText(f.EndSeconds-f.StartSeconds)
		switch storm := f.Storm; {
		case storm == nil:
		case storm.Outcome == StormStable:
			text += "; ages and retries stayed low"
		case storm.Outcome == StormMetastable:
			text += "; did not recover (metastable)"
		case storm.RecoverySeconds != nil:
			text += "; recovered in " + DurationText(*storm.RecoverySeconds)
		default:
			text += "; the load ended before recovery"
		}
		texts = append(texts, text)
	}
	return texts
}

// thresholdsText counts the thresholds that were met. Those that were missed are problems.
func (r *Result) thresholdsText() string {
	met := slices.DeleteFunc(slices.Clone(r.Thresholds), func(t ThresholdOutcome) bool { return !t.OK })
	if len(met) == 0 {
		return ""
	}
	return CountText(int64(len(met))) + " of " + CountText(int64(len(r.Thresholds))) + " met"
}
