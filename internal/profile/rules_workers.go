package profile

import (
	"fmt"
	"net/url"
	"strings"

	"spillway/internal/sys/address"
)

// Values of workers.ack.
const (
	AckAfterCommit  = "after-commit"
	AckBeforeCommit = "before-commit"
	AckOnDelivery   = "on-delivery"
	AckAuto         = "auto"
)

// Values of faults[].point: the moment in the handling of a delivery at which a fault strikes.
const (
	PointBeforeCommit = "before-commit"
	PointAfterCommit  = "after-commit"
	PointAfterRetry   = "after-retry"
)

// inboxTransaction is the inbox strategy that sends COMMIT separately from the effect.
const inboxTransaction = "transaction"

// checkAck rejects before-commit for inbox strategies without a separate COMMIT.
func checkAck(v *validator) {
	if v.Workers.Ack == AckBeforeCommit && v.Inbox.Strategy != inboxTransaction {
		v.report("workers.ack", "before-commit needs inbox.strategy %s; %s sends the effect and COMMIT together", inboxTransaction, v.Inbox.Strategy)
	}
}

// checkBackpressure checks workers.service.slots, the adaptive limit and autoscaling. The state of the first
// and the last is in the memory of one process, so they do not support worker processes.
func checkBackpressure(v *validator) {
	w := &v.Workers
	if w.Processes > 0 && w.Service.Slots > 0 && v.valid("workers.service.slots") {
		v.report("workers.service.slots", "cannot be shared between worker processes; set workers.processes to 0")
	}
	if w.Processes > 0 && w.Scale.Max > 0 {
		v.report("workers.scale.most", "is not supported with worker processes; set workers.processes to 0")
	}
	if w.Scale.Max > 0 && w.Scale.Max < w.Count {
		v.report("workers.scale.most", "%d is below the minimum, workers.count, which is %d", w.Scale.Max, w.Count)
	}
	if w.Adaptive.Enabled && w.Adaptive.Min > w.Concurrency {
		v.report("workers.adaptive.least", "%d is above the %d handlers of a worker; lower it, since each worker has its own limit", w.Adaptive.Min, w.Concurrency)
	}
}

// checkProcessFaults rejects faults that need worker processes if there are none, and faults that
// do not support them if there are.
func checkProcessFaults(v *validator) {
	for i, f := range v.Faults {
		path := fmt.Sprintf("faults.%d", i)
		needsProcesses := f.Kind == FaultWorkersKill || f.Kind == FaultWorkersFreeze
		switch {
		case !v.valid(path):
		case needsProcesses && v.Workers.Processes == 0:
			v.report(path+".kind", "%s acts on a worker process; set workers.processes to 1 or more", f.Kind)
		case f.Kind == FaultWorkersKill && f.Point == PointBeforeCommit && v.Inbox.Strategy != inboxTransaction:
			v.report(path+".point", "before-commit needs inbox.strategy %s; %s sends the effect and COMMIT together", inboxTransaction, v.Inbox.Strategy)
		case v.Workers.Processes > 0 && (f.Kind == FaultPoolSqueeze || strings.HasPrefix(f.Kind, networkFaultPrefix)):
			v.report(path+".kind", "%s is not supported with worker processes; set workers.processes to 0", f.Kind)
		}
	}
}

// Values of effect.kind.
const (
	EffectNone    = "none"
	EffectHTTP    = "http"
	EffectCommand = "command"
)

// Values of effect.via: whether the handler sends the HTTP request, or commits an intent row from
// which a relay sends it.
const (
	ViaHandler = "handler"
	ViaIntent  = "intent"

	// Values of effect.conflict: what a 409 response means.
	ConflictBusy    = "busy"
	ConflictRefused = "refused"
)

// UsesBuiltinEndpoint reports whether the effect is a request to the HTTP endpoint that spillway
// starts.
func (e *Effect) UsesBuiltinEndpoint() bool { return e.Kind == EffectHTTP && e.URL == "" }

