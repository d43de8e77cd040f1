package result

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// account prints what happened to the messages. Rows with a zero count are omitted, unless the zero
// itself is a result.
func (s *summary) account() {
	m := &s.r.Messages
	if s.requests(); s.r.EndsAtQueue() {
		return
	}
	s.section("Message accounting             messages")
	s.row(0, "offered", m.Offered, true)
	s.row(1, "confirmed by the broker", m.Confirmed, true)
	s.row(1, "returned, no queue bound", m.Returned, false)
	s.row(1, "nacked by the broker", m.Nacked, false)
	s.row(1, "unknown, never confirmed", m.Unknown, false)
	s.row(1, "shed, never sent", m.Shed, true)
	s.row(1, "waiting in the outbox", m.OutboxPending, false)
	s.printf("  final state\n")
	s.row(1, "settled, effects unknown", m.Settled, false)
	s.rowIfKnown(1, "applied to the database", "messages.applied", m.Applied)
	s.appliedDetails()
	s.row(1, "refused by business rule", m.Refused, false)
	s.row(1, "ignored", m.Ignored, false)
	s.row(1, "parked", m.Parked, true)
	parkings := int64(0)
	for _, reason := range slices.Sorted(maps.Keys(m.ParkedByReason)) {
		parkings += m.ParkedByReason[reason]
		if m.ParkedByReason[reason] == 0 {
			continue // ParkedByReason also holds the reasons that did not occur
		}
		s.row(2, reason, m.ParkedByReason[reason], false)
	}
	s.note(m.WhereParked())
	s.row(1, "still queued at the end", m.QueuedAtEnd, true)
	s.note(m.WhereQueued())
	s.row(1, "expired in parking", m.Expired, false)
	s.rowIfKnown(1, "lost", "messages.lost", m.Lost)
	s.row(1, "unaudited, possibly lost", m.NotAudited, false)
	s.rowIfKnown(0, "duplicate effects", "messages.duplicate_effects", m.DuplicateEffects)
	s.rowIfKnown(0, "missing effects", "messages.missing_effects", m.MissingEffects)
	s.row(0, "found in two states", m.Overlaps, false)
	if m.OrderViolations != nil {
		s.row(0, "out of order", *m.OrderViolations, true)
	}
	if parkings > m.Parked {
		s.printf("  the reasons above count %s parking events; %s messages remained parked\n", CountText(parkings), CountText(m.Parked))
	}
	if o := s.r.Order; o != nil {
		s.printf("  order policy %s: %s version regressions, %s version gaps, %s overtaken; %s deferred for up to %s; shards blocked for %s\n", Plain(o.Policy),
			CountText(o.WentBack), CountText(o.Skipped), CountText(o.Overtaken), CountText(o.Waiters), DurationText(o.WaitedSecondsMax), DurationText(o.BlockedSeconds))
	}
	if e := s.r.Inbox.Events; e != nil && e.Refused+e.Rows+e.Distinct > 0 {
		s.printf("  %s refusals: %s events in the outbox, %s at the broker (plus %s duplicates)\n",
			CountText(e.Refused), CountText(e.Rows), CountText(e.Distinct), CountText(e.Duplicates))
	}
	if f := s.r.Inbox.Retention; f != nil {
		s.printf("  %s inbox claims removed in %s purges (longest %s)\n", CountText(f.Claims), CountText(f.Purges), DurationText(f.LongestSeconds))
	}
	if e := s.r.Effect; e != nil && e.Service != nil {
		s.printf("  %s effects at the called service from %s calls: %s duplicated, %s missing\n",
			CountText(e.Service.Effects), CountText(e.Service.Calls), CountText(e.Service.Duplicates), CountText(e.Service.Missing))
	}
	if e := s.r.Effect; e != nil && e.Command != nil {
		s.printf("  %s commands started; %s exited, %s timed out, %s sent an invalid response\n",
			CountText(e.Command.Started), CountText(e.Command.Died), CountText(e.Command.Silent), CountText(e.Command.Garbled))
	}
	if b := s.r.Subscriber; b != nil {
		s.printf("  %s deliveries to the second subscriber, %s of them leaked retries\n", CountText(b.Deliveries), CountText(b.Retries))
	}
	s.traffic()
}

// row writes one line of the account, indented by depth.
func (s *summary) row(depth int, name string, n int64, always bool) {
	if n != 0 || always {
		s.printf("  %-27s%10s\n", strings.Repeat("  ", depth)+Plain(name), CountText(n))
	}
}

