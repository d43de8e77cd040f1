package followups

import (
	"maps"
	"slices"
	"time"

	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
)

// Evidence is what a drill and its reference runs have published.
type Evidence struct {
	Drill      *Run
	References []*Run
	Rules      *rows.Rules
	// Quiet is how long the service had been waited for, and had published nothing new, when it was stopped.
	Quiet  time.Duration
	Missed string // why some publishes of the drill were not seen, or ""
	// OrderVersion returns the order that a message is about, and its version. It is nil if each
	// order has only one message.
	OrderVersion func(seq int64) (order, version int64)
}

// Judge adds the messages whose event is lost to truth. Call it after the rest of the audit.
func Judge(e Evidence, truth *account.Truth) Judgement {
	j := &judge{Evidence: e, Reference: NewReference(e.References), isComplete: truth.Complete(), job: truth.Job, outOfOrder: e.findOutOfOrder()}
	for _, reference := range e.References {
		if reference.hasRows && e.Drill.hasRows {
			j.pairs = append(j.pairs, newRunPair(e.Drill, reference))
		}
	}
	all := Judgement{job: truth.Job, missed: e.Missed}
	for _, name := range slices.Sorted(maps.Keys(j.routes)) {
		all.routes = append(all.routes, j.judgeRoute(j.routes[name]))
	}
	for _, name := range j.untracedRoutes() {
		all.routes = append(all.routes, j.judgeUntraced(name))
	}
	for seq := range all.lostMessages() {
		truth.Incomplete(seq)
	}
	return all
}

type judge struct {
	Evidence
	*Reference
	isComplete bool // the audit has read every place
	job        account.Job
	pairs      []*runPair // the drill with each reference run, if the rows of both are known
	outOfOrder map[int64]bool
}

// eventState is what the evidence says about the event of one message, or about all that name none.
type eventState uint8

// The states after lost leave the event undecided. They are in the order in which they are reported.
const (
	notMissing eventState = iota // the event was published, or the message needs none
	lost

	// These make a drill inconclusive.
	pending       // its row may still be in an outbox
	stillComing   // the service was not waited for long enough
	maybeIntended // the service may have meant to publish something else, or nothing
	notCompared   // it is unknown whether the message wrote the same as without a fault
	fewerUntraced // there are fewer untraced events than without a fault

	// These leave the events unchecked.
	varying     // whether the message has an event may depend on order or on time
	unconfirmed // the broker may not have taken the event
	untraced    // the route's events name no message
	unseen      // the proxy has missed some publishes
)

func (state eventState) isInconclusive() bool { return state >= pending && state <= fewerUntraced }

// routeJudgement has the messages of each state, on one route.
type routeJudgement struct {
	name     string
	messages map[eventState][]int64 // a key with a nil value is a state of the whole route
	// got and want count the events that name no message. want is 0 for other routes, and if it varies.
	got, want int
}

// routeJudge judges the messages of a drill on one route.
type routeJudge struct {
	*judge
	*route
	isStable bool      // whether a message has an event depends only on what it writes
	newest   time.Time // the latest Began of the messages that have an event
}

