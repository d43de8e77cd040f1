package profile

import (
	"fmt"
	"net/url"
	"strings"
)

// Points of workers.ack.
const (
	AckAfterCommit  = "after-commit"
	AckBeforeCommit = "before-commit"
	AckOnDelivery   = "on-delivery"
	AckAuto         = "auto"
)

// Points of workers.kill.
const (
	PointBeforeCommit = "before-commit"
	PointAfterCommit  = "after-commit"
	PointAfterRetry   = "after-retry"
)

// strategyWithCommit is the inbox strategy in which there is a moment between the effect and the COMMIT.
const strategyWithCommit = "transaction"

// ackFits refuses an ack before a COMMIT that the inbox does not show.
func ackFits(j *ruleContext) {
	if j.Workers.Ack == AckBeforeCommit && j.Inbox.Strategy != strategyWithCommit {
		j.report("workers.ack", "before-commit needs inbox.strategy %s; with %s effect and COMMIT travel together", strategyWithCommit, j.Inbox.Strategy)
	}
}

// backpressureIsOfOneProcess holds because the simulated service is in the memory of one process, which also decides on a limit and on the
// number of workers.
func backpressureIsOfOneProcess(j *ruleContext) {
	w := &j.Workers
	if w.Processes > 0 && w.Service.Slots > 0 && j.sound("workers.service.slots") {
		j.report("workers.service.slots", "workers in processes of their own cannot share them; set workers.processes to 0")
	}
	if w.Processes > 0 && w.Adaptive.Enabled {
		j.report("workers.adaptive.enabled", "does not reach workers in processes of their own; set workers.processes to 0")
	}
	if w.Processes > 0 && w.Scale.Max > 0 {
		j.report("workers.scale.most", "does not reach workers in processes of their own; set workers.processes to 0")
	}
	if w.Scale.Max > 0 && w.Scale.Max < w.Count {
		j.report("workers.scale.most", "%d is below workers.count, which is %d and the least", w.Scale.Max, w.Count)
	}
	if handlers := max(w.Count, w.Scale.Max) * w.Concurrency; w.Adaptive.Enabled && w.Adaptive.Min > handlers {
		j.report("workers.adaptive.least", "%d is more than the %d handlers that there are", w.Adaptive.Min, handlers)
	}
}

// processesFit refuses faults that need worker processes where there are none, and those that cannot reach into them.
func processesFit(j *ruleContext) {
	for i, f := range j.Faults {
		path := fmt.Sprintf("faults.%d", i)
		ofProcesses := f.Kind == FaultWorkersKill || f.Kind == FaultWorkersFreeze
		switch {
		case !j.sound(path):
		case ofProcesses && j.Workers.Processes == 0:
			j.report(path+".kind", "%s is done to a process of workers; set workers.processes to 1 or more", f.Kind)
		case f.Kind == FaultWorkersKill && f.Point == PointBeforeCommit && j.Inbox.Strategy != strategyWithCommit:
			j.report(path+".point", "before-commit needs inbox.strategy %s; with %s effect and COMMIT travel together", strategyWithCommit, j.Inbox.Strategy)
		case j.Workers.Processes > 0 && (f.Kind == FaultPoolSqueeze || strings.HasPrefix(f.Kind, networkFaults)):
			j.report(path+".kind", "%s does not reach workers in processes of their own; set workers.processes to 0", f.Kind)
		}
	}
}

// Kinds of effects beyond the database.
const (
	EffectNone    = "none"
	EffectHTTP    = "http"
	EffectCommand = "command"
)

// Who calls a service.
const (
	ViaHandler = "handler"
	ViaIntent  = "intent"

	// What 409 says to a call with a key.
	ConflictBusy    = "busy"
	ConflictRefused = "refused"
)

// OwnService reports whether the effect goes to a service of our own.
func (e *Effect) OwnService() bool { return e.Kind == EffectHTTP && e.URL == "" }

// effectFits refuses what the kind of effect cannot have.
func effectFits(j *ruleContext) {
	e := &j.Effect
	if e.Kind == EffectCommand && len(e.Command) == 0 {
		j.report("effect.command", "is required for the kind command: the program and its arguments, such as [./handler.sh]")
	}
	if e.Kind == EffectCommand && j.Workers.Processes > 0 {
		j.report("effect.kind", "a command runs only for workers in spillway's own process; set workers.processes to 0, and leave out --work-instances")
	}
	if u, err := url.Parse(e.URL); e.URL != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil) {
		j.report("effect.url", "want an http or https address without user and password, such as http://127.0.0.1:8080/orders")
	}
	if e.Kind == EffectHTTP && e.Via == ViaIntent && !j.NeedsDatabase() {
		j.report("effect.via", "intent needs rows in a database, but inbox.strategy is %s; set another", InboxNone)
	}
	j.sharesFit("effect.service", e.Service.Busy+e.Service.Down+e.Service.Unclear)
	j.effectKeysHaveMeaning()
}

// effectKeysHaveMeaning refuses keys of another kind.
func (j *ruleContext) effectKeysHaveMeaning() {
	e, kind, usual := &j.Effect, "effect.kind is "+j.Effect.Kind, Remote{}
	defaults(&usual, "effect.service")
	j.refuse(doNothing, []refusal{
		{"effect.command", len(e.Command) > 0 && e.Kind != EffectCommand, kind},
		{"effect.url", e.URL != "" && e.Kind != EffectHTTP, kind},
		{"effect.key", !e.Key && e.Kind != EffectHTTP, kind},
		{"effect.conflict", e.Conflict != ConflictBusy && (e.Kind != EffectHTTP || !e.Key || e.Via == ViaIntent), "409 says so anyway, or nobody asks"},
		{"effect.via", e.Via != ViaHandler && e.Kind != EffectHTTP, kind},
		{"effect.service", e.Service != usual && !e.OwnService(), "spillway's own service is not called"},
	})
}

// effectsAreCounted refuses a bound that nothing would be checked against.
func effectsAreCounted(j *ruleContext) {
	if j.Expect.WithoutEffect != nil && j.Service.Done.Effects == "" {
		j.report("expect.without_effect", "needs service.done.effects, a query that counts the effects of each message")
	}
}

// poolFits rejects a pool without a database, and a squeeze that leaves the whole pool.
func poolFits(j *ruleContext) {
	size := j.Workers.PoolSize
	j.refuse(doNothing, []refusal{{"workers.pool_size", size > 0 && !j.NeedsDatabase(), "inbox.strategy is none, so there is no database"}})
	for i, f := range j.Faults {
		if f.Kind == FaultPoolSqueeze && size > 0 && f.Leave >= size {
			j.report(fmt.Sprintf("faults.%d.leave", i), "%d takes no connection from the pool; want less than workers.pool_size, which is %d", f.Leave, size)
		}
	}
}