// rowIfKnown writes the line of a count that may not have been measured.
func (s *summary) rowIfKnown(depth int, name, path string, n int64) {
	if s.r.Known(path) {
		s.row(depth, name, n, true)
		return
	}
	s.printf("  %-25s%12s\n", strings.Repeat("  ", depth)+name, NotMeasured)
}

// note writes a line under a row of the account, unless it is empty.
func (s *summary) note(text string) {
	if text != "" {
		s.printf("      %s\n", text)
	}
}

// rate formats an optional value, with "-" for nil.
func rate(x *float64) string {
	if x == nil {
		return "-"
	}
	return NumberText(*x)
}

func (s *summary) rates() {
	r := &s.r.Rates
	s.section("Rates under load (messages/s)")
	if r.Settled != nil && r.Applied == nil {
		s.printf("  offered %s   confirmed %s   left the queues %s\n", rate(r.Offered), rate(r.Confirmed), rate(r.Settled))
		return
	}
	s.printf("  offered %s   confirmed %s   delivered %s   applied %s   acked %s   parked %s\n",
		rate(r.Offered), rate(r.Confirmed), rate(r.Delivered), rate(r.Applied), rate(r.Acked), rate(r.Parked))
	if s.r.settledMore() {
		s.printf("  left the queues %s, including messages that no commit names\n", rate(r.Settled))
	}
}

func (s *summary) latencies() {
	l := &s.r.Latency
	rows := [][]string{{"Latency", "p50", "p99", "p99.9", "max", "samples"}}
	for _, row := range []struct {
		name    string
		latency *Latency
	}{
		{"response (from due time)", l.Response},
		{"confirm (from send time)", l.Confirm},
		{"acceptance (from due time)", l.Acceptance},
		{"acceptance (from send time)", l.AcceptanceUncorrected},
		{"sojourn (from due time)", l.Sojourn},
		{"sojourn (from send time)", l.SojournUncorrected},
		{"service time", l.Service},
		{"schedule lag", l.ScheduleLag},
		{"relay lag", l.RelayLag},
		{"tier delay error", l.DelayError},
	} {
		if row.latency != nil {
			rows = append(rows, []string{row.name, DurationText(row.latency.P50), DurationText(row.latency.P99), DurationText(row.latency.P999), DurationText(row.latency.Max), CountText(row.latency.Count)})
		}
	}
	s.table(rows)
	if len(rows) > 1 {
		s.printf("  Due time: the scheduled send time. Acceptance: until the broker confirms, including republishes.\n")
		s.printf("  Sojourn: end to end, until the message is done. Both exclude the warm-up.\n")
	}
	if end := s.r.LatencyEndSentence(); end != "" {
		s.printf("  %s\n", strings.Replace(end, "; ", ";\n  ", 1))
	}
}

// table writes the header row as a section title, and the other rows below it.
func (s *summary) table(rows [][]string) {
	lines, name := AlignTable(rows), rows[0][0]
	s.section(name + "  " + strings.TrimPrefix(lines[0], "  "+name)) // unindented, with the columns still aligned
	for _, line := range lines[1:] {
		s.printf("%s\n", line)
	}
	if len(rows) == 1 {
		s.printf("  no samples\n")
	}
}

// resources prints what the processes of a user's service used.
func (s *summary) resources() {
	if s.r.Service == nil {
		return
	}
	s.section("Resources")
	if s.r.Service.MemoryPeakBytes == nil {
		s.printf("  %s\n", strings.Join(Wrap(ResourcesUnseen, screenColumns-2, 0), "\n  "))
		return
	}
	for _, path := range ResourcePaths() {
		s.printf("  %-34s%13s\n", NameOf(path), s.r.TextAt(path))
	}
}

