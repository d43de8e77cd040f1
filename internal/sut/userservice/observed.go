package userservice

import (
	"cmp"

	"spillway/internal/result"
)

// This file says what the evidence covers.

// observed returns what the run can see of the service so far.
func (ev *evidence) observed() (seen result.Observed) {
	seen = result.SeeMessages
	if ev.seesDeliveries() && !ev.Unobserved { // Unobserved disables the recorders, but not the tap
		seen |= result.SeeDeliveries | result.SeeAcks | result.SeeUnacked
	}
	if ev.countsDeliveries() {
		seen |= result.SeeDeliveries
	}
	if !ev.unchecked() {
		seen |= result.SeeEffects
	}
	if ev.seesDuplicates() {
		seen |= result.SeeDuplicates
	}
	return seen
}

// seesWire reports whether the tap has seen all of the service's traffic so far.
func (ev *evidence) seesWire() bool {
	return ev.service.proxies.tap != nil && ev.wireIncomplete() == ""
}

// wireIncomplete returns the reason why the tap missed some of the service's traffic, or "" if it
// saw everything or there is no tap.
func (ev *evidence) wireIncomplete() string {
	if ev.service.proxies.tap == nil {
		return ""
	}
	if w := ev.watcher.Load(); w != nil {
		return cmp.Or(w.Incomplete(), ev.service.proxies.tap.Incomplete())
	}
	return ev.service.proxies.tap.Incomplete()
}

// seesDeliveries reports whether the tap has seen every delivery, and can tell which message each one is.
func (ev *evidence) seesDeliveries() bool {
	return ev.seesWire() && ev.service.proxies.tapNamesDeliveries()
}

// countsDeliveries reports whether the broker's count of deliveries is complete so far.
func (ev *evidence) countsDeliveries() bool {
	counted := ev.counted.Load() // nil until the run's parts are built; nothing can be missed before that
	if ev.service.proxies.counter == nil {
		return false
	}
	return counted == nil || counted.Complete()
}

// exactUnacked returns the unacked messages by queue as observed on the wire, or nil if they are
// unknown.
func (ev *evidence) exactUnacked() map[string]int {
	lacksMessageIDs := ev.Profile.Message.RequestKey != "" // a producer's events are matched to requests by a key
	if !ev.seesWire() || lacksMessageIDs {
		return nil
	}
	return ev.service.proxies.tap.Unacked()
}

// unchecked reports whether the run does not know, so far, which messages the service has handled.
// Profile.Unchecked only says that service.done is not set: a commit or a call to a stand-in may still name a message.
func (ev *evidence) unchecked() bool {
	if !ev.Profile.Unchecked() {
		return false
	}
	anyMessageNamed := ev.commits.Names() || ev.effects.Load().Names()
	return !anyMessageNamed
}

// seesDuplicates reports whether a second effect would show wherever the run counts effects.
func (ev *evidence) seesDuplicates() bool {
	events := ev.events.Load()   // nil without service.done.event
	effects := ev.effects.Load() // those outside PostgreSQL, such as mails; its methods accept nil
	hasCounts := ev.Profile.Service.Done.CountsEffects() || effects.Counted()
	// Only its message_id tells the event of a second effect from the same event published twice.
	eventsHaveIDs := events == nil || events.AllNamed()
	showsInCounts := hasCounts && eventsHaveIDs
	wouldShow := showsInCounts || ev.commits.Compared()
	return wouldShow && !effects.Doubtful() // the audit may have found a source in which a second effect can hide
}

// lacksEffectSource reports whether nothing can ever tell the run which messages were handled: it has no service.done,
// no usable commits, and no stand-in.
func (ev *evidence) lacksEffectSource() bool {
	return ev.Profile.Unchecked() && !ev.commits.MayName() && ev.effects.Load() == nil
}
