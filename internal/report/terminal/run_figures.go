package terminal

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// figureFields returns the load, the account, the four measures, and what the faults did.
func figureFields(r *result.Result, a *result.Answer, p *profile.Profile) []Field {
	timing := func(label, text string) Field {
		if hasNoisyTimings(r) && text != result.NotMeasured && text != "" {
			text += " *" // machineField explains it
		}
		return Field{Label: label, Text: text, Lines: 1}
	}
	if p.PublishesOnly() {
		return publishOnlyFields(r, a, p, timing)
	}

	measures := result.Measures()
	oldest := measures[0]
	confirm := measures[1]
	storm := measures[2]
	throughput := timing("Throughput", throughputText(r, p))
	throughput.Lines = 2
	latency := timing("Latency", latencyText(r))
	latency.Lines = 2
	retries := withStatistic(storm, r)
	if r.Service == nil { // otherwise perMessageText has it
		retries = result.Joined("; ", retries, amplificationText(r))
	}
	account := accountText(r)
	if r.EndsAtQueue() { // the requests are the whole account
		account = ""
		retries = ""
	}
	return slices.Concat([]Field{loadField(r, p), {Label: "Size", Text: r.SizeText(), Lines: 1}}, requestFields(r, timing), []Field{
		throughput,
		{Label: "Messages", Text: account, Lines: 2, Whole: true},
		latency,
		timing("Oldest age", withStatistic(oldest, r)+oldest.InProduction(r)),
		timing("Confirms", withStatistic(confirm, r)),
		{Label: "Memory limit", Text: r.MemoryLimitText(), Lines: 2, Whole: true},
		{Label: "Backpressure", Text: r.BackpressureText(), Lines: 3, Whole: true},
		{Label: "Outbox", Text: r.OutboxText(), Lines: 1, Whole: true},
		subscribersField(r, timing),
		timing("Retry storm", retries),
		{Label: "Quota", Text: r.Quota.Text(), Lines: 1, Whole: true},
		{Label: "Innocent", Text: r.Batches.Text(), Lines: 3, Whole: true},
		timing("Backlog", backlogText(r.Backlog)),
		{Label: "Per message", Text: perMessageText(r), Lines: 1},
		{Label: "Broker", Text: r.BrokerText()},
	}, faultFields(r, a), []Field{{Label: "Thresholds", Text: thresholdsText(r)}})
}

func subscribersField(r *result.Result, timing func(label, text string) Field) Field {
	field := timing("Subscribers", r.Subscribers.Text())
	field.Lines = 2
	return field
}

// withStatistic returns a measure with its statistic, such as "p99 144 ms".
func withStatistic(m result.Measure, r *result.Result) string {
	if r.IsUnknownPercentile(m.Path) {
		return m.Statistic + " unknown"
	}
	if x, ok := m.Value(r); !ok || x == 0 {
		return m.Text(r)
	}
	return m.Statistic + " " + m.Text(r)
}

// loadField describes the load. A full screen may leave it out, unless it says that part of the
// load was not sent.
func loadField(r *result.Result, p *profile.Profile) Field {
	field := Field{Label: "Load", Text: loadText(r, p)}
	if sentLess(r) {
		field.Lines = 2
	}
	return field
}

// sentLess reports whether the broker confirmed clearly less than the offered load. The shortfall
// must exceed 1 %, and also what may still have been in flight when the load ended.
func sentLess(r *result.Result) bool {
	const minShare, minSeconds = 0.01, 0.5
	if r.Requests != nil || r.Rates.Confirmed == nil || result.OrZero(r.Rates.Offered) == 0 {
		return false
	}
	missing := 1 - *r.Rates.Confirmed / *r.Rates.Offered
	return r.ProducerFellBehind() || (missing > minShare && missing*phaseSeconds(r, "load") > minSeconds)
}

// loadText describes what was offered, and to whom.
func loadText(r *result.Result, p *profile.Profile) string {
	load := ""
	if offered := r.Rates.Offered; offered != nil && !p.Load.BacklogOnly() {
		seconds := phaseSeconds(r, "load")
		if planned := p.Load.Duration.Seconds(); math.Abs(planned-seconds) < 1 { // the phase ends with the last arrival
			seconds = planned
		}
		unit := "msg/s"
		if r.Requests != nil {
			unit = "requests/s"
		}
		load = result.NumberText(*offered) + " " + unit + " for " + result.DurationText(seconds)
		if sentLess(r) {
			load = "only " + result.NumberText(*r.Rates.Confirmed) + " msg/s sent and confirmed, of the offered " + load
		}
	}
	if len(r.Profile) == 0 {
		return load
	}
	if !p.Service.Configured() {
		return result.Joined("; ", load, workersText(p))
	}
	instances := ""
	prefetch := ""
	if !p.ServiceAlreadyRunning() {
		instances = result.Plural(max(1, p.Service.Count), "instance")
	}
	if r.Service != nil {
		for _, c := range r.Service.Consumers {
			switch {
			case c.Queue != p.Service.Queue:
			case c.Polled:
				prefetch = "basic.get"
			case !c.AutoAck:
				prefetch = prefetchText(c.Prefetch)
			}
		}
	}
	return result.Joined("; ", load, result.Joined(", ", instances, prefetch))
}

