package rundoc

import (
	"cmp"
	"strings"

	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// accountText says where the messages ended. It omits a count of 0, unless that is a guarantee.
func accountText(r *result.Result) string {
	m := &r.Messages
	some := func(n int64, what string) string {
		if n == 0 {
			return ""
		}
		return result.CountText(n) + " " + what
	}
	known := func(path, check string, n int64, what string) string {
		isUnchecked := m.NotAudited > 0 || r.Checks.Named(check).Status == result.CheckUnknown
		if !r.Known("messages."+path) || (n == 0 && isUnchecked) { // the headline names it
			return ""
		}
		return result.CountText(n) + " " + what
	}
	lost := known("lost", result.CheckLoss, m.Lost, "lost")
	if m.Lost == 0 { // beside a gap, "0 lost" would reassure
		lost = cmp.Or(describe.DualWriteGap(r), lost)
	}
	elsewhere := ""
	if r.Effect != nil && r.Effect.Service != nil {
		elsewhere = some(r.Effect.Service.Duplicates, "duplicate calls took effect")
	}
	unconfirmed := result.Joined(", ", some(m.Shed, "shed"), some(m.OutboxPending, "in the outbox"),
		some(m.Returned, "returned"), some(m.Nacked, "nacked"), some(m.Unknown, "unconfirmed"))
	if r.Requests != nil { // requestsText has them
		unconfirmed = ""
	} else if unconfirmed != "" {
		unconfirmed = "(" + unconfirmed + ")"
	}
	states := result.Joined(", ",
		result.Joined(" ", result.CountText(m.Offered)+" offered", unconfirmed),
		known("applied", result.CheckLoss, m.Applied, "applied"),
		some(m.Settled, "left the queues"),
		some(m.Refused, "refused"),
		some(m.Ignored, "ignored"),
		some(result.OrZero(m.GivenUp), "given up"),
		some(m.QueuedAtEnd, "still queued"),
		some(m.Expired, "expired"),
	)
	problems := result.Joined(", ",
		lost,
		some(m.NotAudited, "not audited"),
		known("duplicate_effects", result.CheckDuplicates, m.DuplicateEffects, "duplicated"),
		elsewhere,
		some(max(m.MissingEffects, result.OrZero(m.WithoutEffect)), "without effect"),
		some(result.OrZero(m.OrderViolations), "out of order"),
		known("parked", result.CheckParking, m.Parked, "parked"),
	)
	return result.Joined("; ", states, problems, describe.EffectCounts(r))
}

// requestsText says where the requests ended, or returns "" for a load of messages.
func requestsText(r *result.Result) string {
	if r.Requests == nil {
		return ""
	}

	states := []string{result.CountText(r.Messages.Offered) + " offered"}
	for _, c := range describe.RequestCounts(r) {
		if result.OrZero(c.Count) > 0 {
			states = append(states, result.CountText(*c.Count)+" "+c.Name)
		}
	}
	return result.Joined("; ", strings.Join(states, ", "), r.Requests.UncheckedText())
}
