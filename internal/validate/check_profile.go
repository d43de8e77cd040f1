package validate

import (
	"fmt"

	"spillway/internal/result"
)

// This file has the checks that a profile asks for.

func (j checker) checkThresholds() (all result.Checks) {
	for _, t := range j.result.Thresholds {
		switch c := (result.Check{Name: t.Expression}); {
		case t.OK:
			all = append(all, c.With(result.CheckPass, "observed %s", t.Text()))
		case t.Undecided:
			all = append(all, c.With(result.CheckUnknown, "%s", t.WhyUndecided()))
		case t.Text() == "":
			all = append(all, c.With(result.CheckUnknown, "%s", result.NotMeasured))
		default:
			all = append(all, c.With(result.CheckFail, "observed %s", t.Text()))
		}
	}
	return all
}

// expectation is a key of the profile's expect section that limits a count. The guarantees have
// their limits in the checks of their own.
type expectation struct {
	key     string // under expect
	count   string // name of the count in the evidence
	limit   *int64 // nil disables the check
	found   int64
	exact   bool           // a count below the limit fails too
	where   string         // the queues that hold the messages; "" if unknown
	unknown result.Finding // why found proves nothing; zero if it is the whole count
	atLeast bool           // despite unknown, found is a lower bound, so it fails if it is above the limit
}

func (j checker) checkExpectations() (all result.Checks) {
	expect := &j.profile.Expect
	m := j.messages
	queued := expectation{key: "queued", count: "queued_at_end", limit: expect.Queued, found: m.QueuedAtEnd, where: m.WhereQueued()}
	parked := expectation{key: "parked", count: "parked", limit: expect.Parked, found: m.Parked, exact: true, where: m.WhereParked()}
	if m.NotAudited > 0 {
		why := result.Finding{What: j.whyUnknown("the run was not audited")}
		queued.unknown = why
		queued.atLeast = true
		parked.unknown = why
		parked.atLeast = true
	}
	if why := j.result.Drain.Shortfall(); why.What != "" && expect.Queued != nil && m.QueuedAtEnd > *expect.Queued {
		why.What = result.CountText(m.QueuedAtEnd) + " messages were still queued, but " + why.What
		queued.unknown = why
		queued.atLeast = false
	}
	if j.result.Run.Shortened != nil {
		why := result.Finding{What: "the run was ended early, without a drain"}
		queued.unknown = why
		queued.atLeast = false
		parked.unknown = why
		parked.atLeast = true
	}
	without := expectation{key: "without_effect", count: "without_effect", limit: expect.WithoutEffect, found: result.OrZero(m.WithoutEffect)}
	if m.WithoutEffect == nil {
		without.unknown.What = j.whyUnknown(setEffects)
		if j.profile.Unchecked() {
			without.unknown.What = j.whyUnknown("the commits that write service.writes.effects do not each name one message")
		}
	}
	for _, candidate := range []expectation{
		{key: "shed", count: "shed", limit: expect.Shed, found: m.Shed}, queued, parked,
		{key: "confirmed_shortage", count: "offered - confirmed", limit: expect.ConfirmedShortage, found: m.Offered - m.Confirmed}, without,
	} {
		isAboutLoad := candidate.key == "shed" || candidate.key == "confirmed_shortage"
		isReplaced := j.result.Requests != nil && isAboutLoad // by checkResponses
		if candidate.limit != nil && !isReplaced {
			all = append(all, candidate.check())
		}
	}
	return all
}

func (e *expectation) check() result.Check {
	c := result.Check{Name: "expect." + e.key}
	bound := "at most"
	if e.exact {
		bound = "exactly"
	}
	found := result.Finding{What: fmt.Sprintf("%s is %d, expected %s %d", e.count, e.found, bound, *e.limit), Detail: e.where}
	tooMany := e.found > *e.limit
	tooFew := e.exact && e.found < *e.limit
	lowerBoundFails := tooMany && e.atLeast
	switch {
	case e.unknown.What != "" && !lowerBoundFails:
		return c.WithFinding(result.CheckUnknown, e.unknown)
	case tooMany || tooFew:
		return c.WithFinding(result.CheckFail, found)
	default:
		return c.WithFinding(result.CheckPass, found)
	}
}
