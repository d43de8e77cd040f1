package orders

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// cause is the diagnosis of a request. The zero value means that there is no evidence for one.
type cause struct {
	code string
	symptom
	why, fix string
}

// symptom is what has happened to some orders, events or requests.
type symptom struct{ noun, what string }

var (
	noEvent = symptom{"order", "had no event"}
	noOrder = symptom{"event", "had no order"}
	only2xx = symptom{"request", "had a 2xx response and no order"}
)

const (
	useOutbox      = "write the event to an outbox in the transaction of the order, and let a relay publish it"
	useSameOutbox  = "write this event to the outbox too, in the transaction of the order, and let only the relay publish"
	useConfirms    = "publish with confirms, and keep each event until it is confirmed"
	markLast       = "mark or delete a row only after its confirm"
	oneTransaction = "commit the order and its outbox row in one transaction"
	eachChange     = "commit each change of the order and its outbox row in one transaction"
	rollBack       = "let that error roll back the whole transaction"
)

var (
	publishesFirst = cause{result.CodePublishedBeforeCommit, noOrder, "the service publishes before its commit", useOutbox}
	outboxFirst    = cause{result.CodeSeparateCommits, noOrder, "the order and its outbox row are separate commits", oneTransaction}
	respondsFirst  = cause{
		result.CodeAcceptedWithoutCommit, only2xx,
		"the service responds before its commit, or hides the error",
		"respond with 2xx only after the commit",
	}
	claimedFirst = cause{
		result.CodeAcceptedWithoutCommit, only2xx,
		"the first attempt failed, and its repetition was taken for a duplicate",
		"commit the idempotency key in the transaction of the order",
	}
	newID = cause{
		result.CodeIDChangesOnRetry, symptom{"event", "came again under a new id"},
		"an inbox cannot recognise the copy",
		"choose the id once, and store it with the event",
	}

	orderFirst  = cause{result.CodeSeparateCommits, noEvent, "the order was committed without its outbox row", oneTransaction}
	listedDraft = cause{
		result.CodeSeparateCommits, noEvent,
		"service.committed returns the order before the commit that has its outbox row",
		"if it is a draft until then, leave it out of that query; otherwise " + oneTransaction,
	}
	changeFirst = cause{
		result.CodeSeparateCommits, noEvent,
		"a later outbox row has a transaction of its own, and the order was committed without it",
		eachChange,
	}
	swallowed = cause{
		result.CodeSeparateCommits, noEvent,
		"the insert of its outbox row failed, and the service swallowed the error and committed the order",
		rollBack,
	}
	onlyInMemory = cause{
		result.CodeEventOnlyInMemory, noEvent,
		"no publish was seen on the wire, so after the commit the event was only in memory",
		useOutbox,
	}
	markedFirst = cause{result.CodeMarkedBeforeConfirm, noEvent, "the relay took it out of the outbox before the broker had it", markLast}
	gaveUp      = cause{
		result.CodeAttemptsUsedUp, noEvent,
		"the relay gave up after some attempts",
		"do not count an outage of the broker as an attempt, or retry for ever with a backoff",
	}
	staleClaim = cause{
		result.CodeStaleClaim, noEvent,
		"the relay claimed its row and never came back to it, while later events passed",
		"let a claim expire, or hold a row lock instead",
	}
	noReconnect = cause{
		result.CodeNoReconnect, noEvent,
		"the relay has stopped publishing, although the broker is reachable",
		"make it reconnect, or exit and be restarted",
	}
	skippedByCursor = cause{
		result.CodeLateCommitSkipped, noEvent,
		"the relay passed over a commit that came after later ones",
		"select the unsent rows, not those after the last id or time",
	}
	noConfirms  = cause{result.CodeNoConfirms, noEvent, "the service publishes without confirms, and did not notice the loss", useConfirms}
	unconfirmed = cause{result.CodeUnconfirmedNotRepeated, noEvent, "a publish had no confirm, and was not repeated", useOutbox}
	nacked      = cause{
		result.CodeNackIgnored, noEvent,
		"the broker nacked the publish, and it was not repeated",
		"treat a nack as a failure, and publish again",
	}
	returned = cause{
		result.CodeReturnIgnored, noEvent,
		"the broker returned the publish as unroutable, and it was not repeated",
		"treat a return as a failure, although a confirm follows it",
	}
	transient = cause{
		result.CodeTransient, noEvent,
		"a transient message does not survive a restart of the broker",
		"publish with delivery mode 2 to a durable queue",
	}
	notMandatory = cause{result.CodeNotMandatory, noEvent, "the broker drops an unroutable publish silently", "set mandatory, and handle returns"}
)

