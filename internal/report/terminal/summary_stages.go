package terminal

import (
	"fmt"
	"strings"

	"spillway/internal/result"
)

// minStageShare hides stages that would be shown as 0 %.
const minStageShare = 0.005

// writeStages prints how a message's time from due to done divides into stages.
func (s *summary) writeStages() {
	stages := s.r.Stages
	if stages == nil || stages.Total == nil || *stages.Total <= 0 {
		return
	}
	rows := [][]string{{"Time from due to done", "share", "mean"}}
	for _, stage := range stages.List() {
		if x := stage.Seconds; x != nil && *x / *stages.Total >= minStageShare {
			rows = append(rows, []string{stage.Title, result.PercentText(*x / *stages.Total), result.DurationText(*x)})
		}
	}
	s.table(append(rows, []string{"total", "", result.DurationText(*stages.Total)}))
}

// writeUtilization shows how busy the resources were. Conditions that did not occur are left out.
func (s *summary) writeUtilization() {
	u := s.r.Utilization
	if u == nil {
		return
	}
	var parts []string
	for _, m := range []struct {
		name   string
		share  *float64
		always bool
	}{
		{"handlers", u.Handlers, true}, {"rate limit or breaker", u.Admission, false}, {"prefetch", u.Prefetch, true}, {"pool", u.Pool, true},
		{"confirm window", u.ConfirmWindow, true}, {"relay", u.Relay, true},
		{"broker blocked", u.BrokerBlocked, false}, {"flow control", u.BrokerFlow, false},
	} {
		if m.share != nil && (m.always || *m.share >= minStageShare) {
			parts = append(parts, m.name+" "+result.PercentText(*m.share))
		}
	}
	s.section("Utilization under load")
	for _, text := range append([]string{strings.Join(parts, ", "), databaseText(u), serversText(s.r)}, u.Unknown...) {
		if text != "" {
			s.printf("  %s\n", result.Plain(text))
		}
	}
}

// serversText says what the broker and the database have used.
func serversText(r *result.Result) string {
	var broker, database string
	if text := r.BrokerText(); text != "" {
		broker = "broker: " + text
	}
	if cores := r.Utilization.DatabaseCPUCores; cores != nil {
		database = "database: " + result.NumberText(*cores) + " CPU cores"
	}
	return result.Joined("; ", broker, database)
}

// The summary lists the largest wait events that average at least a tenth of a session.
const (
	maxWaitsShown   = 3
	minWaitSessions = 0.1
)

func databaseText(u *result.Utilization) string {
	if u.DatabaseRoundTripSeconds == nil {
		return ""
	}
	text := "database round trip " + result.DurationText(*u.DatabaseRoundTripSeconds)
	separator := "; mean sessions by wait event: "
	for _, w := range u.DatabaseWaits[:min(len(u.DatabaseWaits), maxWaitsShown)] {
		if w.Sessions >= minWaitSessions {
			text += fmt.Sprintf("%s%s %.1f", separator, strings.TrimSuffix(w.Type+":"+w.Event, ":"), w.Sessions)
			separator = ", "
		}
	}
	return text
}
