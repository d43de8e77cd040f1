package result

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// account shows what came of the messages. Rows of zeros are left out, except those that must be seen to be zero.
func (s *summary) account() {
	m := &s.r.Messages
	checked := m.Settled == 0 // else there are no effects to be seen, nor missed
	s.section("Account                        messages")
	s.row(0, "offered", m.Offered, true)
	s.row(1, "confirmed by the broker", m.Confirmed, true)
	s.row(1, "returned, no queue bound", m.Returned, false)
	s.row(1, "nacked by the broker", m.Nacked, false)
	s.row(1, "unknown, no answer came", m.Unknown, false)
	s.row(1, "shed, never sent", m.Shed, true)
	s.row(1, "waiting in the outbox", m.OutboxPending, false)
	s.printf("  came to\n")
	s.row(1, "settled, effects unknown", m.Settled, false)
	s.row(1, "applied to the database", m.Applied, checked)
	s.appliedDetails()
	s.row(1, "refused by the business", m.Refused, false)
	s.row(1, "ignored", m.Ignored, false)
	s.row(1, "parked", m.Parked, true)
	parkings := int64(0)
	for _, reason := range slices.Sorted(maps.Keys(m.ParkedByReason)) {
		parkings += m.ParkedByReason[reason]
		if m.ParkedByReason[reason] == 0 {
			continue // results list every reason there is
		}
		s.row(2, reason, m.ParkedByReason[reason], false)
	}
	s.note(m.WhereParked())
	s.row(1, "still queued at the end", m.QueuedAtEnd, true)
	s.note(m.WhereQueued())
	s.row(1, "expired in parking", m.Expired, false)
	s.row(1, "lost", m.Lost, checked)
	s.row(1, "not audited, perhaps lost", m.NotAudited, false)
	s.row(0, "duplicate effects", m.DuplicateEffects, checked)
	s.row(0, "missing effects", m.MissingEffects, checked)
	s.row(0, "in two places", m.Overlaps, false)
	if m.OrderViolations != nil {
		s.row(0, "out of order", *m.OrderViolations, true)
	}
	if parkings > m.Parked {
		s.printf("  parked %s times, for the reasons above; %s messages stayed there\n", whole(parkings), whole(m.Parked))
	}
	if o := s.r.Order; o != nil {
		s.printf("  order %s: %s went back, %s skipped versions, %s overtaken; %s waited, the longest %s; shards blocked for %s\n", Plain(o.Policy),
			whole(o.WentBack), whole(o.Skipped), whole(o.Overtaken), whole(o.Waiters), SpanText(o.WaitedSecondsMax), SpanText(o.BlockedSeconds))
	}
	if e := s.r.Inbox.Events; e != nil && e.Refused+e.Rows+e.Distinct > 0 {
		s.printf("  %s refusals, %s events of them written, %s at the broker (%s copies besides)\n",
			whole(e.Refused), whole(e.Rows), whole(e.Distinct), whole(e.Duplicates))
	}
	if f := s.r.Inbox.Retention; f != nil {
		s.printf("  %s claims forgotten in %s purges, the longest %s\n", whole(f.Claims), whole(f.Purges), SpanText(f.LongestSeconds))
	}
	if e := s.r.Effect; e != nil && e.Service != nil {
		s.printf("  %s effects at the called service by %s calls: %s too many, %s missing\n",
			whole(e.Service.Effects), whole(e.Service.Calls), whole(e.Service.Duplicates), whole(e.Service.Missing))
	}
	if e := s.r.Effect; e != nil && e.Command != nil {
		s.printf("  %s commands started; %s died, %s said nothing, %s said what is no answer\n",
			whole(e.Command.Started), whole(e.Command.Died), whole(e.Command.Silent), whole(e.Command.Garbled))
	}
	if b := s.r.Subscriber; b != nil {
		s.printf("  %s deliveries to another service, %s of them retries of this one\n", whole(b.Deliveries), whole(b.Retries))
	}
	s.traffic()
}

// row writes one line of the account, indented by depth.
func (s *summary) row(depth int, name string, n int64, always bool) {
	if n != 0 || always {
		s.printf("  %-27s%10s\n", strings.Repeat("  ", depth)+Plain(name), whole(n))
	}
}

// note writes a line under a row of the account, unless it is empty.
func (s *summary) note(text string) {
	if text != "" {
		s.printf("      %s\n", text)
	}
}

// rate writes a measure that may be missing.
func rate(x *float64) string {
	if x == nil {
		return "-"
	}
	return NumberText(*x)
}

func (s *summary) rates() {
	r := &s.r.Rates
	s.section("Rates under load (messages/s)")
	if r.Settled != nil {
		s.printf("  offered %s   confirmed %s   left the queues %s\n", rate(r.Offered), rate(r.Confirmed), rate(r.Settled))
		return
	}
	s.printf("  offered %s   confirmed %s   delivered %s   applied %s   acked %s   parked %s\n",
		rate(r.Offered), rate(r.Confirmed), rate(r.Delivered), rate(r.Applied), rate(r.Acked), rate(r.Parked))
}