// usesOutbox reports whether the service has an outbox. Unlike for HasOutbox, its table need not be known.
func (j *Judgement) usesOutbox() bool { return j.HasOutbox() || j.Profile.Service.Pending != "" }

func causeOfPhantom(outboxRows int) cause {
	if outboxRows > 0 {
		return outboxFirst
	}
	return publishesFirst
}

// causeOfLoss is the cause for an order whose event is nowhere.
func (j *Judgement) causeOfLoss(r *Request, summary commitSummary) cause {
	e := j.missingEvent(r)
	wasInOutbox := j.lacksOutboxEvent(r, summary)
	wasPublished := e != nil
	// If the row left the outbox without a confirm, the relay is to blame rather than the publish; see markedFirst.
	leftBeforeConfirm := wasInOutbox && wasPublished && e.State == Unconfirmed
	switch uncommitted := j.causeOfMissingRow(r, summary); {
	case wasInOutbox && j.failedAttempts(r, summary) > 0:
		return gaveUp
	case wasPublished && !leftBeforeConfirm:
		return j.causeAfterPublish(e)
	case uncommitted.code != "":
		return uncommitted
	case !j.mayInterruptPublishing() && r.Overtaken: // it committed well after a later request
		return skippedByCursor
	case !j.mayInterruptPublishing(): // the causes below lose an event only when publishing is interrupted
		return cause{}
	case wasInOutbox:
		return markedFirst
	default:
		return onlyInMemory
	}
}

// causeOfMissingRow is the cause for an order whose event never had an outbox row, or else the zero value.
func (j *Judgement) causeOfMissingRow(r *Request, summary commitSummary) cause {
	c := j.compareWithSequences(r, j.countEvents(r, (*Event).existsAtAudit))
	showsOutboxRows := j.HasOutbox() && j.HasCommits && len(r.Commits) > 0
	hasOwedRows := summary.rows > 0 && c.progress != lacksRow
	switch {
	case !showsOutboxRows || hasOwedRows:
		return cause{}
	case j.Swallowed > 0:
		return swallowed
	case summary.rows > 0:
		return changeFirst
	case c.progress == lastWithoutRow && r.Listed && r.Class != Accepted:
		return listedDraft
	default:
		return orderFirst
	}
}

// lacksOutboxEvent reports whether a request's missing event had an outbox row, rather than being published directly.
// The sign is fewer events than outbox rows. If no commit of the producer was seen, it is enough that the profile has
// service.pending.
func (j *Judgement) lacksOutboxEvent(r *Request, summary commitSummary) bool {
	if !j.HasOutbox() {
		sawNoCommit := len(j.shapes) == 0
		return j.usesOutbox() && sawNoCommit
	}
	// A kind with more events than outbox rows also publishes directly. The counter then takes a batch of the relay for
	// another request's event that only mentions this one. Count with a copy of the counter that includes such events.
	c := j.counter
	if kind := j.kinds[summary.form]; kind != nil && kind.mostEvents > summary.rows {
		c.mentioning = nil
	}
	return c.countEvents(r, (*Event).existsAtAudit) < summary.rows
}

func (j *Judgement) causeAfterPublish(e *Event) cause {
	switch {
	case e.State == Nacked:
		return nacked
	case e.State == Returned:
		return returned
	case e.State == Unconfirmed:
		return unconfirmed
	case e.Transient && j.hadFault(profile.FaultBrokerRestart, profile.FaultBrokerKill):
		return transient
	case j.NotMandatory && j.hadFault(profile.FaultBindingRemoved):
		return notMandatory
	case e.State == WithoutConfirms && j.NoConfirms:
		return noConfirms
	default:
		return cause{}
	}
}

