package terminal

import (
	"maps"
	"slices"
	"strings"

	"spillway/internal/result"
)

// writeAccount prints what happened to the messages. Rows with a zero count are omitted, unless the
// zero itself is a result.
func (s *summary) writeAccount() {
	m := &s.r.Messages
	s.writeRequests()
	if s.r.EndsAtQueue() {
		return
	}
	s.section("Message accounting             messages")
	s.writeCount(0, "offered", m.Offered, true)
	s.writeCount(1, "confirmed by the broker", m.Confirmed, true)
	s.writeCount(1, "returned, no queue bound", m.Returned, false)
	s.writeCount(1, "nacked by the broker", m.Nacked, false)
	s.writeCount(1, "unknown, never confirmed", m.Unknown, false)
	s.writeCount(1, "shed, never sent", m.Shed, true)
	s.writeCount(1, "waiting in the outbox", m.OutboxPending, false)
	s.printf("  final state\n")
	s.writeCount(1, "settled, effects unknown", m.Settled, false)
	s.writeCountIfKnown(1, "applied to the database", "messages.applied", m.Applied)
	s.writeAppliedDetails()
	s.writeCount(1, "refused by business rule", m.Refused, false)
	s.writeCount(1, "ignored", m.Ignored, false)
	s.writeCount(1, "parked", m.Parked, true)
	parkings := int64(0)
	for _, reason := range slices.Sorted(maps.Keys(m.ParkedByReason)) {
		parkings += m.ParkedByReason[reason]
		if m.ParkedByReason[reason] == 0 {
			continue // ParkedByReason also holds the reasons that did not occur
		}
		s.writeCount(2, reason, m.ParkedByReason[reason], false)
	}
	s.writeNote(m.WhereParked())
	s.writeCount(1, "given up by the broker", result.OrZero(m.GivenUp), false)
	s.writeCount(1, "still queued at the end", m.QueuedAtEnd, true)
	s.writeNote(m.WhereQueued())
	s.writeCount(1, "expired in parking", m.Expired, false)
	s.writeCountIfKnown(1, "lost", "messages.lost", m.Lost)
	s.writeCount(1, "unaudited, possibly lost", m.NotAudited, false)
	s.writeCountIfKnown(0, "duplicate effects", "messages.duplicate_effects", m.DuplicateEffects)
	s.writeCountIfKnown(0, "missing effects", "messages.missing_effects", m.MissingEffects)
	s.writeCount(0, "found in two states", m.Overlaps, false)
	if m.OrderViolations != nil {
		s.writeCount(0, "out of order", *m.OrderViolations, true)
	}
	if parkings > m.Parked {
		s.printf("  the reasons above count %s parking events; %s messages remained parked\n", result.CountText(parkings), result.CountText(m.Parked))
	}
	s.writeWorkerCounts()
	s.writeTraffic()
}

// writeWorkerCounts prints the counts that only the built-in workers have.
func (s *summary) writeWorkerCounts() {
	if o := s.r.Order; o != nil {
		s.printf("  order policy %s: %s version regressions, %s version gaps, %s overtaken; %s deferred for up to %s; shards blocked for %s\n",
			result.Plain(o.Policy), result.CountText(o.WentBack), result.CountText(o.Skipped), result.CountText(o.Overtaken),
			result.CountText(o.Waiters), result.DurationText(o.WaitedSecondsMax), result.DurationText(o.BlockedSeconds))
	}
	if e := s.r.Inbox.Events; e != nil && e.Refused+e.Rows+e.Distinct > 0 {
		s.printf("  %s refusals: %s events in the outbox, %s at the broker (plus %s duplicates)\n",
			result.CountText(e.Refused), result.CountText(e.Rows), result.CountText(e.Distinct), result.CountText(e.Duplicates))
	}
	if f := s.r.Inbox.Retention; f != nil {
		s.printf("  %s inbox claims removed in %s purges (longest %s)\n",
			result.CountText(f.Claims), result.CountText(f.Purges), result.DurationText(f.LongestSeconds))
	}
	if e := s.r.Effect; e != nil && e.Service != nil {
		s.printf("  %s effects at the called service from %s calls: %s duplicated, %s missing\n",
			result.CountText(e.Service.Effects), result.CountText(e.Service.Calls), result.CountText(e.Service.Duplicates), result.CountText(e.Service.Missing))
	}
	if e := s.r.Effect; e != nil && e.Command != nil {
		s.printf("  %s commands started; %s exited, %s timed out, %s sent an invalid response\n",
			result.CountText(e.Command.Started), result.CountText(e.Command.Died), result.CountText(e.Command.Silent), result.CountText(e.Command.Garbled))
	}
	if b := s.r.Subscriber; b != nil {
		s.printf("  %s deliveries to the second subscriber, %s of them leaked retries\n", result.CountText(b.Deliveries), result.CountText(b.Retries))
	}
}

