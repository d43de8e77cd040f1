package redrive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"spillway/internal/broker"
)

// ErrSkipped is returned at the end of a redrive that left selected messages parked. Each was
// reported to Options.OnSkip.
var ErrSkipped = errors.New("selected messages remain parked")

// checkAll checks the selected messages in a dry run, and returns the first reason to refuse the
// redrive. It is for a parking queue that is too long to be held in memory while it is checked.
func checkAll(ctx context.Context, o Options) error {
	o.DryRun, o.OnSelect, o.OnSkip, o.Progress = true, nil, nil, nil
	_, err := Run(ctx, o)
	if o.Rewind != nil {
		o.Rewind()
	}
	if errors.Is(err, ErrSkipped) {
		return nil
	}
	return err
}

// checking reports whether the check of the selected messages is still under way. No message moves
// until it ends.
func (r *redriver) checking() bool {
	needsCheck := r.o.Prepare != nil && !r.checked
	return needsCheck && !r.doneReading()
}

// prepare returns the copy of a selected message, or nil if it stays parked.
func (r *redriver) prepare(ctx context.Context, d *broker.Delivery, id string) (*broker.Message, error) {
	m := r.copyOf(d)
	if r.o.Prepare == nil {
		return m, nil
	}
	err := r.o.Prepare(ctx, d, m)
	unsafe := errors.Is(err, broker.ErrUnsafeCopy)
	switch {
	case err == nil:
		return m, nil
	case !unsafe && !errors.Is(err, broker.ErrTooLarge):
		return nil, err
	case unsafe && !r.checked: // once checkAll has passed, messages may already have moved, so an unsafe one is skipped instead of failing the redrive
		r.failedChecks++
		if r.checkFailure == nil {
			r.checkFailure = fmt.Errorf("%s: %w", nameOf(id, r.summary.Seen), err)
		}
	default:
		r.summary.Skipped++
		if r.o.OnSkip != nil {
			r.o.OnSkip(fmt.Errorf("%s: %w", nameOf(id, r.summary.Seen), err))
		}
	}
	return nil, nil //nolint:nilnil // no copy is a result, not a failure
}

// nameOf identifies a message by its id, or by its position in the parking queue.
func nameOf(id string, position int64) string {
	if id == "" {
		return fmt.Sprintf("message number %d (no id)", position)
	}
	return fmt.Sprintf("message %q", id)
}

// checkError returns the error that prevents any move if a message failed its check. It returns
// nil until all selected messages have been checked.
func (r *redriver) checkError() error {
	if r.checkFailure == nil || r.checking() {
		return nil
	}
	return fmt.Errorf("nothing was moved, because %d of the %d selected messages failed a check; the first is %w", r.failedChecks, r.summary.Selected, r.checkFailure)
}

// copyOf returns the message to publish. A foreign message, one that spillway did not publish, is
// copied verbatim. One of spillway's gets a new retry budget: no retries, no deadline, and an age
// that counts from the move. It keeps its failure history.
func (r *redriver) copyOf(d *broker.Delivery) *broker.Message {
	m := &broker.Message{
		RoutingKey: r.o.To, MessageID: d.MessageID, CorrelationID: d.CorrelationID, Type: d.Type, ContentType: d.ContentType,
		Timestamp: d.Timestamp, Headers: d.Headers, Baggage: d.Baggage, Body: d.Body,
		Verbatim: d.Headers.Foreign(), Native: d.Native,
	}
	m.Headers.RedrivenAt = time.Now().UnixMicro()
	m.Headers.Retries, m.Headers.RetriedAt, m.Headers.RetryDelay, m.Headers.Deadline, m.Headers.WaitingSince = 0, 0, 0, 0, 0
	return m
}
