package inbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"spillway/internal/event"
)

// Outcome is what Apply would have returned for one of several claims.
type Outcome struct {
	Result event.Result
	Err    error
}

// ErrOtherClaim is the error of a claim that was not applied because the database rejected another.
var ErrOtherClaim = errors.New("another message of the batch was rejected")

// ApplyTogether applies the claims of one caller in one commit, with the statement of the batch strategy, and returns how long it
// waited for a connection. There must be one at least, and none may have Claim.Ignore. If the database rejects one claim, the others are applied with
// isolate, and otherwise get ErrOtherClaim. An inbox that is not from [NewTransaction] or [NewStatement] applies them one
// by one.
func ApplyTogether(ctx context.Context, i Inbox, claims []Claim, isolate bool) (outcomes []Outcome, wait time.Duration) {
	outcomes = make([]Outcome, len(claims))
	box, hasPool := i.(*perMessageInbox)
	if !hasPool {
		for k, c := range claims {
			outcomes[k].Result, outcomes[k].Err = i.Apply(ctx, c)
		}
		return outcomes, 0
	}

	calls := make([]*call, len(claims))
	f := &flight{order: box.order, ctx: ctx, cancel: func(error) {}, isWhole: !isolate}
	for k, c := range claims {
		calls[k] = &call{claim: c, done: make(chan outcome, 1)}
		var err error
		if calls[k].key, err = c.key(); err != nil {
			f.complete(calls[k], outcome{err: err})
		}
	}

	f.calls = slices.DeleteFunc(slices.Clone(calls), func(c *call) bool { return c.finished.Load() })
	wait = f.send(box, claims[0].Hold, len(f.calls) < len(calls))

	for k, c := range calls {
		o := <-c.done
		outcomes[k].Result = o.result
		if o.err != nil {
			outcomes[k].Err = fmt.Errorf("apply message %s: %w", c.claim.MessageID, o.err)
		}
	}
	return outcomes, wait
}

// send completes the calls on a connection of its own, and returns how long it waited for that.
func (f *flight) send(box *perMessageInbox, hold time.Duration, hasInvalidClaim bool) time.Duration {
	if f.isWhole && hasInvalidClaim {
		f.completeAll(f.calls, outcome{err: ErrOtherClaim})
		return 0
	}

	conn, wait, err := box.acquire(f.ctx, hold)
	if err == nil {
		defer box.release(conn)
	}
	f.execute(conn, err)
	return wait
}

// blame finds the calls that the database rejects, as settle does, but applies none.
func (f *flight) blame(conn *pgx.Conn, calls []*call, err error, complete func(*call, outcome)) {
	if err == nil {
		err = ErrOtherClaim
	} else if len(calls) > 1 && isMessageError(err) {
		for half := range slices.Chunk(calls, (len(calls)+1)/2) {
			f.blame(conn, half, f.try(conn, half), complete)
		}
		return
	}

	for _, c := range calls {
		complete(c, outcome{err: err})
	}
}

// try returns the error that applying the calls would have.
func (f *flight) try(conn *pgx.Conn, calls []*call) error {
	defer rollback(f.ctx, conn)
	if _, err := conn.Exec(f.ctx, sqlBegin); err != nil {
		return err
	}
	_, err := f.apply(conn, calls)
	return err
}
