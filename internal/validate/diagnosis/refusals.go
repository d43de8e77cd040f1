package diagnosis

import (
	"regexp"
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/result"
)

// Refusals counts the logins and requests of the service that the broker refused.
type Refusals struct {
	Count   int64
	Code    int    // the broker's first reply code
	Text    string // and its reason
	Several bool   // the broker gave several reasons
	Last    time.Time
}

// Add counts a refusal.
func (r *Refusals) Add(code int, text string, at time.Time) {
	if r.Count == 0 {
		r.Code = code
		r.Text = text
	}
	r.Count++
	r.Several = r.Several || text != r.Text
	r.Last = at
}

// asClosedChannels returns the finding about wrong acks, if any. No fault excuses those.
func (r *Refusals) asClosedChannels() []result.Finding {
	if r.Count == 0 {
		return nil
	}
	return []result.Finding{{
		Severity: result.Warning,
		Code:     result.CodeChannelClosed,
		What:     "the broker closed " + result.Plural(int(r.Count), "channel") + " of the service for a wrong ack or nack",
		Why:      r.Text,
		Fix:      "settle each delivery once, on the channel that delivered it",
	}}
}

// asFindings returns the finding about the refusals, if any. Refusals that ended with the faults may
// be their effect: a node that restarts has no queues yet, and a lost connection still holds its
// exclusive ones.
func (r *Refusals) asFindings(audit *Audit) []result.Finding {
	endedWithFaults := audit.Disruptions > 0 && !r.Last.After(audit.HealedAt)
	if r.Count == 0 || endedWithFaults {
		return nil
	}
	what := "the broker refused the service " + result.TimesText(r.Count) + textIf(r.Several, ", at first with")
	return []result.Finding{{Severity: result.Warning, Code: result.CodeBrokerRefused, What: what, Why: r.Text, Fix: r.fixText()}}
}

// NotFoundFix is the fix for a request that names a missing exchange or queue.
const NotFoundFix = "if something other than the service declares it in production, add it to setup.definitions"

// onlyOlderAccept matches the reply texts with which RabbitMQ 4.3.6 refuses what 3.13.7 accepts.
var onlyOlderAccept = regexp.MustCompile("Feature `\\w+` is deprecated|unsupported queue version \\W*1|invalid arg \\W*x-consumer-timeout.* rabbit_classic_queue")

// OlderBrokerFix returns how to drill on a RabbitMQ that accepts what a reply text refuses, or "" if none is known to.
func OlderBrokerFix(text string) string {
	if !onlyOlderAccept.MatchString(text) {
		return ""
	}
	return "RabbitMQ 3.13 accepts this: to drill on an older broker, put it on PATH and add --source host, or give its address with --uri " +
		"(docs/reference/servers.md has the commands)"
}

func (r *Refusals) fixText() string {
	if fix := OlderBrokerFix(r.Text); fix != "" {
		return fix
	}
	switch r.Code {
	case frame.NotFound:
		return NotFoundFix
	case frame.ResourceLocked: // another connection has the exclusive queue
		return InstanceClashFix
	case frame.AccessRefused, frame.NotAllowed:
		return "check the request, and that the service takes its login and virtual host from {{amqp}}"
	default:
		return "correct the request, or what it conflicts with in setup.definitions or in another instance"
	}
}