func (s *summary) latencies() {
	l := &s.r.Latency
	rows := [][]string{{"Latency", "p50", "p99", "p99.9", "max", "samples"}}
	for _, row := range []struct {
		name string
		of   *Latency
	}{
		{"confirm (from sending)", l.Confirm},
		{"acceptance (from due)", l.Acceptance},
		{"acceptance (from sending)", l.AcceptanceUncorrected},
		{"sojourn (from due)", l.Sojourn},
		{"sojourn (from sending)", l.SojournUncorrected},
		{"service", l.Service},
		{"schedule lag", l.ScheduleLag},
		{"relay lag", l.RelayLag},
		{"tier delay error", l.DelayError},
	} {
		if row.of != nil {
			rows = append(rows, []string{row.name, SpanText(row.of.P50), SpanText(row.of.P99), SpanText(row.of.P999), SpanText(row.of.Max), whole(row.of.Count)})
		}
	}
	s.table(rows)
}

// table writes the heads as the section's title, and the rows under them.
func (s *summary) table(rows [][]string) {
	lines, name := Align(rows), rows[0][0]
	s.section(name + "  " + strings.TrimPrefix(lines[0], "  "+name)) // not indented, and above its column all the same
	for _, line := range lines[1:] {
		s.printf("%s\n", line)
	}
	if len(rows) == 1 {
		s.printf("  no samples\n")
	}
}

func (s *summary) ages() {
	a := &s.r.OldestAge
	rows := [][]string{{"Oldest message", "p50", "p99", "max", "end"}}
	add := func(name string, of *Age) {
		if of != nil {
			rows = append(rows, []string{name, SpanText(of.P50), SpanText(of.P99), SpanText(of.Max), SpanText(of.End)})
		}
	}
	add("in the work queue", a.Work)
	add("in the retry tiers", a.Retry)
	for _, tier := range slices.SortedFunc(maps.Keys(a.Tiers), byDelay) {
		add("  tier "+tier, a.Tiers[tier])
	}
	add("in parking", a.Parking)
	add("unsettled anywhere", a.Unsettled)
	s.table(rows)
}

// byDelay orders tiers, whose names are their nominal delays.
func byDelay(a, b string) int {
	x, _ := time.ParseDuration(a)
	y, _ := time.ParseDuration(b)
	return cmp.Or(cmp.Compare(x, y), cmp.Compare(a, b))
}

// storm shows the run's worst fault window. Numbers that were not taken are left out.
func (s *summary) storm() {
	st := &s.r.RetryStorm
	if *st == (Storm{}) {
		return
	}
	s.section("Retry storm: " + stormOutcome(st))
	for _, row := range []struct {
		name string
		x    *float64
	}{
		{"deliveries per message", st.Amplification},
		{"arrivals/s before", st.BaselinePerSecond},
		{"peak returns/s", st.PeakReturnsPerSecond},
		{"peak over mean", st.Synchronisation},
		{"most messages in tiers", st.DebtMax},
		{"messages above capacity", st.AreaMessages},
	} {
		if row.x != nil {
			s.printf("  %-27s%10s\n", row.name, NumberText(*row.x))
		}
	}
}

// stormOutcome puts outcome and recovery into words.
func stormOutcome(st *Storm) string {
	text := Plain(st.Outcome)
	if text == "" {
		text = "no fault"
	}
	if st.RecoverySeconds != nil {
		text += " after " + SpanText(*st.RecoverySeconds)
	}
	return text
}

func (s *summary) faults() {
	if len(s.r.Faults) == 0 {
		return
	}
	s.section("Faults")
	for _, f := range s.r.Faults {
		s.printf("  %s from %s to %s: %s\n", Plain(f.Kind), SpanText(f.StartSeconds), SpanText(f.EndSeconds), evidence(f.Evidence))
		if f.Storm != nil && len(s.r.Faults) > 1 { // a single one is the storm shown above
			s.printf("    %s, %s deliveries per message\n", stormOutcome(f.Storm), rate(f.Storm.Amplification))
		}
	}
}

func evidence(of map[string]float64) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(of)) {
		parts = append(parts, Plain(name)+" "+ValueText(name, of[name]))
	}
	if len(parts) == 0 {
		return "left no mark"
	}
	return strings.Join(parts, ", ")
}

// signals shows only what happened.
func (s *summary) signals() {
	g := &s.r.Signals
	var parts []string
	for _, c := range []struct {
		n    int64
		what string
	}{
		{g.Reconnects, "reconnects"}, {g.ConsumerCancels, "consumer cancels"}, {g.BreakerOpens, "breaker openings"},
		{g.Nacks, "publishes refused"}, {g.Unknowns, "publishes without an answer"}, {g.CatchUp.Late, "late arrivals"}, {g.CatchUp.Bursts, "bursts"},
	} {
		if c.n > 0 {
			parts = append(parts, whole(c.n)+" "+c.what)
		}
	}
	for _, d := range []struct {
		x    *float64
		what string
	}{{g.BlockedSeconds, "blocked"}, {g.BreakerOpenSeconds, "with the breaker open"}, {g.PoolWaitSeconds, "waiting for database connections"}} {
		if d.x != nil && *d.x >= 0.001 {
			parts = append(parts, SpanText(*d.x)+" "+d.what)
		}
	}
	if l := g.ConcurrencyLimit; l != nil {
		parts = append(parts, whole(l.Min)+" to "+whole(l.Max)+" handlers at once")
	}
	if g.WorkersMax != nil {
		parts = append(parts, "up to "+whole(*g.WorkersMax)+" workers")
	}
	if len(parts) > 0 {
		s.section("Signals")
		s.printf("  %s\n", strings.Join(parts, ", "))
	}
}

// traces names one message of each kind; the result and the report have the others.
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
			took = SpanText(*m.Seconds)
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
