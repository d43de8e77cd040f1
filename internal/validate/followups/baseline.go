package followups

import (
	"maps"
	"math"
	"slices"
	"time"

	"spillway/internal/result"
)

// Reference is what a service publishes without a fault.
type Reference struct {
	calm      []*Run
	routes    map[string]*route // those with traced events, and not with copies
	shapes    map[string]bool   // of the messages' first commits
	revisited map[string]bool
}

// route is what the calm runs show of one route.
type route struct {
	name   string
	maxLag time.Duration // the longest time from a commit to its event
	// isDirect means that every event preceded the ack of its message, so no relay publishes the
	// events.
	isDirect bool
	// eventsPerMessage is the lowest number of events of any message, by the shape of its first
	// commit.
	eventsPerMessage map[string]int
}

// NewBaseline learns from runs without a fault.
func NewBaseline(calm []*Run) *Reference {
	b := &Reference{calm: calm, routes: map[string]*route{}, shapes: map[string]bool{}, revisited: map[string]bool{}}
	for _, run := range calm {
		maps.Copy(b.revisited, run.Revisited)
		for _, m := range run.Messages {
			b.learnMessage(m)
		}
	}
	maps.DeleteFunc(b.routes, func(_ string, r *route) bool { return r.hasCopies(calm) })
	for _, r := range b.routes {
		r.learnEventCounts(calm)
	}
	return b
}

func (b *Reference) learnMessage(m *Message) {
	b.shapes[m.Shape] = true
	for name, e := range m.Events {
		if e.Count == 0 {
			continue
		}
		if b.routes[name] == nil {
			b.routes[name] = &route{name: name, isDirect: true, eventsPerMessage: map[string]int{}}
		}
		r := b.routes[name]
		r.maxLag = max(r.maxLag, e.First.Sub(m.Began()))
		r.isDirect = r.isDirect && !e.First.After(m.Acked)
	}
}

// hasCopies reports whether a route leads to a retry or parking queue: a message came back through
// it, or only some messages were published there, and unchanged. If all of them were, and none came
// back, the service forwards them, and the copies count as events.
func (r *route) hasCopies(calm []*Run) bool {
	someUnchanged := false
	someWithout := false
	for _, run := range calm {
		for _, m := range run.Messages {
			e := m.Events[r.name]
			if e.CameBack {
				return true
			}
			someUnchanged = someUnchanged || e.SameBody
			someWithout = someWithout || r.isAbsent(m, run)
		}
	}
	return someUnchanged && someWithout
}

func (r *route) learnEventCounts(calm []*Run) {
	for _, run := range calm {
		for _, m := range run.Messages {
			n := m.Events[r.name].Count
			isFinal := n > 0 || r.isAbsent(m, run)
			fewest, found := r.eventsPerMessage[m.Shape]
			isFewest := !found || n < fewest
			if isFinal && isFewest {
				r.eventsPerMessage[m.Shape] = n
			}
		}
	}
}

// isAbsent reports whether a message of a calm run has no event, although it had the time to get one.
func (r *route) isAbsent(m *Message, run *Run) bool {
	hadTime := r.isDirect || run.End.Sub(m.Began()) > 2*r.maxLag
	return m.Events[r.name].Count == 0 && hadTime
}

// lacksEvents reports whether a message of a drill has fewer events than it may need.
func (r *route) lacksEvents(m *Message) bool {
	return m.Events[r.name].Count < max(1, r.eventsPerMessage[m.Shape])
}

// requiredQuietTime is how long a service must have published nothing new to count as finished.
func (r *route) requiredQuietTime() time.Duration { return max(result.StallTime, 4*r.maxLag) }

// hasSubstituteEvent reports whether a message has an event on another route, which it does not
// have without a fault. That event may replace the one on the given route, as a refusal replaces a
// confirmation.
func (b *Reference) hasSubstituteEvent(than *route, content int64, m *Message) bool {
	for name, e := range m.Events {
		r := b.routes[name]
		if r == than || e.Count == 0 {
			continue
		}
		isNewRoute := r == nil && !e.mayBeCopy()
		isNewForMessage := r != nil && r.eventsPerMessage[m.Shape] == 0 && !b.hadEvent(name, content, m.Shape)
		if isNewRoute || isNewForMessage {
			return true
		}
	}
	return false
}

// untracedPerMessage returns the number of events per message on a route whose events name no
// message. It returns 0 unless that is the same whole number in every calm run.
func (b *Reference) untracedPerMessage(name string) int {
	each := 0
	for _, run := range b.calm {
		n := run.Untraced[name]
		messages := len(run.Messages)
		isWholeNumber := messages > 0 && n > 0 && n%messages == 0
		differsFromEarlier := each > 0 && n != each*messages
		if !isWholeNumber || differsFromEarlier {
			return 0
		}
		each = n / messages
	}
	return each
}

func (b *Reference) untracedRoutes() []string {
	all := map[string]int{}
	for _, run := range b.calm {
		maps.Copy(all, run.Untraced)
	}
	return slices.Sorted(maps.Keys(all))
}

// forEver is the wait for an event that a relay may publish at any time.
const forEver = time.Duration(math.MaxInt64)

// Wait returns how long a drill's service must have published nothing new before it is stopped.
// That is 0 unless an event seems to be missing. It may be called before AddRows.
func (b *Reference) Wait(drill *Run) (wait time.Duration) {
	for _, r := range b.routes {
		wait = max(wait, b.waitOn(r, drill))
	}
	for _, name := range b.untracedRoutes() {
		if drill.Untraced[name] < b.untracedPerMessage(name)*len(drill.Messages) {
			wait = max(wait, result.StallTime)
		}
	}
	return wait
}

func (b *Reference) waitOn(r *route, drill *Run) (wait time.Duration) {
	usual := usualShapes(drill, r.name)
	for content, m := range drill.Messages {
		if !r.lacksEvents(m) || b.hasSubstituteEvent(r, content, m) || b.wasCopied(m) {
			continue
		}
		isUsualForNewShape := !b.shapes[m.Shape] && usual[m.Shape]
		isDue := r.eventsPerMessage[m.Shape] > 0 || isUsualForNewShape
		mayHaveRelay := !r.isDirect || len(m.outboxTables(b.revisited)) > 0
		switch {
		case isDue && mayHaveRelay:
			return forEver
		case isDue, b.hadEvent(r.name, content, m.Shape):
			wait = r.requiredQuietTime()
		}
	}
	return wait
}

// usualShapes returns the shapes with which most messages of a run have an event on a route.
func usualShapes(run *Run, name string) map[string]bool {
	surplus := map[string]int{}
	for _, m := range run.Messages {
		if m.Events[name].Count > 0 {
			surplus[m.Shape]++
		} else {
			surplus[m.Shape]--
		}
	}
	usual := map[string]bool{}
	for shape, n := range surplus {
		usual[shape] = n > 0
	}
	return usual
}

// wasCopied reports whether a message without a commit has gone to a retry or parking queue.
func (b *Reference) wasCopied(m *Message) bool {
	for name, e := range m.Events {
		if b.routes[name] == nil && e.mayBeCopy() && m.Committed.IsZero() {
			return true
		}
	}
	return false
}

// hadEvent reports whether a message had an event in a calm run in which its first commit had the same shape.
func (b *Reference) hadEvent(name string, content int64, shape string) bool {
	return slices.ContainsFunc(b.calm, func(run *Run) bool {
		twin := run.Messages[content]
		return twin != nil && twin.Shape == shape && twin.Events[name].Count > 0
	})
}