// checkEffect checks the effect's settings against its kind.
func checkEffect(v *validator) {
	e := &v.Effect
	if e.Kind == EffectCommand && len(e.Command) == 0 {
		v.report("effect.command", "is required for the kind command: the program and its arguments, such as [./handler.sh]")
	}
	if e.Kind == EffectCommand && v.Workers.Processes > 0 {
		v.report("effect.kind", "a command runs only for workers in spillway's own process; set workers.processes to 0, and omit --work-instances")
	}
	if e.URL != "" && !isEffectURL(e.URL) {
		v.report("effect.url", "want an http or https URL without user and password, such as http://127.0.0.1:8080/orders")
	}
	if e.Kind == EffectHTTP && e.Via == ViaIntent && !v.NeedsDatabase() {
		v.report("effect.via", "intent needs a database, but inbox.strategy is %s; choose another strategy", InboxNone)
	}
	v.checkShareSum("effect.service", e.Service.Busy+e.Service.Down+e.Service.Unclear)
	v.checkIneffectiveEffectKeys()
}

func isEffectURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && address.IsHTTP(u) && u.User == nil
}

// checkIneffectiveEffectKeys rejects keys that belong to another kind of effect.
func (v *validator) checkIneffectiveEffectKeys() {
	e := &v.Effect
	kind := "effect.kind is " + v.Effect.Kind
	def := Remote{}
	setDefaults(&def, "effect.service")
	handlerSendsKey := e.Kind == EffectHTTP && e.Key && e.Via != ViaIntent
	v.reject(noEffect, []rejection{
		{"effect.command", len(e.Command) > 0 && e.Kind != EffectCommand, kind},
		{"effect.url", e.URL != "" && e.Kind != EffectHTTP, kind},
		{"effect.key", !e.Key && e.Kind != EffectHTTP, kind},
		{"effect.conflict", e.Conflict != ConflictBusy && !handlerSendsKey, "it applies only to http requests that a handler sends with an idempotency key"},
		{"effect.via", e.Via != ViaHandler && e.Kind != EffectHTTP, kind},
		{"effect.service", e.Service != def && !e.UsesBuiltinEndpoint(), "the built-in HTTP endpoint is not used"},
	})
}

// checkWithoutEffect rejects expect.without_effect if nothing says what an effect is.
func checkWithoutEffect(v *validator) {
	s := &v.Service
	countsWrites := !s.Done.Configured() && len(s.Writes.Effects) > 0
	definesEffect := s.Done.Effects != "" || s.HasSources() || countsWrites
	if v.Expect.WithoutEffect != nil && !definesEffect {
		v.report("expect.without_effect", "needs service.done.effects, a query that counts the effects of each message; service.done.command or a mock server; or, without service.done, service.writes.effects")
	}
}

// checkPool rejects a pool size without a database, and a postgres.pool-squeeze fault that takes no
// connection from the pool.
func checkPool(v *validator) {
	size := v.Workers.PoolSize
	hasOwn := v.Workers.Connections > 0 && !v.Service.Configured()
	v.reject(noEffect, []rejection{
		{PoolSizeKey, size > 0 && !v.NeedsDatabase(), "inbox.strategy is none, so there is no database"},
		{ConnectionsKey, hasOwn && !v.NeedsDatabase(), "inbox.strategy is none, so there is no database"},
		{ConnectionsKey, hasOwn && v.Inbox.Strategy == InboxBatch, "with inbox.strategy batch, only its lanes take connections; set inbox.batch.lanes"},
	})
	for i, f := range v.Faults {
		if f.Kind == FaultPoolSqueeze && size > 0 && f.Leave >= size {
			v.report(fmt.Sprintf("faults.%d.leave", i), "%d takes no connection from the pool; want less than workers.pool_size, which is %d", f.Leave, size)
		}
	}
}
