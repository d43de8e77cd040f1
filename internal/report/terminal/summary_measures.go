package terminal

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"spillway/internal/result"
)

// rateText formats an optional value, with "-" for nil.
func rateText(x *float64) string {
	if x == nil {
		return "-"
	}
	return result.NumberText(*x)
}

func (s *summary) writeRates() {
	r := &s.r.Rates
	s.section("Rates under load (messages/s)")
	if r.Settled != nil && r.Applied == nil {
		s.printf("  offered %s   confirmed %s   left the queues %s\n", rateText(r.Offered), rateText(r.Confirmed), rateText(r.Settled))
		return
	}
	s.printf("  offered %s   confirmed %s   delivered %s   applied %s   acked %s   parked %s\n",
		rateText(r.Offered), rateText(r.Confirmed), rateText(r.Delivered), rateText(r.Applied), rateText(r.Acked), rateText(r.Parked))
	if settledMore(s.r) {
		s.printf("  left the queues %s, including messages that no commit names\n", rateText(r.Settled))
	}
}

func (s *summary) writeLatencies() {
	l := &s.r.Latency
	rows := [][]string{{"Latency", "p50", "p99", "p99.9", "max", "samples"}}
	for _, row := range []struct {
		name    string
		latency *result.Latency
	}{
		{"response (from due time)", l.Response},
		{"confirm (from send time)", l.Confirm},
		{"acceptance (from due time)", l.Acceptance},
		{"sojourn (from due time)", l.Sojourn},
		{"sojourn (from send time)", l.SojournUncorrected},
		{"service time", l.Service},
		{"schedule lag", l.ScheduleLag},
		{"relay lag", l.RelayLag},
		{"tier delay error", l.DelayError},
	} {
		if row.latency != nil {
			rows = append(rows, []string{
				row.name, result.DurationText(row.latency.P50), result.DurationText(row.latency.P99),
				result.DurationText(row.latency.P999), result.DurationText(row.latency.Max), result.CountText(row.latency.Count),
			})
		}
	}
	s.table(rows)
	if len(rows) > 1 {
		s.printf("  Due time: the scheduled send time. Acceptance: until the broker confirms, including republishes.\n")
		s.printf("  Sojourn: end to end, until the message is done. Both exclude the warm-up.\n")
	}
	clauses := s.r.LatencyEndClauses()
	if clauses != nil {
		s.printf("  %s\n", strings.Join(clauses, ";\n  "))
	}
}

// table writes the header row as a section title, and the other rows below it.
func (s *summary) table(rows [][]string) {
	lines := alignTable(rows)
	name := rows[0][0]
	s.section(name + "  " + strings.TrimPrefix(lines[0], "  "+name)) // unindented, with the columns still aligned
	for _, line := range lines[1:] {
		s.printf("%s\n", line)
	}
	if len(rows) == 1 {
		s.printf("  no samples\n")
	}
}

// writeResources prints what the processes of a user's service used.
func (s *summary) writeResources() {
	if s.r.Service == nil {
		return
	}
	s.section("Resources")
	if s.r.Service.MemoryPeakBytes == nil {
		s.printf("  %s\n", strings.Join(Wrap(result.ResourcesUnseen, screenColumns-2, 0), "\n  "))
		return
	}
	for _, path := range result.ResourcePaths() {
		s.printf("  %-34s%13s\n", result.NameOf(path), s.r.TextAt(path))
	}
}

func (s *summary) writeAges() {
	a := &s.r.OldestAge
	rows := [][]string{{"Oldest-message age", "p50", "p99", "max", "end"}}
	add := func(name string, age *result.Age) {
		if age != nil {
			rows = append(rows, []string{
				name, result.DurationText(age.P50), result.DurationText(age.P99),
				result.DurationText(age.Max), result.DurationText(age.End),
			})
		}
	}
	add("in the work queue", a.Work)
	add("in the retry tiers", a.Retry)
	for _, tier := range slices.SortedFunc(maps.Keys(a.Tiers), byDelay) {
		add("  tier "+tier, a.Tiers[tier])
	}
	add("in the parking queue", a.Parking)
	add("unsettled anywhere", a.Unsettled)
	s.table(rows)
	if scale, shortened := s.r.TimeScale(); len(a.Tiers) > 0 && shortened {
		s.printf("  A tier's delay, before jitter, is the one in its name times %g (topology.time_scale).\n", scale)
	}
}

// byDelay orders tiers, whose names are their nominal delays.
func byDelay(a, b string) int {
	x, _ := time.ParseDuration(a)
	y, _ := time.ParseDuration(b)
	return cmp.Or(cmp.Compare(x, y), cmp.Compare(a, b))
}

// writeStorm prints the run's worst fault window, without the values that were not measured.
func (s *summary) writeStorm() {
	storm := &s.r.RetryStorm
	if storm.Outcome == "" && result.OrZero(storm.DebtMax) == 0 && amplificationText(s.r) == "" { // no fault, and no retries
		return
	}
	s.section("Retry storm: " + stormOutcome(s.r, storm))
	for _, row := range []struct {
		name string
		x    *float64
	}{
		{"deliveries per message", storm.Amplification},
		{"baseline arrivals/s", storm.BaselinePerSecond},
		{"storm size (returns/s)", storm.ShownPeak()},
		{"peak / mean retry rate", storm.Synchronisation},
		{"peak messages in tiers", storm.DebtMax},
		{"messages above capacity", storm.AreaMessages},
	} {
		if row.x != nil {
			s.printf("  %-27s%10s\n", row.name, result.NumberText(*row.x))
		}
	}
}