// writeCount writes one line of the account, indented by depth.
func (s *summary) writeCount(depth int, name string, n int64, always bool) {
	if n != 0 || always {
		s.printf("  %-27s%10s\n", strings.Repeat("  ", depth)+result.Plain(name), result.CountText(n))
	}
}

// writeCountIfKnown writes the line of a count that may not have been measured.
func (s *summary) writeCountIfKnown(depth int, name, path string, n int64) {
	if s.r.Known(path) {
		s.writeCount(depth, name, n, true)
		return
	}
	s.printf("  %-24s %12s\n", strings.Repeat("  ", depth)+name, result.NotMeasured)
}

// writeNote writes a line under a row of the account, unless it is empty.
func (s *summary) writeNote(text string) {
	if text != "" {
		s.printf("      %s\n", text)
	}
}

// writeAppliedDetails adds what is known of the messages that a user's service has applied.
func (s *summary) writeAppliedDetails() {
	if n := s.r.Messages.WithoutEffect; n != nil {
		s.writeCount(2, "handled without effect", *n, true)
	}
	if n := s.r.Messages.Unacked; n != nil {
		s.writeCount(2, "never acked", *n, false)
	}
}

// writeRequests prints the account of requests.
func (s *summary) writeRequests() {
	requests := s.r.Requests
	if requests == nil {
		return
	}
	s.section("Request accounting             requests")
	s.writeCount(0, "offered", s.r.Messages.Offered, true)
	s.writeCount(1, "accepted (2xx)", requests.Accepted, true)
	s.writeCount(1, "rejected (4xx)", requests.Rejected, false)
	s.writeCount(1, "unknown", requests.Unknown, false)
	s.writeCount(1, "unsent", requests.Unsent, false)
	s.writeNote(requests.StatusText())
	s.printf("  final state, by %s\n", result.Plain(requests.OrdersFrom))
	for _, c := range s.r.RequestCounts() {
		if c.Count == nil {
			s.printf("    %-23s%12s\n", c.Name, result.NotMeasured)
		} else {
			s.writeCount(1, c.Name, *c.Count, c.Bad)
		}
	}
}

// writeTraffic prints the counts of publishes, deliveries and retries. They come from the events of the
// producer and the workers, not from the audit, so some may not have been measured.
func (s *summary) writeTraffic() {
	m := &s.r.Messages
	s.printf("  %s publishes (%s republished), ", result.CountText(m.Publishes), result.CountText(m.Republished))
	switch {
	case !s.r.Known("messages.delivered"):
		s.printf("deliveries and retries %s\n", result.NotMeasured)
	case !s.r.Known("messages.duplicate_deliveries"):
		s.printf("%s deliveries (%s redelivered), %s retries through the broker\n",
			result.CountText(m.Delivered), result.CountText(m.Redelivered), result.CountText(m.RetriesScheduled))
	default:
		s.printf("%s deliveries (%s redelivered), %s duplicates absorbed, %s retries\n",
			result.CountText(m.Delivered), result.CountText(m.Redelivered), result.CountText(m.DuplicateDeliveries), result.CountText(m.RetriesScheduled))
	}
}
