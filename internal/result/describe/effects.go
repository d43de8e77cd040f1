package describe

import (
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// EffectSources names each of Result.Counted.
func EffectSources(r *result.Result) (texts []string) {
	for _, e := range r.Counted() {
		text := result.SourceText(e.Source)
		if e.Unnamed > 0 {
			text += " that name a message"
		}
		if e.NotCompared != "" {
			text += " (only identical repeats)"
		}
		if e.Source == profile.SourceMail && e.Absorbed > 0 { // the recipient may still see them
			text += " (" + result.CountText(e.Absorbed) + " sent again with the same Message-ID)"
		}
		texts = append(texts, text)
	}
	return texts
}

// EffectCounts returns the number of effects in each source, such as "120 mails", or "".
func EffectCounts(r *result.Result) (text string) {
	for _, e := range r.Counted() {
		noun := map[string]string{
			profile.SourceEvent: "events", profile.SourceCommand: "effects of service.done.command", profile.SourceHTTP: "HTTP calls", profile.SourceMail: "mails",
		}[e.Source]
		if e.Unnamed > 0 {
			noun += " (and " + result.CountText(e.Unnamed) + " about no message)"
		}
		text = result.Joined(", ", text, result.CountText(e.Total)+" "+noun)
	}
	return text
}

// FollowUps names the routes on which no follow-up event is missing, or returns nil.
func FollowUps(r *result.Result) []string {
	if r.Service == nil || r.Service.FollowUps == nil || len(r.Service.FollowUps.Checked) == 0 {
		return nil
	}
	const maxListed = 3
	routes := r.Service.FollowUps.Checked
	text := "the events published to " + strings.Join(routes[:min(len(routes), maxListed)], ", ")
	if len(routes) > maxListed {
		text += " and " + result.Plural(len(routes)-maxListed, "more route")
	}
	return []string{text}
}

// RequestCount is a line of the account of requests.
type RequestCount struct {
	Name  string
	Count *int64 // nil if it was not measured
	Bad   bool   // any such request fails the run
}

// RequestCounts returns the final states of the requests, or nil if the run sent none.
func RequestCounts(r *result.Result) []RequestCount {
	q := r.Requests
	if q == nil {
		return nil
	}
	counts := []RequestCount{
		{"published", &q.Published, false}, {"pending", &q.Pending, false}, {"not taken", &q.NotTaken, false}, {"not audited", &q.NotAudited, false},
		{"order without event", r.Publish.OrdersWithoutEvent, true}, {"event without order", r.Publish.EventsWithoutOrder, true},
		{"accepted without order", q.AcceptedWithoutOrder, true}, {"changed event id", q.ChangedEventIDs, true},
	}
	for _, c := range []RequestCount{{"needing no event", &q.WithoutEvent, false}, {"undecided", &q.Undecided, false}, {"taken twice", q.SecondOrders, true}} {
		if result.OrZero(c.Count) > 0 {
			counts = append(counts, c)
		}
	}
	return counts
}