func (s *summary) ages() {
	a := &s.r.OldestAge
	rows := [][]string{{"Oldest-message age", "p50", "p99", "max", "end"}}
	add := func(name string, age *Age) {
		if age != nil {
			rows = append(rows, []string{name, DurationText(age.P50), DurationText(age.P99), DurationText(age.Max), DurationText(age.End)})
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
	if scale := s.timeScale(); len(a.Tiers) > 0 && scale != 1 {
		s.printf("  A tier's delay, before jitter, is the one in its name times %g (topology.time_scale).\n", scale)
	}
}

// timeScale returns the factor by which the run scaled its retry delays.
func (s *summary) timeScale() float64 {
	var p struct {
		Topology struct {
			TimeScale float64 `json:"time_scale"`
		} `json:"topology"`
	}
	_ = json.Unmarshal(s.r.Profile, &p) // without a profile, the scale is the default
	return cmp.Or(p.Topology.TimeScale, 1)
}

// byDelay orders tiers, whose names are their nominal delays.
func byDelay(a, b string) int {
	x, _ := time.ParseDuration(a)
	y, _ := time.ParseDuration(b)
	return cmp.Or(cmp.Compare(x, y), cmp.Compare(a, b))
}

// storm prints the run's worst fault window, without the values that were not measured.
func (s *summary) storm() {
	storm := &s.r.RetryStorm
	if storm.Outcome == "" && OrZero(storm.DebtMax) == 0 && s.r.amplificationText() == "" { // no fault, and no retries
		return
	}
	s.section("Retry storm: " + stormOutcome(storm))
	for _, row := range []struct {
		name string
		x    *float64
	}{
		{"deliveries per message", storm.Amplification},
		{"baseline arrivals/s", storm.BaselinePerSecond},
		{"peak retries/s from tiers", storm.PeakReturnsPerSecond},
		{"peak / mean retry rate", storm.Synchronisation},
		{"peak messages in tiers", storm.DebtMax},
		{"messages above capacity", storm.AreaMessages},
	} {
		if row.x != nil {
			s.printf("  %-27s%10s\n", row.name, NumberText(*row.x))
		}
	}
}

// stormOutcome formats the outcome and the recovery time.
func stormOutcome(st *Storm) string {
	text := Plain(st.Outcome)
	if text == "" {
		text = "not applicable, no fault was injected"
	}
	if st.RecoverySeconds != nil {
		text += " after " + DurationText(*st.RecoverySeconds)
	}
	return text
}

func (s *summary) faults() {
	if len(s.r.Faults) == 0 {
		return
	}
	s.section("Faults")
	for _, f := range s.r.Faults {
		s.printf("  %s from %s to %s: %s\n", Plain(f.Kind), DurationText(f.StartSeconds), DurationText(f.EndSeconds), evidence(f.Evidence))
		if f.Storm != nil && len(s.r.Faults) > 1 { // the storm of a single fault is already shown above
			s.printf("    %s, %s deliveries per message\n", stormOutcome(f.Storm), rate(f.Storm.Amplification))
		}
	}
}

func evidence(values map[string]float64) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		parts = append(parts, Plain(name)+" "+ValueText(name, values[name]))
	}
	if len(parts) == 0 {
		return "no observed effect"
	}
	return strings.Join(parts, ", ")
}

// signals prints the signals that occurred.
func (s *summary) signals() {
	signals := &s.r.Signals
	var parts []string
	for _, c := range []struct {
		n    int64
		what string
	}{
		{signals.Reconnects, "reconnects"}, {signals.ConsumerCancels, "consumer cancels"}, {signals.BreakerOpens, "breaker openings"},
		{signals.Nacks, "publishes nacked"}, {signals.Unknowns, "publishes with unknown outcome"}, {signals.CatchUp.Late, "messages behind schedule at the publisher"}, {signals.CatchUp.Bursts, "bursts"},
	} {
		if c.n > 0 {
			parts = append(parts, CountText(c.n)+" "+c.what)
		}
	}
	for _, d := range []struct {
		x    *float64
		what string
	}{{signals.BlockedSeconds, "blocked"}, {signals.BreakerOpenSeconds, "with the breaker open"}, {signals.PoolWaitSeconds, "waiting for database connections"}} {
		if d.x != nil && *d.x >= 0.001 {
			parts = append(parts, DurationText(*d.x)+" "+d.what)
		}
	}
	if l := signals.ConcurrencyLimit; l != nil {
		parts = append(parts, CountText(l.Min)+" to "+CountText(l.Max)+" concurrent handlers")
	}
	if signals.WorkersMax != nil {
		parts = append(parts, "up to "+CountText(*signals.WorkersMax)+" workers")
	}
	if len(parts) > 0 {
		s.section("Signals")
		s.printf("  %s\n", strings.Join(parts, ", "))
	}
}

// traces prints one message of each kind; result.json and the report list the others.
func (s *summary) traces() {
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
			took = DurationText(*m.Seconds)
		}
		s.printf("  %-8s %9s  x-seq %-8d trace %s\n", Plain(m.Why), took, m.Seq, Plain(m.TraceID))
	}
}

// appliedDetails adds what is known of the messages that a user's service has applied.
func (s *summary) appliedDetails() {
	if n := s.r.Messages.WithoutEffect; n != nil {
		s.row(2, "handled without effect", *n, true)
	}
	if n := s.r.Messages.Unacked; n != nil {
		s.row(2, "never acked", *n, false)
	}
}