// stormOutcome formats the outcome and the recovery time.
func stormOutcome(r *result.Result, storm *result.Storm) string {
	text := result.Plain(storm.Outcome)
	if text == "" {
		text = "not applicable, no fault was injected"
	}
	if storm.RecoverySeconds != nil {
		text += " after " + r.RecoveryText(storm)
	}
	if storm.LoadEndedFirst() {
		text += ": " + r.UnknownRecoveryText(storm)
	}
	return text
}

func (s *summary) writeFaults() {
	if len(s.r.Faults) == 0 {
		return
	}
	s.section("Faults")
	for _, f := range s.r.Faults {
		s.printf("  %s from %s to %s: %s\n",
			result.Plain(f.Name()), result.DurationText(f.StartSeconds), result.DurationText(f.EndSeconds), evidenceText(f.Evidence))
		if f.Storm != nil && len(s.r.Faults) > 1 { // the storm of a single fault is already shown above
			s.printf("    %s\n", result.Joined(", ", stormOutcome(s.r, f.Storm), stormSizeText(f.Storm)))
		}
	}
}

// stormSizeText returns the size of a fault's storm, or "" if it was not measured.
func stormSizeText(storm *result.Storm) string {
	if size := storm.ShownPeak(); size != nil {
		return "storm size " + result.NumberText(*size) + " returns/s"
	}
	return ""
}

func evidenceText(values result.Evidence) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		parts = append(parts, result.Plain(result.EvidenceLabel(name))+" "+result.ValueText(string(name), values[name]))
	}
	if len(parts) == 0 {
		return "no observed effect"
	}
	return strings.Join(parts, ", ")
}

// writeSignals prints the signals that occurred.
func (s *summary) writeSignals() {
	signals := &s.r.Signals
	var parts []string
	for _, c := range []struct {
		n    int64
		what string
	}{
		{signals.Reconnects, "reconnects"}, {signals.ConsumerCancels, "consumer cancels"}, {signals.BreakerOpens, "breaker openings"},
		{signals.Nacks, "publishes nacked"}, {signals.Unknowns, "publishes with unknown outcome"},
		{result.OrZero(signals.BlockedMessages), "messages due while blocked"}, {result.OrZero(signals.HeldBack), "messages held back by the confirm window"},
		{signals.CatchUp.Late, "messages behind schedule at the publisher"}, {signals.CatchUp.Bursts, "bursts"},
	} {
		if c.n > 0 {
			parts = append(parts, result.CountText(c.n)+" "+c.what)
		}
	}
	for _, d := range []struct {
		x    *float64
		what string
	}{
		{signals.BlockedSeconds, "blocked"},
		{signals.BreakerOpenSeconds, "with the breaker open"},
		{signals.PoolWaitSeconds, "waiting for database connections"},
	} {
		if d.x != nil && *d.x >= 0.001 {
			parts = append(parts, result.DurationText(*d.x)+" "+d.what)
		}
	}
	if l := signals.ConcurrencyLimit; l != nil {
		parts = append(parts, result.CountText(l.Min)+" to "+result.CountText(l.Max)+" concurrent handlers")
	}
	if signals.WorkersMax != nil {
		parts = append(parts, "up to "+result.CountText(*signals.WorkersMax)+" workers")
	}
	if len(parts) > 0 {
		s.section("Signals")
		s.printf("  %s\n", strings.Join(parts, ", "))
	}
}

// writeTraces prints one message of each kind; result.json and the report list the others.
func (s *summary) writeTraces() {
	if s.r.Traces == nil || len(s.r.Traces.Messages) == 0 {
		return
	}
	s.section("Traces")
	last := ""
	for _, m := range s.r.Traces.Messages {
		if m.Why == last {
			continue
		}
		last = m.Why
		took := ""
		if m.Seconds != nil {
			took = result.DurationText(*m.Seconds)
		}
		s.printf("  %-8s %9s  x-seq %-8d trace %s\n", result.Plain(m.Why), took, m.Seq, result.Plain(m.TraceID))
	}
}

func (s *summary) writeBacklog() {
	b := s.r.Backlog
	if b == nil {
		return
	}
	s.section("Backlog")
	if b.ToppedUp {
		s.printf("  %s\n", backlogText(b))
		return
	}
	s.printf("  %s messages, published in %s before the consumers started\n",
		result.NumberText(float64(b.Messages)), result.DurationText(b.FillSeconds))
	if b.DrainSeconds == nil || b.DrainPerSecond == nil || b.ProcessedPerSecond == nil {
		s.printf("  the backlog had not drained when the run ended; raise load.duration or drain.timeout, or add consumers\n")
		return
	}
	s.printf("  drained in %s, at %s msg/s", result.DurationText(*b.DrainSeconds), result.NumberText(*b.DrainPerSecond))
	if *b.ProcessedPerSecond > *b.DrainPerSecond {
		s.printf(" (%s msg/s processed, including new arrivals)", result.NumberText(*b.ProcessedPerSecond))
	}
	s.printf("\n")
	if b.OutlastedLoad {
		s.printf("  the load ended before the backlog drained; raise load.duration to measure the drain time under load\n")
	}
}
