package profile

import (
	"fmt"
	"slices"
	"time"
)

// CallBatch configures handlers that take several messages in one call.
type CallBatch struct {
	Size       int           `yaml:"size"` // 0 disables batches
	Linger     time.Duration `yaml:"linger"`
	PerMessage time.Duration `yaml:"per_message"`
	OnFailure  string        `yaml:"on_failure"` // FailAll or FailEach
}

// Values of workers.batch.on_failure.
const (
	FailAll  = "all"
	FailEach = "each"
)

// MostPerCall returns the highest number of messages that one call of a handler can have.
func (w *Workers) MostPerCall() int { return max(1, min(w.Batch.Size, w.Prefetch)) }

// checkBatch checks workers.batch.
func checkBatch(v *validator) {
	b := &v.Workers.Batch
	if b.Size == 0 {
		var def CallBatch
		setDefaults(&def, "workers.batch")
		v.rejectOtherKeys(b, &def, nil, "workers.batch", noEffect+"workers.batch.size is 0")
		return
	}
	const oneStatement = "a batch sends its effects and COMMIT in one statement; "
	timeout := v.Topology.ConsumerTimeout
	handlerCallsEffect := v.Effect.Kind != EffectNone && v.Effect.Via == ViaHandler
	mayCrash := v.WorstFail().Dies > 0 || slices.ContainsFunc(v.Faults, func(f Fault) bool { return f.Fail.Dies > 0 })
	v.reject("conflicts with workers.batch: ", []rejection{
		{"order.policy", v.Sharded(), "sharded retries one message in place, before it takes the next; remove one of the two"},
		{"inbox.strategy", v.Inbox.Strategy == InboxBatch, "a handler's batch already commits together; want " + inboxTransaction},
		{"effect.kind", handlerCallsEffect, "this effect takes one message; want none, or http with effect.via intent"},
		{"workers.service.in_transaction", v.Workers.Service.InTransaction, oneStatement + "want false"},
		{"workers.ack", v.Workers.Ack == AckBeforeCommit, oneStatement + "want another value"},
		{"topology.consumer_timeout", timeout > 0 && b.Linger >= timeout,
			fmt.Sprintf("the broker would take a message back within the linger of %s; set a longer timeout, or a shorter linger", durationText(b.Linger))},
	})
	v.reject("", []rejection{
		{"workers.batch.on_failure", mayCrash && b.OnFailure == FailAll, "all would let fail.dies requeue a batch without an attempt to account for; want " + FailEach},
	})
	for i, f := range v.Faults {
		if f.Kind == FaultWorkersKill && f.Point == PointBeforeCommit {
			v.report(fmt.Sprintf("faults.%d.point", i), "conflicts with workers.batch: %swant %s", oneStatement, PointAfterCommit)
		}
	}
}

// checkDependencyLimits checks workers.service.quota and workers.service.in_transaction.
func checkDependencyLimits(v *validator) {
	s := &v.Workers.Service
	v.reject("", []rejection{
		{"workers.service.quota", s.Quota > 0 && v.Workers.Processes > 0, "cannot be shared between worker processes; set workers.processes to 0"},
		{"workers.service.in_transaction", s.InTransaction && v.Inbox.Strategy != inboxTransaction,
			fmt.Sprintf("needs inbox.strategy %s; %s keeps no transaction open", inboxTransaction, v.Inbox.Strategy)},
	})
}
