package queues

import (
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/validate/account"
)

// Route is an exchange and a routing key that the load publishes to.
type Route struct{ Exchange, Key string }

// Queue is a queue of the run's virtual host, with its inferred role.
type Queue struct {
	admin.Queue

	Role account.Place // InWork, InTier (a retry queue) or InParking
	// OnPath means that the queue is on the path of the load's messages, so that a message in it
	// with the id of a load message is that message. Such a queue is named in the profile, is an
	// input (the load publishes to it), sends retries back to an input, or receives an input's dead
	// letters. In any other queue, the id may belong to an event that the service published about
	// the message.
	OnPath bool
	// OtherSubscriber means that the queue belongs to another subscriber: nothing consumes it, and the
	// load reaches it only together with a work queue. A copy of a message in it says nothing about
	// what the service did with the message.
	OtherSubscriber bool
}

func (q *Queue) isParking() bool { return q.Role == account.InParking }

// evidence is the input from which the roles of queues are inferred.
type evidence struct {
	layout     admin.Layout
	namedRoles map[string]account.Place // roles given by the profile or the plan
	consumed   map[string]bool          // queues that had a consumer at some time
	workQueue  string                   // the queue that the profile names
	loadRoutes []Route
}

// inferRoles gives each queue its role: work if it had a consumer, retry if its dead letters reach a
// work or retry queue, else parking.
func (e *evidence) inferRoles() []Queue {
	queues := make([]Queue, len(e.layout.Queues))
	byName := make(map[string]*Queue, len(queues))
	for i, listed := range e.layout.Queues {
		role, named := e.namedRoles[listed.Name]
		switch {
		case named: // it keeps that role
		case e.consumed[listed.Name], listed.Exclusive: // only the connection that declared it can read an exclusive queue
			role = account.InWork
		default:
			role = account.InParking // until followDeadLetters shows otherwise
		}
		if listed.DeadLettersByKey { // the target depends on each message's routing key; assume the work queue
			listed.DeadLettersTo = []string{e.workQueue}
		}
		queues[i] = Queue{Queue: listed, Role: role, OnPath: named}
		byName[listed.Name] = &queues[i]
	}
	e.markInputs(byName)
	for changed := true; changed; {
		changed = e.followDeadLetters(queues, byName)
	}
	for i := range queues { // the dead-letter routes may have shown that a queue belongs to the service after all
		queues[i].OtherSubscriber = queues[i].OtherSubscriber && !queues[i].OnPath && queues[i].Role == account.InParking
	}
	return queues
}

// markInputs classifies the queues that the load publishes to. Suppose that a route fans out to "orders", which the
// service consumes, and "audit", which nothing consumes: "audit" then belongs to another subscriber. Any other queue is
// an input, unless the route also reaches the profile's work queue, which is on the path already.
func (e *evidence) markInputs(byName map[string]*Queue) {
	for _, route := range e.loadRoutes {
		reached := e.layout.Route(route.Exchange, route.Key)
		reachesConsumer := slices.ContainsFunc(reached, func(name string) bool { return byName[name] != nil && byName[name].Role == account.InWork })
		for _, name := range reached {
			switch q := byName[name]; {
			case q == nil: // not watched, such as one of spillway's own
			case reachesConsumer && q.isParking():
				q.OtherSubscriber = true
			case !slices.Contains(reached, e.workQueue):
				q.OnPath = true
			}
		}
	}
}

// followDeadLetters takes one step along every dead-letter route, and reports whether that changed a queue. A presumed
// parking queue becomes a retry queue if its dead letters go to a work or retry queue.
func (e *evidence) followDeadLetters(queues []Queue, byName map[string]*Queue) (changed bool) {
	for i := range queues {
		from := &queues[i]
		_, named := e.namedRoles[from.Name]
		for _, name := range from.DeadLettersTo {
			to := byName[name]
			if to == nil || to == from {
				continue
			}
			isPresumedParking := from.isParking() && !named
			if isPresumedParking && !to.isParking() {
				from.Role = account.InTier
				changed = true
			}
			if joinPath(from, to) {
				changed = true
			}
		}
	}
	return changed
}

// joinPath extends the path along the dead-letter route from one queue to another. A retry queue
// joins if it sends its messages back to a queue on the path, and a parking queue if it is the only
// target of the dead letters of such a queue.
func joinPath(from, to *Queue) (changed bool) {
	retriesIntoPath := from.Role == account.InTier && to.OnPath && !to.isParking()
	parksFromPath := from.OnPath && to.isParking() && len(from.DeadLettersTo) == 1
	switch {
	case retriesIntoPath && !from.OnPath:
		from.OnPath = true
	case parksFromPath && !to.OnPath:
		to.OnPath = true
	default:
		return false
	}
	return true
}

// minEvents is the minimum number of handled messages in a queue for it to be classified as holding
// output events.
const minEvents = 10

// Overlap compares the ids in a parking queue that is not on the path (see Queue.OnPath) with the
// messages that were handled. Such a queue may really hold the service's output events.
type Overlap struct {
	Handled, Unhandled int64 // distinct ids in the queue
	AllHandled         int64 // handled messages of the whole run
	Repeats            int64 // repeated publishes and deliveries, each of which can leave a parked copy of a handled message
}

// Content is what the ids in a parking queue off the path stand for.
type Content uint8

// Kinds of content.
const (
	// ParkedMessages means that the queue holds parked messages. Overlap.Repeats explains the handled ones
	// among them.
	ParkedMessages Content = iota
	// OutputEvents means that the service publishes an event to the queue for every message. An
	// event about an unhandled message does not mean that the message was parked.
	OutputEvents
	// Ambiguous means that the queue holds either events about some messages, such as rejections,
	// or parked messages of which some are also recorded as handled.
	Ambiguous
)

// Content classifies what the queue holds.
func (o Overlap) Content() Content {
	switch {
	case o.Handled < minEvents:
		return ParkedMessages
	case 10*o.Handled >= 9*o.AllHandled: // the queue has at least 90 % of all handled messages
		return OutputEvents
	case o.Handled > 2*o.Repeats: // more than twice as many as the repeats explain
		return Ambiguous
	default:
		return ParkedMessages
	}
}
