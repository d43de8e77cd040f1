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
	runs      []*Run
	routes    map[string]*route // the routes whose events name a message, except those to retry or parking queues
	shapes    map[string]bool   // of the messages' first commits
	revisited map[string]bool   // by table
}

// route is what the reference runs show of one route.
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

// NewReference learns from runs without a fault.
func NewReference(runs []*Run) *Reference {
	ref := &Reference{runs: runs, routes: map[string]*route{}, shapes: map[string]bool{}, revisited: map[string]bool{}}
	for _, run := range runs {
		maps.Copy(ref.revisited, run.Revisited)
		for _, m := range run.Messages {
			ref.learnMessage(m)
		}
	}
	maps.DeleteFunc(ref.routes, func(_ string, r *route) bool { return r.hasCopies(runs) })
	for _, r := range ref.routes {
		r.learnEventCounts(runs)
	}
	return ref
}

func (ref *Reference) learnMessage(m *Message) {
	ref.shapes[m.Shape] = true
	for name, e := range m.Events {
		if e.Count == 0 {
			continue
		}
		if ref.routes[name] == nil {
			ref.routes[name] = &route{name: name, isDirect: true, eventsPerMessage: map[string]int{}}
		}
		r := ref.routes[name]
		r.maxLag = max(r.maxLag, e.First.Sub(m.Began()))
		r.isDirect = r.isDirect && !e.First.After(m.Acked)
	}
}

// hasCopies reports whether a route leads to a retry or parking queue. The sign of a retry queue is that a message came
// back. The sign of a parking queue is that some messages were published there unchanged, and others not at all. A
// service that publishes every message unchanged merely forwards them, which counts as an event.
func (r *route) hasCopies(runs []*Run) bool {
	someUnchanged := false
	someWithout := false
	for _, run := range runs {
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

func (r *route) learnEventCounts(runs []*Run) {
	for _, run := range runs {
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

// isAbsent reports whether a message of a reference run has no event, although it had the time to
// get one. A relay is allowed twice its longest lag.
func (r *route) isAbsent(m *Message, run *Run) bool {
	hadTime := r.isDirect || run.End.Sub(m.Began()) > 2*r.maxLag
	return m.Events[r.name].Count == 0 && hadTime
}

// isDue reports whether every reference message with the shape of m had an event on the route.
func (r *route) isDue(m *Message) bool { return r.eventsPerMessage[m.Shape] > 0 }

// lacksEvents reports whether a message of a drill has no event, or fewer than any reference message of its shape.
func (r *route) lacksEvents(m *Message) bool {
	return m.Events[r.name].Count < max(1, r.eventsPerMessage[m.Shape])
}

// requiredQuietTime is how long a service must have published nothing new to count as finished.
func (r *route) requiredQuietTime() time.Duration { return max(result.StallTime, 4*r.maxLag) }

// hasSubstituteEvent reports whether a message has an event on another route, which it does not
// have without a fault. That event may replace the one on the given route, as a refusal replaces a
// confirmation.
func (ref *Reference) hasSubstituteEvent(missing *route, drillSeq int64, m *Message) bool {
	for name, e := range m.Events {
		r := ref.routes[name]
		if r == missing || e.Count == 0 {
			continue
		}
		isNewRoute := r == nil && !e.mayBeCopy()
		isNewForMessage := r != nil && !r.isDue(m) && !ref.hadEvent(name, drillSeq, m.Shape)
		if isNewRoute || isNewForMessage {
			return true
		}
	}
	return false
}

// untracedPerMessage returns the number of events per message on a route whose events name no
// message. It returns 0 unless that is the same whole number in every reference run.
func (ref *Reference) untracedPerMessage(name string) int {
	each := 0
	for _, run := range ref.runs {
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

func (ref *Reference) untracedRoutes() []string {
	all := map[string]int{}
	for _, run := range ref.runs {
		maps.Copy(all, run.Untraced)
	}
	return slices.Sorted(maps.Keys(all))
}

// forEver is the wait for an event that a relay may publish at any time.
const forEver = time.Duration(math.MaxInt64)

// Wait returns how long a drill's service must have published nothing new before it is stopped.
// That is 0 unless an event seems to be missing. It may be called before AddRows.
func (ref *Reference) Wait(drill *Run) (wait time.Duration) {
	for _, r := range ref.routes {
		wait = max(wait, ref.waitOn(r, drill))
	}
	for _, name := range ref.untracedRoutes() {
		if drill.Untraced[name] < ref.untracedPerMessage(name)*len(drill.Messages) {
			wait = max(wait, result.StallTime)
		}
	}
	return wait
}

// waitOn is Wait for one route. An event that is due and may be in an outbox is awaited for as long as the drain lasts.
// For any other event that the reference suggests, it is enough that the service has gone quiet.
func (ref *Reference) waitOn(r *route, drill *Run) (wait time.Duration) {
	majority := majorityByShape(drill, r.name)
	for drillSeq, m := range drill.Messages {
		if !r.lacksEvents(m) || ref.hasSubstituteEvent(r, drillSeq, m) || ref.wasCopied(m) {
			continue
		}
		// The reference says nothing about a shape that only the drill has, so most messages of that shape decide.
		isUsualForNewShape := !ref.shapes[m.Shape] && majority[m.Shape] > 0
		isDue := r.isDue(m) || isUsualForNewShape
		mayHaveRelay := !r.isDirect || len(m.outboxTables(ref.revisited)) > 0
		switch {
		case isDue && mayHaveRelay:
			return forEver
		case isDue, ref.hadEvent(r.name, drillSeq, m.Shape):
			wait = r.requiredQuietTime()
		}
	}
	return wait
}

// majorityByShape returns, for each shape, the messages with an event on a route minus the messages without one.
func majorityByShape(run *Run, name string) map[string]int {
	surplus := map[string]int{}
	for _, m := range run.Messages {
		if m.Events[name].Count > 0 {
			surplus[m.Shape]++
		} else {
			surplus[m.Shape]--
		}
	}
	return surplus
}

// wasCopied reports whether a message without a commit has gone to a retry or parking queue.
func (ref *Reference) wasCopied(m *Message) bool {
	for name, e := range m.Events {
		isEventRoute := ref.routes[name] != nil
		if !isEventRoute && e.mayBeCopy() && m.Committed.IsZero() {
			return true
		}
	}
	return false
}

// hadEvent reports whether a message had an event in a reference run in which its first commit had
// the same shape.
func (ref *Reference) hadEvent(name string, drillSeq int64, shape string) bool {
	return slices.ContainsFunc(ref.runs, func(run *Run) bool {
		inReference := run.Messages[drillSeq]
		return inReference != nil && inReference.Shape == shape && inReference.Events[name].Count > 0
	})
}