// causeOfStuck is the cause for an event that is still in the outbox, although the relay is not merely behind.
func (j *Judgement) causeOfStuck(r *Request, summary commitSummary) cause {
	wouldShowUpdates := j.HasOutbox() && j.HasCommits
	switch laterWasPublished := j.lastPublishedDue > r.Due; {
	case !laterWasPublished && j.Silent >= result.StallTime:
		return noReconnect
	case !laterWasPublished:
		return cause{}
	case summary.updates > 1 || j.failedAttempts(r, summary) > 0:
		return gaveUp
	case summary.updates == 1: // the relay's only update of the row was its claim
		return staleClaim
	case j.missingEvent(r) != nil: // it was published, but did not arrive
		return j.causeAfterPublish(j.missingEvent(r))
	case wouldShowUpdates || r.Overtaken: // the relay never touched the row, or it was committed out of order
		return skippedByCursor
	default:
		return cause{}
	}
}

func (e *Evidence) hadFault(kinds ...string) bool {
	return slices.ContainsFunc(e.Profile.Faults, func(f profile.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// mayInterruptPublishing reports whether a fault may have come between a commit and its publish.
func (e *Evidence) mayInterruptPublishing() bool {
	return slices.ContainsFunc(e.Profile.Faults, func(f profile.Fault) bool {
		return !strings.HasPrefix(f.Kind, "postgres.") && f.Target != profile.TargetDatabase && f.Kind != profile.FaultRepeatedRequest
	})
}

// fixFor returns a fix that does not tell a service with an outbox to get one.
func (j *Judgement) fixFor(fix string) string {
	if fix == useOutbox && j.usesOutbox() {
		return useSameOutbox
	}
	return fix
}

// byFrequency returns the known causes, the most frequent first.
func byFrequency(counts map[cause]int64) []cause {
	known := slices.DeleteFunc(slices.Collect(maps.Keys(counts)), func(c cause) bool { return c.code == "" })
	slices.SortFunc(known, func(a, b cause) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a.why, b.why)) })
	return known
}

func (j *Judgement) findingFor(c cause, n int64, severity result.Severity) result.Finding {
	if c.symptom == noEvent && j.hasPartialOrder {
		c.what = "lacked an event"
	}
	return result.Finding{Severity: severity, Code: c.code, What: result.Plural(n, c.noun) + " " + c.what, Why: c.why, Fix: j.fixFor(c.fix)}
}

// reportDiagnoses records the cause of each violation and of each stuck event, and warns of the settings that risk one.
func (j *Judgement) reportDiagnoses(f *validate.Findings) {
	var all []result.Finding
	for _, c := range byFrequency(j.causes) {
		all = append(all, j.findingFor(c, j.causes[c], result.Error))
	}
	for _, c := range byFrequency(j.stuck) {
		n := j.stuck[c]
		c.what = "had an event stuck in the outbox"
		all = append(all, j.findingFor(c, n, result.Warning))
	}
	warn := func(applies bool, code, what, why, fix string) {
		if applies && !slices.ContainsFunc(all, func(f result.Finding) bool { return f.Code == code }) {
			all = append(all, result.Finding{Severity: result.Warning, Code: code, What: what, Why: why, Fix: j.fixFor(fix)})
		}
	}
	warn(j.NoConfirms, result.CodeNoConfirms, "the service publishes without confirms", "it cannot notice a lost event", useConfirms)
	warn(j.NotPersistent, result.CodeTransient, "the service publishes transient messages", "a restart of the broker can lose them", "use delivery mode 2")
	warn(j.NoID, result.CodeNoEventID, "events have no id at message.id",
		"an inbox cannot recognise a copy", "give each a stable id, or set message.id to where it is")
	warn(j.NotMandatory, result.CodeNotMandatory, "the service publishes without mandatory",
		"the broker drops an unroutable event silently", "set it if the event must have a subscriber")
	warn(j.Timeouts > 0 && j.hadFault(profile.FaultMemoryAlarm, profile.FaultDiskAlarm), result.CodeRequestsBlocked,
		result.Plural(j.Timeouts, "request")+" timed out while the broker blocked publishers", "the service publishes before it responds", useOutbox)
	warn(j.BrokenOnReuse > 0 && len(j.Profile.Faults) == 0, result.CodeConnectionReused,
		result.Plural(j.BrokenOnReuse, "request")+" broke on a reused connection before any response",
		"the server closes connections without announcing it, so the run stopped reusing them", "add Connection: close to request.headers")
	f.Diagnosed(all)
}
