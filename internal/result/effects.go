package result

import (
	"slices"

	"spillway/internal/profile"
)

// Effects is what one source has counted of a service's effects outside PostgreSQL.
type Effects struct {
	Source   string `json:"source"`   // one of profile.Sources
	Total    int64  `json:"count"`    // effects of the run's messages; 0 means that the source is no evidence
	Unnamed  int64  `json:"unnamed"`  // calls or mails that name no message, and are not counted
	Absorbed int64  `json:"absorbed"` // those that repeated an idempotency key, the URL of a PUT, or a Message-ID
	// Fewest and Most are the range of the effects of a valid message that was handled. Identical effects
	// count once, unless service.done.per_message has a number.
	Fewest int `json:"per_message_min"`
	Most   int `json:"per_message_max"`

	HasExemptType bool `json:"exempt_type,omitempty"` // a type of message.versions had no effect here, and is left out of that range

	// Compared means that a drill knew the number of each message from reference runs. NotCompared is why it did not.
	Compared    bool   `json:"compared,omitempty"`
	NotCompared string `json:"not_compared,omitempty"`
}

// Texts about the effects of a job, whether those are rows, events, calls or mails.
const (
	ButAwaited = ", but the service has stored such messages, and a job may yet apply them"
	FixAwaited = "set drain.timeout to the longest time that the job may take, such as its lease"
)

// Uneven reports whether a repeated effect that differs in a detail, such as a time, could pass as one of
// several. perMessage is the number of service.done.per_message.
func (e *Effects) Uneven(perMessage int) bool {
	return perMessage == 0 && !e.Compared && e.Most > max(1, e.Fewest)
}

// SourceText names the effects of a source, such as "the mails".
func SourceText(source string) string {
	return map[string]string{
		profile.SourceEvent: "the events", profile.SourceCommand: "service.done.command", profile.SourceHTTP: "the HTTP calls", profile.SourceMail: "the mails",
	}[source]
}

// Counted returns the sources in which the run has found effects.
func (r *Result) Counted() []Effects {
	if r.Service == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Service.Effects), func(e Effects) bool { return e.Total == 0 })
}

// The question about late events, and its two answers.
const (
	DoubtSkipped = "the service may mean to skip events that come after a newer one of their order"
	FixSkipLate  = "if only the newest event counts, put under service: late_events: skip"
	FixApplyLate = "if every event must take effect as in the published order, put under service: late_events: apply"
)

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
