package sut

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/sys/defect"
	"spillway/internal/validate/account"
)

// ReadPlanQueues records the message ids in every queue of the plan, and returns what it found, and
// whether they could be read. It reads all queues together, because a retry whose delay
// expires moves between them.
func (e *Env) ReadPlanQueues(ctx context.Context, w *Wiring, truth *account.Truth) (map[string][]admin.Stored, bool) {
	reading := &queueAudit{Env: e, wiring: w, truth: truth, recorded: map[string]int{}}
	contents, err := e.Namespace.Read(ctx, e.Plan.QueueNames(), reading.anyMissing)
	if errors.Is(err, admin.ErrIncomplete) {
		truth.Inconclusive(err.Error())
	} else if err != nil {
		truth.Unaudited(fmt.Sprintf("read the queues: %v", err))
		return nil, false
	}
	reading.record(contents.Found)
	for _, doubt := range contents.Doubts(truth.Found) {
		truth.Inconclusive(doubt)
	}
	truth.Unreadable(contents.Unreadable)
	truth.QueuesRead()
	return contents.Found, true
}

func (a *queueAudit) placeOf(queue string) account.Place {
	switch {
	case slices.Contains(a.Plan.WorkQueues(), queue):
		return account.InWork
	case queue == a.Plan.Parking:
		return account.InParking
	default:
		return account.InTier
	}
}

// queueAudit records the contents of the queues in the audit.
type queueAudit struct {
	*Env
	wiring   *Wiring
	truth    *account.Truth
	recorded map[string]int // number of messages already recorded, by queue
}

// record adds the messages found since the previous call.
func (a *queueAudit) record(found map[string][]admin.Stored) {
	for queue, messages := range found {
		if queue == a.Plan.EventsQueue || (defect.ParkingNotRead.IsOn() && queue == a.Plan.Parking) {
			continue
		}
		where := a.placeOf(queue)
		for _, m := range messages[a.recorded[queue]:] {
			if m.GivenUp {
				a.truth.GivenUpIn(queue, m.Sequence(a.RunID), where)
			} else {
				a.truth.StoredIn(queue, m.Sequence(a.RunID), where)
			}
		}
		a.recorded[queue] = len(messages)
	}
	a.wiring.Messages.Expired(a.wiring.Clock.Now(), a.truth.Expirable)
}

// anyMissing records the messages found so far, and reports whether any are still unaccounted for.
func (a *queueAudit) anyMissing(found map[string][]admin.Stored) bool {
	a.record(found)
	return a.wiring.Messages.Account(a.truth).Absent > 0
}