// workersText describes the built-in workers.
func workersText(p *profile.Profile) string {
	switch {
	case len(p.Topology.Queues) > 0:
		return result.QueuesText(p)
	case p.PublishesOnly():
		return "no workers"
	default:
		return result.Plural(p.Workers.Count, "worker") + ", " + result.PrefetchText(&p.Workers)
	}
}

func prefetchText(n int) string {
	if n == 0 {
		return "unlimited prefetch"
	}
	return "prefetch " + result.CountText(int64(n))
}

// phaseSeconds returns the length of a phase, or 0 if the run had none.
func phaseSeconds(r *result.Result, name string) float64 {
	if i := slices.IndexFunc(r.Phases, func(p result.Phase) bool { return p.Name == name }); i >= 0 {
		return r.Phases[i].EndSeconds - r.Phases[i].StartSeconds
	}
	return 0
}

// accountText says where the messages ended. It omits a count of 0, unless that is a guarantee.
func accountText(r *result.Result) string {
	m := &r.Messages
	some := func(n int64, what string) string {
		if n == 0 {
			return ""
		}
		return result.CountText(n) + " " + what
	}
	known := func(path, check string, n int64, what string) string {
		isUnchecked := m.NotAudited > 0 || r.Checks.Named(check).Status == result.CheckUnknown
		if !r.Known("messages."+path) || (n == 0 && isUnchecked) { // the headline names it
			return ""
		}
		return result.CountText(n) + " " + what
	}
	lost := known("lost", result.CheckLoss, m.Lost, "lost")
	if m.Lost == 0 { // beside a gap, "0 lost" would reassure
		lost = cmp.Or(r.DualWriteGap(), lost)
	}
	elsewhere := ""
	if r.Effect != nil && r.Effect.Service != nil {
		elsewhere = some(r.Effect.Service.Duplicates, "duplicate calls took effect")
	}
	unconfirmed := result.Joined(", ", some(m.Shed, "shed"), some(m.OutboxPending, "in the outbox"),
		some(m.Returned, "returned"), some(m.Nacked, "nacked"), some(m.Unknown, "unconfirmed"))
	if r.Requests != nil { // requestFields has them
		unconfirmed = ""
	} else if unconfirmed != "" {
		unconfirmed = "(" + unconfirmed + ")"
	}
	states := result.Joined(", ",
		result.Joined(" ", result.CountText(m.Offered)+" offered", unconfirmed),
		known("applied", result.CheckLoss, m.Applied, "applied"),
		some(m.Settled, "left the queues"),
		some(m.Refused, "refused"),
		some(m.Ignored, "ignored"),
		some(result.OrZero(m.GivenUp), "given up"),
		some(m.QueuedAtEnd, "still queued"),
		some(m.Expired, "expired"),
	)
	problems := result.Joined(", ",
		lost,
		some(m.NotAudited, "not audited"),
		known("duplicate_effects", result.CheckDuplicates, m.DuplicateEffects, "duplicated"),
		elsewhere,
		some(max(m.MissingEffects, result.OrZero(m.WithoutEffect)), "without effect"),
		some(result.OrZero(m.OrderViolations), "out of order"),
		known("parked", result.CheckParking, m.Parked, "parked"),
	)
	return result.Joined("; ", states, problems, r.EffectsText())
}

// latencyText returns the end-to-end latency, and the stage that took most of it.
func latencyText(r *result.Result) string {
	if r.Latency.Sojourn == nil {
		return result.NotMeasured
	}
	text := "p50 " + r.PercentileText("latency_seconds.sojourn.p50") + ", p99 " + r.PercentileText("latency_seconds.sojourn.p99")
	switch end := r.LatencyEnd(); {
	case end == result.EndRow:
		text += " to " + result.EndText(end) + " (now() omits the time inside the transaction)"
	case end == result.EndAck, end == result.EndEvent, end == result.EndEffect:
		text += " to " + result.EndText(end)
	case end == result.EndCommit && r.Service != nil:
		text += " to commit"
	default:
		text += " end to end"
	}
	if r.Stages == nil || result.OrZero(r.Stages.Total) <= 0 {
		return text
	}
	longest := slices.MaxFunc(r.Stages.List(), func(a, b result.Stage) int { return cmp.Compare(result.OrZero(a.Seconds), result.OrZero(b.Seconds)) })
	return text + "; " + result.PercentText(result.OrZero(longest.Seconds) / *r.Stages.Total) + " of it " + longest.Place
}

