package console

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"spillway/internal/result"
	"spillway/internal/run"
)

// pipeLine formats the state of a run for a pipe.
func pipeLine(s run.Progress) string {
	per := formatRates(s)
	text := fmt.Sprintf("%6.1fs %-7s offered %s/s confirmed %s/s applied %s/s | oldest %s backlog %d retry %d | parked %d",
		s.Elapsed.Seconds(), s.Phase, per.offered, per.confirmed, per.applied,
		shortDuration(s.View.Unsettled), s.View.Backlog, s.View.RetryDebt, s.Counts.Parked)
	if s.Breaker != "closed" && s.Breaker != "" {
		text += " | breaker " + s.Breaker
	}
	if len(s.Faults) > 0 {
		text += " | fault " + strings.Join(s.Faults, "+")
	}
	return text
}

// panelLines formats the state of a run for a terminal.
func panelLines(s run.Progress) []string {
	per := formatRates(s)
	return []string{
		loadBar(s),
		fmt.Sprintf("  offered %6s/s  confirmed %6s/s  delivered %6s/s  applied %6s/s", per.offered, per.confirmed, per.delivered, per.applied),
		fmt.Sprintf("  oldest: unsettled %8s  in queue %8s  in tiers %8s",
			shortDuration(s.View.Unsettled), shortDuration(s.View.Work), shortDuration(s.View.Retry)),
		fmt.Sprintf("  backlog %8d  unacked   %8d  retrying  %8d  parked  %8d", s.View.Backlog, s.View.Held, s.View.RetryDebt, s.Counts.Parked),
		fmt.Sprintf("  breaker %8s  fault     %s", cmp.Or(s.Breaker, "-"), cmp.Or(strings.Join(s.Faults, "+"), "none")),
	}
}

// barWidth is the width of the progress bar, in columns.
const barWidth = 30

// loadBar formats the progress of the load and the time left. The drain has no estimate.
func loadBar(s run.Progress) string {
	left := "draining"
	filled := barWidth
	if s.Elapsed < s.Planned && s.Planned > 0 {
		filled = int(barWidth * s.Elapsed / s.Planned)
		left = shortDuration(s.Planned-s.Elapsed) + " left"
	}
	return fmt.Sprintf("  %-9s [%s%s] %s of %s, %s", s.Phase, strings.Repeat("=", filled), strings.Repeat(" ", barWidth-filled),
		shortDuration(s.Elapsed), shortDuration(s.Planned), left)
}

// formattedRates holds formatted rates.
type formattedRates struct{ offered, confirmed, delivered, applied string }

func formatRates(s run.Progress) formattedRates {
	per := func(now, before int64) string {
		if s.Interval <= 0 {
			return "0"
		}
		return fmt.Sprintf("%.0f", float64(now-before)/s.Interval.Seconds())
	}
	formatted := formattedRates{
		offered: per(s.Counts.Offered, s.PreviousCounts.Offered), confirmed: per(s.Counts.Confirmed, s.PreviousCounts.Confirmed),
		delivered: per(s.Counts.Delivered, s.PreviousCounts.Delivered), applied: per(s.Counts.Applied, s.PreviousCounts.Applied),
	}
	if s.Unchecked {
		formatted.applied = "-"
	}
	if s.Observed.Lacks(result.SeeDeliveries) {
		formatted.delivered = "-"
	}
	return formatted
}

// shortDuration rounds a duration for display.
func shortDuration(d time.Duration) string {
	switch {
	case d < 0: // unknown
		return "-"
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	default:
		return d.Round(time.Second).String()
	}
}
