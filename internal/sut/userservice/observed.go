package userservice

import (
	"cmp"

	"spillway/internal/result"
)

// This file says what the evidence covers.

// observed returns what the run can see of the service so far.
func (ev *evidence) observed() (seen result.Observed) {
	seen = result.SeeMessages
	if ev.seesDeliveries() && !ev.Unobserved {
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

// seesWire reports whether a proxy has seen all of the service's traffic so far.
func (ev *evidence) seesWire() bool {
	return ev.service.proxies.tap != nil && ev.wireIncomplete() == ""
}

// wireIncomplete returns the reason why the proxy missed some of the service's traffic, or "" if it
// saw everything or there is no proxy.
func (ev *evidence) wireIncomplete() string {
	if ev.service.proxies.tap == nil {
		return ""
	}
	if w := ev.watcher.Load(); w != nil {
		return cmp.Or(w.Incomplete(), ev.service.proxies.tap.Incomplete())
	}
	return ev.service.proxies.tap.Incomplete()
}

// seesDeliveries reports whether the wire observer has seen every delivery of the run's messages.
func (ev *evidence) seesDeliveries() bool {
	return ev.seesWire() && ev.service.proxies.tapNamesDeliveries()
}

// countsDeliveries reports whether the broker's count of deliveries is complete so far.
func (ev *evidence) countsDeliveries() bool {
	counted := ev.counted.Load() // nil until assemble
	return ev.service.proxies.counter != nil && (counted == nil || counted.Complete())
}

// exactUnacked returns the unacked messages by queue as observed on the wire, or nil if they are
// unknown.
func (ev *evidence) exactUnacked() map[string]int {
	if !ev.seesWire() || ev.Profile.Message.RequestKey != "" {
		return nil
	}
	return ev.service.proxies.tap.Unacked()
}

// unchecked reports whether the run does not know, so far, which messages the service has handled.
func (ev *evidence) unchecked() bool {
	return ev.Profile.Unchecked() && !ev.commits.Names() && !ev.effects.Load().Names()
}

// seesDuplicates reports whether a second effect would show wherever the run counts effects.
func (ev *evidence) seesDuplicates() bool {
	events := ev.events.Load()
	effects := ev.effects.Load()
	hasCounts := ev.Profile.Service.Done.CountsEffects() || effects.Counted()
	areEventsNamed := events == nil || events.AllNamed()
	counted := hasCounts && areEventsNamed
	return (counted || ev.commits.Compared()) && !effects.Doubtful()
}

// lacksEffectSource reports whether nothing can ever tell the run which messages were handled.
func (ev *evidence) lacksEffectSource() bool {
	return ev.Profile.Unchecked() && !ev.commits.MayName() && ev.effects.Load() == nil
}
