package publishes

import (
	"slices"

	"spillway/internal/result"
)

// EventIDs says what became of the ids of the events that a service published again, after a further delivery of their
// message. It returns nil if there was no such event with an id.
func (r *Recorder) EventIDs() *result.EventIDs {
	r.mu.Lock()
	defer r.mu.Unlock()
	var ids result.EventIDs
	for _, m := range r.messages {
		for _, events := range m.eventsWithID() {
			switch isRepeated, keptID := compareIDs(events); {
			case keptID:
				ids.Kept++
			case isRepeated:
				ids.Changed++
			}
		}
	}
	if ids == (result.EventIDs{}) {
		return nil
	}
	return &ids
}

// eventsWithID returns a message's events by route. It leaves out retry copies, and events about several messages.
func (m *message) eventsWithID() map[string][]*publish {
	byRoute := map[string][]*publish{}
	for key, p := range m.events {
		if p.hasID && !p.Shared && !p.CameBack {
			byRoute[key.route] = append(byRoute[key.route], p)
		}
	}
	return byRoute
}

// compareIDs reports whether a message had events on a route after two of its deliveries, and whether the later
// delivery used an id of the earlier one. The bodies may differ, for example in a time.
func compareIDs(events []*publish) (isRepeated, keptID bool) {
	first := slices.MinFunc(events, func(a, b *publish) int { return a.firstDelivery - b.firstDelivery }).firstDelivery
	for _, later := range events {
		if later.lastDelivery > first {
			isRepeated = true
			keptID = keptID || slices.ContainsFunc(events, func(p *publish) bool { return p.firstDelivery == first && p.id == later.id })
		}
	}
	return isRepeated, keptID
}
