package validate

import (
	"spillway/internal/profile"
	"spillway/internal/result"
)

// heldTooLong diagnoses built-in workers that ack after the broker has taken their deliveries back.
func heldTooLong(res *result.Result, p *profile.Profile) *mistake {
	if !res.HeldTooLong(p) {
		return nil
	}

	limit, name := p.HoldLimit()
	longerThan := "longer than " + name + " of " + result.DurationText(limit.Seconds())
	m := &mistake{
		Finding:  result.Finding{Code: result.CodeConsumerTimeout},
		explains: []string{"expect.queued", "latency_seconds.sojourn", "oldest_age_seconds", "messages.", "classes.", result.CheckParking},
	}

	if p.Broker == profile.BrokerKafka {
		m.What = result.Plural(int(res.Signals.ConsumerCancels), "round") + " took " + longerThan
		m.Why = "the worker then leaves its group without a commit, and the round is repeated"
	} else {
		m.What = result.CountText(res.Messages.Redelivered) + " deliveries were repeated"
		m.Why = "messages stayed in a worker for " + longerThan
	}

	m.Fix = "let each worker take fewer messages at once"
	if call := res.CallBeyondHoldLimit(p); call > 0 {
		m.Why += "; one call alone takes " + result.DurationText(call.Seconds())
		m.Fix = "give a call more time before the broker takes it back"
		m.settings = []string{p.SetForLongCall(call)}
	}
	return m
}
