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

// CountedText names each of Counted.
func (r *Result) CountedText() (texts []string) {
	for _, e := range r.Counted() {
		text := SourceText(e.Source)
		if e.Unnamed > 0 {
			text += " that name a message"
		}
		if e.NotCompared != "" {
			text += " (only identical repeats)"
		}
		if e.Source == profile.SourceMail && e.Absorbed > 0 { // the recipient may still see them
			text += " (" + CountText(e.Absorbed) + " sent again with the same Message-ID)"
		}
		texts = append(texts, text)
	}
	return texts
}

// EffectsText returns the number of effects in each source, such as "120 mails", or "".
func (r *Result) EffectsText() (text string) {
	for _, e := range r.Counted() {
		noun := map[string]string{
			profile.SourceEvent: "events", profile.SourceCommand: "effects of service.done.command", profile.SourceHTTP: "HTTP calls", profile.SourceMail: "mails",
		}[e.Source]
		if e.Unnamed > 0 {
			noun += " (and " + CountText(e.Unnamed) + " about no message)"
		}
		text = Joined(", ", text, CountText(e.Total)+" "+noun)
	}
	return text
}

// MessagesText returns a number of messages, such as "1 message".
func MessagesText(n int) string {
	if n == 1 {
		return "1 message"
	}
	return CountText(int64(n)) + " messages"
}

// The question about late events, and its two answers.
const (
	DoubtSkipped = "the service may mean to skip events that come after a newer one of their order"
	FixSkipLate  = "if only the newest event counts, put under service: late_events: skip"
	FixApplyLate = "if every event must take effect as in the published order, put under service: late_events: apply"
)
