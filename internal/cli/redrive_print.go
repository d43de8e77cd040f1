package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/redrive"
	"spillway/internal/result"
	"spillway/internal/run"
)

// redriveAnswer is what redrive --json prints.
type redriveAnswer struct {
	DryRun      bool            `json:"dry_run"`
	Remove      bool            `json:"remove"`
	Parked      int64           `json:"parked"` // at the start
	Seen        int64           `json:"seen"`
	Selected    int64           `json:"selected"`
	Skipped     int64           `json:"skipped"`
	Moved       int64           `json:"moved"` // or removed
	NewlyParked int64           `json:"newly_parked"`
	Processed   *run.Processed  `json:"processed"` // null without --work
	Messages    []parkedMessage `json:"messages"`  // null without --dry-run
}

// parkedMessage is a message that a dry run has selected.
type parkedMessage struct {
	ID            string     `json:"id"`
	Type          string     `json:"type"`
	Class         string     `json:"class"`
	Retries       int        `json:"retries"`
	FirstFailedAt *time.Time `json:"first_failed_at"`
	Error         string     `json:"error"`
	Body          []byte     `json:"body_base64,omitempty"` // only with --show-body
}

func parkedMessageOf(d *broker.Delivery, id string, failedAt time.Time, withBody bool) parkedMessage {
	f := &d.Headers.Failure
	m := parkedMessage{ID: id, Type: d.Type, Class: f.Class, Retries: d.Headers.Retries, Error: f.LastError}
	if !failedAt.IsZero() {
		m.FirstFailedAt = new(failedAt.UTC())
	}
	if withBody {
		m.Body = d.Body
	}
	return m
}

// printRedriveJSON prints the answer. selected is the list of a dry run.
func printRedriveJSON(w io.Writer, s *redrive.Summary, processed *run.Processed, selected []parkedMessage, f *redriveFlags) error {
	answer := redriveAnswer{
		DryRun: f.dryRun, Remove: f.remove,
		Parked: s.Parked, Seen: s.Seen, Selected: s.Selected, Skipped: s.Skipped, Moved: s.Moved, NewlyParked: s.NewlyParked,
	}
	if f.work {
		answer.Processed = processed
	}
	if f.dryRun {
		answer.Messages = append([]parkedMessage{}, selected...)
	}
	return printJSON(w, answer)
}

// showParked prints one line about a message. Its fields are untrusted, so they are quoted.
func showParked(w io.Writer, m *parkedMessage, withBody bool) {
	first := "unknown"
	if m.FirstFailedAt != nil {
		first = m.FirstFailedAt.Format(time.RFC3339)
	}
	fmt.Fprintf(w, "%q type %q class %q retries %d first failed %s error %q\n", m.ID, m.Type, m.Class, m.Retries, first, m.Error)
	if withBody {
		fmt.Fprintf(w, "  %q\n", m.Body)
	}
}

func printRedrive(w io.Writer, s redrive.Summary, processed run.Processed, f *redriveFlags) {
	verb := "moved"
	if f.remove {
		verb = "removed"
	}
	switch {
	case f.dryRun && s.Complete():
		fmt.Fprintf(w, "dry run: %d of %d parked messages would be %s; nothing was changed\n", s.Selected-s.Skipped, s.Parked, verb)
		return
	case f.dryRun:
		fmt.Fprintf(w, "dry run, ended after %d of %d parked messages: %d of these would be %s; nothing was changed\n",
			s.Seen, s.Parked, s.Selected-s.Skipped, verb)
		return
	case f.remove:
		fmt.Fprintf(w, "%d of %d parked messages removed\n", s.Moved, s.Parked)
		return
	}
	fmt.Fprintf(w, "%d of %d parked messages moved back (%d selected); %d were parked during the redrive\n",
		s.Moved, s.Parked, s.Selected, s.NewlyParked)
	if f.work {
		fmt.Fprintf(w, "processed: %d applied, %d refused, %d duplicates absorbed, %d retries, %d parked again\n",
			processed.Applied, processed.Refused, processed.Duplicates, processed.Retried, processed.Parked)
	}
}

// printUnmatched reports the ids and classes that matched no message, and other consumers that may
// hold messages.
func printUnmatched(a *app, s redrive.Summary, f *redriveFlags) {
	const maxListed = 5
	if n := len(s.AbsentIDs); n > 0 {
		fmt.Fprintf(a.stderr, "%d of the %d ids match no parked message: %.200q", n, len(f.filter.IDs), s.AbsentIDs[:min(n, maxListed)])
		if n > maxListed {
			fmt.Fprint(a.stderr, " and others")
		}
		fmt.Fprintln(a.stderr)
	}
	if len(f.filter.ErrorClasses) > 0 && s.Selected == 0 && s.Seen > 0 {
		fmt.Fprintln(a.stderr, noClassMatched(s, f.filter.ErrorClasses))
	}
	if s.OtherConsumers > 0 {
		fmt.Fprintf(a.stderr, "%s on the parking queue: their unacked messages are not counted\n", result.Plural(s.OtherConsumers, "other consumer"))
	}
}

// noClassMatched explains why --error-class selected nothing.
func noClassMatched(s redrive.Summary, wanted []string) string {
	classes := strings.Join(wanted, " or ")
	switch {
	case s.ClassMatches > 0:
		return fmt.Sprintf("%d of %d parked messages have error class %s, but the other filters exclude them", s.ClassMatches, s.Seen, classes)
	case s.Unclassified > 0:
		return fmt.Sprintf("--error-class matched nothing: %d of %d parked messages have no x-error-class header. spillway's workers set it, but the broker "+
			"does not; omit --error-class, or select by --type, --ids or --older-than", s.Unclassified, s.Seen)
	default:
		return fmt.Sprintf("--error-class matched nothing: x-error-class is not %s in any of %d parked messages; --dry-run without the filter lists their classes",
			classes, s.Seen)
	}
}