func amplificationText(r *result.Result) string {
	const noticeable = 1.005 // shown as 1.01
	if x := result.OrZero(r.RetryStorm.Amplification); x >= noticeable {
		return result.NumberText(x) + " deliveries per message"
	}
	return ""
}

// notableGrowth is the share of its peak by which a service's memory must grow in a run for the
// answer to mention it.
const notableGrowth = 0.25

// perMessageText says what a message cost a user's service, as far as that was measured.
func perMessageText(r *result.Result) string {
	s := r.Service
	if s == nil {
		return ""
	}
	count := func(path, one, many string) string {
		switch text := strings.TrimSuffix(r.TextAt(path), ".00"); text {
		case result.NotMeasured:
			return ""
		case "1":
			return "1 " + one
		default:
			return text + " " + many
		}
	}
	cpu := ""
	peak := ""
	growth := ""
	if s.CPUSecondsPerMessage != nil {
		cpu = result.DurationText(*s.CPUSecondsPerMessage) + " CPU"
	}
	if s.MemoryPeakBytes != nil {
		peak = "peak memory " + result.BytesText(*s.MemoryPeakBytes)
		if x := result.OrZero(s.MemoryGrowthBytesPerMessage); x*float64(r.Messages.Offered) / *s.MemoryPeakBytes > notableGrowth {
			growth = "growing by " + result.BytesText(x) + " per message"
		}
	}
	costs := result.Joined(", ", count("retry_storm.amplification", "delivery", "deliveries"),
		count("work.statements_per_message", "statement", "statements"), cpu)
	return result.Joined("; ", costs, result.Joined(", ", peak, growth))
}

// faultFields describes the worst faults, and says how many there were.
func faultFields(r *result.Result, a *result.Answer) []Field {
	faults := r.FaultsWorstFirst()
	if len(faults) == 0 {
		return nil
	}
	worst := Field{Label: "Fault", Text: faultText(r, &faults[0]), Lines: 1}
	if _, shortened := r.TimeScale(); shortened || len(faults) > 1 {
		worst.Lines = 2
	}
	worst.Whole = faults[0].Storm.LoadEndedFirst() // the estimate comes last
	measure := Field{Label: "Recovery", Text: a.Recovery, Lines: 1, Whole: true}
	if len(faults) == 1 {
		return []Field{worst, measure}
	}
	worst.Text = "(worst of " + result.CountText(int64(len(faults))) + ") " + worst.Text
	return []Field{worst, {Text: "(next) " + faultText(r, &faults[1])}, measure}
}

func faultText(r *result.Result, f *result.Fault) string {
	text := f.Name() + " for " + r.FaultLengthText(f)
	switch storm := f.Storm; {
	case storm == nil:
		return text
	case storm.Outcome == result.StormStable:
		return text + "; message ages stayed within bounds"
	case storm.Outcome == result.StormMetastable:
		return text + "; did not recover (metastable)"
	case storm.RecoverySeconds != nil:
		return text + "; recovered in " + r.RecoveryText(storm)
	case storm.LoadEndedFirst():
		return text + "; " + r.UnknownRecoveryText(storm)
	default:
		return text + "; no recovery was seen"
	}
}

// thresholdsText counts the thresholds that were met. Those that were missed are problems.
func thresholdsText(r *result.Result) string {
	met := slices.DeleteFunc(slices.Clone(r.Thresholds), func(t result.ThresholdOutcome) bool { return !t.OK })
	if len(met) == 0 || r.Verdict == result.Interrupted { // the rest of the load might have missed them
		return ""
	}
	return result.CountText(int64(len(met))) + " of " + result.CountText(int64(len(r.Thresholds))) + " met" + r.LeftOutSuffix()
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

// requestFields returns the lines of an answer about requests.
func requestFields(r *result.Result, timing func(label, text string) Field) []Field {
	if r.Requests == nil {
		return nil
	}
	states := []string{result.CountText(r.Messages.Offered) + " offered"}
	response := ""
	for _, c := range r.RequestCounts() {
		if result.OrZero(c.Count) > 0 {
			states = append(states, result.CountText(*c.Count)+" "+c.Name)
		}
	}
	if l := r.Latency.Response; l != nil {
		response = "p50 " + result.DurationText(l.P50) + ", p99 " + result.DurationText(l.P99)
	}
	account := result.Joined("; ", strings.Join(states, ", "), r.Requests.UncheckedText())
	return []Field{{
		Label: "Requests",
		Text:  account,
		Lines: 3,
	}, timing("Responses", result.Joined("; ", response, r.Requests.StatusText()))}
}
