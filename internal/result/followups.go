package result

import "strings"

// CheckFollowUps is the check that a consumer has published the same events as without a fault. Only a drill
// of a consumer that publishes events has it.
const CheckFollowUps = "follow-ups"

// UseOutbox is the fix for a consumer that loses the event of a message which it has committed.
const UseOutbox = "write the event to an outbox in the transaction of the effect, and let a relay publish it with confirms"

// FollowUps is what a drill has concluded about the events that a consumer publishes. A route is an exchange and
// a routing key, as "shop/order.reserved".
type FollowUps struct {
	Checked    []string `json:"checked"`     // the routes on which no event is missing
	Lost       int64    `json:"lost"`        // the messages that are proven to lack one
	NotChecked string   `json:"not_checked"` // why some route is undecided, or ""
}

// FollowUpsText names the routes on which no follow-up event is missing, or returns nil.
func (r *Result) FollowUpsText() []string {
	if r.Service == nil || r.Service.FollowUps == nil || len(r.Service.FollowUps.Checked) == 0 {
		return nil
	}
	const maxListed = 3
	routes := r.Service.FollowUps.Checked
	text := "the events published to " + strings.Join(routes[:min(len(routes), maxListed)], ", ")
	if len(routes) > maxListed {
		text += " and " + Plural(len(routes)-maxListed, "more route")
	}
	return []string{text}
}
