// Package trial judges a trial, which is one run of a drill of a user's service. Its rules are
// stricter than those of a plain run: the fault must have hit, no message may be stuck, and the
// service must recover. The judgement depends only on what the run saves.
//
// The service is a consumer, which gets messages, or a producer, which gets HTTP requests and publishes events. A
// message or request is in hand if the service has begun it, but not finished it. The first drill, steady-load, has no
// fault.
package trial

import (
	"spillway/internal/profile"
	"spillway/internal/result"
)

// rules are what sets the judgement of one drill apart.
type rules struct {
	hit     func(*result.Result) result.Check // checks that the fault hit
	summary func(*Trial) string               // summarises a pass

	poisons       bool // some messages are invalid
	blocksQueue   bool // a retry or parking queue rejects publishes
	stopsServer   bool // its fault stops a server, which can go wrong for reasons unrelated to the service
	mustRecover   bool // the load outlasts the fault long enough to show recovery
	awaitsRetries bool // every retry must have ended for a verdict
}

// Names of the drills that other code refers to.
const (
	SteadyLoad        = "steady-load"
	DuplicateDelivery = "duplicate-delivery"
	PoisonMessage     = "poison-message"
	DatabaseOutage    = "database-outage"
	DependencyOutage  = "dependency-outage"
	Reordering        = "reordering"
	LostRetryAck      = "lost-ack-after-retry"
	FailedCommit      = "failed-commit"
	Deadlock          = "deadlock"
	RepeatedRequest   = "repeated-request"
)

// consumerRules has the rules for each drill of a consumer.
var consumerRules = map[string]rules{
	SteadyLoad:              {hit: noFault, summary: summaryApplied},
	DuplicateDelivery:       {hit: hitDuplicates, summary: summaryDuplicates},
	"crash-before-ack":      {hit: hitCrash, summary: summaryCrash},
	"crash-after-commit":    {hit: hitHeldCommit, summary: summaryHeld("SIGKILL after")},
	"lost-commit-response":  {hit: hitHeldCommit, summary: summaryHeld("no response to")},
	"serialization-failure": {hit: hitFailedCommits, summary: withNoLoss(summaryCount(profile.CounterCommitsFailed, "commit", "failed: "))},
	Deadlock:                {hit: hitDeadlock, summary: withNoLoss(summaryCount(profile.CounterStatementsFailed, "statement", "failed: "))},
	"lost-response":         {hit: hitLostResponse, summary: withNoLoss(summaryCount(profile.CounterResponsesLost, "response", "dropped: "))},
	PoisonMessage:           {hit: hitPoison, summary: summaryPoison, poisons: true},
	DatabaseOutage:          {hit: hitServer("the service did not notice the outage"), summary: summaryOutage, stopsServer: true, mustRecover: true},
	DependencyOutage:        {hit: hitDependency, summary: summaryDependency, mustRecover: true, awaitsRetries: true},
	"broker-restart": {hit: hitServer("the service did not notice the restart"),
		summary: withNoLoss(fixedSummary("reconnected, ")), stopsServer: true},
	"rolling-restart":         {hit: hitRestart, summary: summaryRestart},
	LostRetryAck:              {hit: hitLostRetryAck, summary: withNoLoss(fixedSummary("original and retry both delivered: "))},
	"retry-queue-unavailable": {hit: hitRetryQueue, summary: summaryBlocked, blocksQueue: true},
	"parking-unavailable":     {hit: hitParkingQueue, summary: summaryBlocked, poisons: true, blocksQueue: true},
	Reordering:                {hit: hitReordering, summary: fixedSummary("every order kept its newest version")},
}

// producerRules has the rules for each drill of a producer.
var producerRules = map[string]rules{
	SteadyLoad:             {hit: noFault, summary: summaryPublished},
	FailedCommit:           countedFaultRules(profile.CounterCommitsFailed, "commit", "failed"),
	Deadlock:               countedFaultRules(profile.CounterStatementsFailed, "statement", "failed"),
	RepeatedRequest:        producerFaultRules(hitRepeated, summaryRepeated),
	"slow-commit":          producerFaultRules(hitOvertaken, summaryCount(profile.CounterCommitsOvertaken, "commit", "overtaken")),
	"broker-unreachable":   producerFaultRules(hitServer("the service sent nothing to the broker"), summaryOutageOf("connections reset")),
	"crash-before-publish": countedFaultRules(profile.CounterMessagesInHand, "request", "in hand at SIGKILL"),
	"lost-confirm":         countedFaultRules(profile.CounterConfirmsDropped, "confirm", "dropped"),
	"queue-full":           producerFaultRules(hitQueueFull, summaryRefused),
	"unroutable":           countedFaultRules(profile.CounterReturned, "return", "from the broker"),
	"broker-restart":       serverStopRules("the service had no connection during the restart", "down"),
	DatabaseOutage:         serverStopRules("the service did not notice the outage", "down"),
	"broker-blocked":       serverStopRules("the service published nothing during the alarm", "memory alarm"),
}

// producerFaultRules returns the rules for a drill of a producer with a fault. fault summarises
// what the fault has done. The drill has hit only if hit passes and every one of its faults has left evidence.
func producerFaultRules(hit func(*result.Result) result.Check, fault func(*Trial) string) rules {
	hitByAll := func(res *result.Result) result.Check {
		c := hit(res)
		if missed, found := res.Finding(result.CodeFaultWithoutEvidence); found && c.Status == result.CheckPass {
			return c.With(result.CheckUnknown, "%s", missed.Headline())
		}
		return c
	}
	return rules{hit: hitByAll, mustRecover: true, summary: func(t *Trial) string { return fault(t) + ": " + summaryPublished(t) }}
}

// countedFaultRules is producerFaultRules for a fault that has hit if a counter is positive.
func countedFaultRules(counter profile.Counter, noun, what string) rules {
	hit := func(res *result.Result) result.Check {
		return hitIf(res, res.Evidence().Count(counter), noun+"s "+what, "the fault missed: 0 "+noun+"s "+what)
	}
	return producerFaultRules(hit, summaryCount(counter, noun, what))
}

// serverStopRules is producerFaultRules for a fault that stops a server.
func serverStopRules(miss, summary string) rules {
	r := producerFaultRules(hitServer(miss), summaryOutageOf(summary))
	r.stopsServer = true
	return r
}

// Poisons reports whether the drill of a consumer sends invalid messages.
func Poisons(drill string) bool { return consumerRules[drill].poisons }