func (j *judge) judgeRoute(r *route) routeJudgement {
	found := routeJudgement{name: r.name, messages: map[eventState][]int64{}}
	if j.Missed != "" {
		found.messages[unseen] = nil
		return found
	}
	rj := routeJudge{judge: j, route: r, isStable: j.referencesAgree(r) && !j.hasSurplus(r)}
	for _, m := range j.Drill.Messages {
		if m.Events[r.name].Count > 0 && m.Began().After(rj.newest) {
			rj.newest = m.Began()
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(j.Drill.Messages)) {
		if state := rj.judgeMessage(seq, j.Drill.Messages[seq]); state != notMissing {
			found.messages[state] = append(found.messages[state], seq)
		}
	}
	return found
}

// judgeMessage decides whether a message lacks an event. A service may rightly publish nothing after another decision,
// so the message is compared only with the reference runs in which it wrote the same rows.
func (j *routeJudge) judgeMessage(seq int64, m *Message) eventState {
	if !j.lacksEvents(m) {
		if m.Events[j.name].Unconfirmed {
			return unconfirmed
		}
		return notMissing
	}
	compared := slices.DeleteFunc(slices.Clone(j.pairs), func(p *runPair) bool {
		inReference := p.reference.Messages[seq]
		return inReference == nil || len(inReference.written)+len(m.written) == 0
	})
	if len(compared) == 0 {
		return j.judgeWithoutRows(seq, m)
	}
	alike := slices.DeleteFunc(compared, func(p *runPair) bool { return !p.wroteAlike(m, p.reference.Messages[seq], j.Rules) })
	withEvent := slices.IndexFunc(alike, func(p *runPair) bool { return p.reference.Messages[seq].Events[j.name].Count > 0 })
	lacksItWithoutFault := func(p *runPair) bool { return j.isAbsent(p.reference.Messages[seq], p.reference) }
	switch {
	case slices.ContainsFunc(alike, lacksItWithoutFault):
		return notMissing
	case withEvent >= 0:
		return j.judgeMissing(seq, m, alike[withEvent])
	case j.isDue(m) && !j.hasSubstituteEvent(j.route, seq, m): // suspect, but no run with the same rows proves a loss
		return varying
	default: // the service has decided otherwise, as when a version is stale or the stock is sold out
		return notMissing
	}
}

// judgeWithoutRows judges a message of which it is unknown whether it wrote the same as without a fault.
func (j *routeJudge) judgeWithoutRows(seq int64, m *Message) eventState {
	allHadEvent := j.isDue(m) && j.isEqualForAll()
	mayBeIntended := j.outOfOrder[seq] || j.hasSubstituteEvent(j.route, seq, m)
	switch {
	case allHadEvent && !mayBeIntended:
		return notCompared
	case m.Committed.IsZero() && !j.shapes[m.Shape]: // every reference message has a commit, so this one was ignored
		return notMissing
	default:
		return varying
	}
}

// isEqualForAll reports whether every message had the same number of events without a fault.
func (j *routeJudge) isEqualForAll() bool {
	return len(slices.Compact(slices.Collect(maps.Values(j.eventsPerMessage)))) == 1
}

// judgeMissing judges a message that lacks an event which it had in a reference run, although it
// wrote the same.
func (j *routeJudge) judgeMissing(seq int64, m *Message, p *runPair) eventState {
	inReference := p.reference.Messages[seq]
	isDue := j.isDue(m)
	// An event that only some messages have, such as an alert about low stock, may depend on the numbers in their rows.
	isReproducible := j.isStable && foundSameNumbers(m, inReference)
	isExpected := isDue || isReproducible
	awaitsRelay := func(table string) bool { return !p.wasRelayed(table, m, inReference) }
	mayBeInOtherEvent := inReference.Events[j.name].Shared || j.Drill.Untraced[j.name] > 0 // batched, or without its id
	switch {
	case j.outOfOrder[seq], !isExpected:
		return varying
	case j.job.IsOverdue(seq) && j.isComplete:
		return lost
	case j.job.Awaits(seq), slices.ContainsFunc(m.outboxTables(j.revisited), awaitsRelay):
		return pending
	case m.Retried: // it was delivered again before its first commit, which the service may treat differently
		return maybeIntended
	case mayBeInOtherEvent, j.hasSubstituteEvent(j.route, seq, m):
		return maybeIntended
	case j.isFinal(m):
		return lost
	case isDue:
		return stillComing
	default:
		return varying
	}
}

// isFinal reports whether the service has had the time to publish an event. A relay must also have gone on to
// later ones, since it may only have paused.
func (j *routeJudge) isFinal(m *Message) bool {
	laterWasPublished := j.newest.After(m.Began())
	relayMayHavePaused := !j.isDirect && !laterWasPublished
	return j.isComplete && j.Quiet >= j.requiredQuietTime() && !relayMayHavePaused
}

// referencesAgree reports whether the reference runs had events on a route for the same messages: no message had an
// event in one run and lacked it in another, and at least one had it in two runs.
func (j *judge) referencesAgree(r *route) bool {
	with := map[int64]int{}
	without := map[int64]bool{}
	for _, run := range j.References {
		for drillSeq, m := range run.Messages {
			if m.Events[r.name].Count > 0 {
				with[drillSeq]++
			} else if r.isAbsent(m, run) {
				without[drillSeq] = true
			}
		}
	}
	isRepeated := false
	for drillSeq, runs := range with {
		if without[drillSeq] {
			return false
		}
		isRepeated = isRepeated || runs > 1
	}
	return isRepeated
}

// hasSurplus reports whether a message has an event that it does not have without a fault. A
// missing event, such as an alert about low stock, may then only have moved to another message.
func (j *judge) hasSurplus(r *route) bool {
	for drillSeq, m := range j.Drill.Messages {
		lacksIt := func(run *Run) bool { return run.Messages[drillSeq] != nil && r.isAbsent(run.Messages[drillSeq], run) }
		if m.Events[r.name].Count > 0 && slices.ContainsFunc(j.References, lacksIt) {
			return true
		}
	}
	return false
}

// findOutOfOrder returns the messages that have overtaken another of their order, or were overtaken. A service
// may mean to announce only the newest.
func (e *Evidence) findOutOfOrder() map[int64]bool {
	found := map[int64]bool{}
	if e.OrderVersion == nil {
		return found
	}
	earlier := map[int64][]int64{} // by order
	byBegin := func(a, b int64) int { return e.Drill.Messages[a].Began().Compare(e.Drill.Messages[b].Began()) }
	for _, seq := range slices.SortedFunc(maps.Keys(e.Drill.Messages), byBegin) {
		order, version := e.OrderVersion(seq)
		for _, other := range earlier[order] {
			if _, theirs := e.OrderVersion(other); theirs > version {
				found[seq] = true
				found[other] = true
			}
		}
		earlier[order] = append(earlier[order], seq)
	}
	return found
}

// judgeUntraced judges the events that name no message by their number alone, in which a repeated
// event can hide a lost one.
func (j *judge) judgeUntraced(name string) routeJudgement {
	found := routeJudgement{name: name, messages: map[eventState][]int64{}, got: j.Drill.Untraced[name]}
	found.want = j.untracedPerMessage(name) * len(j.Drill.Messages)
	switch {
	case j.Missed != "":
		found.messages[unseen] = nil
	case found.got < found.want:
		found.messages[fewerUntraced] = nil
	default:
		found.messages[untraced] = nil
	}
	return found
}
