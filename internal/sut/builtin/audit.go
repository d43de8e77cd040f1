package builtin

import (
	"context"
	"errors"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/sut"
	"spillway/internal/sys/defect"
	"spillway/internal/validate/account"
)

// ReadDatabase implements sut.System.
func (s *System) ReadDatabase(ctx context.Context, facts *lifecycle.Facts, truth *account.Truth) {
	if facts.Drained {
		s.markQuiescent(ctx)
	}
	if defect.PanicInAudit.IsOn() {
		panic("defect")
	}
	s.readInbox(ctx, facts, truth)
}

// markQuiescent tells the broker driver that no more messages will move between queues, provided
// that the retry tiers are empty. Call it after a complete drain, before reading the database, so
// that messages still in transit can arrive meanwhile.
func (s *System) markQuiescent(ctx context.Context) {
	namespace, ok := s.Namespace.(admin.Quiescer)
	if !ok {
		return
	}
	ready, err := s.ReadyDepths(ctx)
	for _, tier := range s.Plan.TierQueues() {
		if err != nil || ready[tier.Queue] > 0 {
			return
		}
	}
	namespace.MarkQuiescent(time.Now())
}

// effectReader is a part that needs the effect rows read by the audit.
type effectReader interface{ Effect(e postgres.EffectRow) }

// readInbox reads the inbox's claims (its deduplication rows) before the effects. A transaction
// that commits in between then appears as an effect without a claim, and never as a claim without
// an effect.
func (s *System) readInbox(ctx context.Context, facts *lifecycle.Facts, truth *account.Truth) {
	var readers []effectReader
	for _, p := range s.parts {
		if reader, ok := p.(effectReader); ok {
			readers = append(readers, reader)
		}
	}
	err := s.AwaitDatabase(ctx)
	if err == nil {
		err = s.DB.Claims(ctx, func(seq int64) error {
			truth.Claimed(seq)
			return nil
		})
	}
	if err == nil {
		err = s.DB.Effects(ctx, func(e postgres.EffectRow) error {
			if !defect.EffectsNotRead.IsOn() {
				truth.Effects(e.Seq, int64(e.Applied), int64(e.Refused))
			}
			truth.Ignored(e.Seq, int64(e.Ignored))
			for _, reader := range readers {
				reader.Effect(e)
			}
			return nil
		})
	}
	if err == nil {
		facts.Commits, err = s.DB.Commits(ctx)
	}
	switch {
	case errors.Is(err, sut.ErrNoDatabase) && s.Profile.PublishesOnly(): // the queues hold all that there is
	case errors.Is(err, sut.ErrNoDatabase):
		truth.Unaudited(err.Error())
	case err != nil:
		truth.UnreadDatabase(err.Error())
	}
}

// ReadQueues implements sut.System. It also checks the events queue against the output events
// that the workers must have published.
func (s *System) ReadQueues(ctx context.Context, _ *lifecycle.Facts, truth *account.Truth) {
	stored, read := s.ReadPlanQueues(ctx, &s.wiring, truth)
	if !read || s.events == nil {
		return
	}
	if defect.EventsNotRead.IsOn() {
		delete(stored, s.Plan.EventsQueue)
	}
	for _, m := range stored[s.Plan.EventsQueue] {
		s.events.Stored(m.Run, m.MessageID, truth)
	}
	s.events.QueueRead()
}
