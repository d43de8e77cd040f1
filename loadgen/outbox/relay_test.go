//go:build servers

package outbox

import (
	"errors"
	"testing"

	"spillway/internal/broker"
)

func TestEveryRowEndsConfirmedAndMarked(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	const n = 500
	s.write(0, n)
	s.relayUntilSent()
	s.wantLying(n, n)
	c := s.tracker.Counts()
	if c.Published != n || c.confirmed != n || c.marked != n || c.republished != 0 || c.Claims < n/50 {
		t.Errorf("counted %+v", c)
	}
	for seq := range int64(n) {
		if got := s.seen.outcomes[seq]; len(got) != 1 || got[0] != broker.Confirmed || s.seen.finals[seq] != 1 || s.seen.first[seq] != 1 {
			t.Fatalf("message %d: outcomes %v, %d final, %d first sends", seq, got, s.seen.finals[seq], s.seen.first[seq])
		}
	}
	if len(s.seen.lags) != n {
		t.Errorf("%d lags", len(s.seen.lags))
	}
	for _, lag := range s.seen.lags {
		if now := s.base.Now(); lag <= 0 || lag > now {
			t.Fatalf("a lag of %v after %v", lag, now)
		}
	}
}

func TestARelayThatDiesAtAnyPointSkipsNothing(t *testing.T) {
	t.Parallel()
	for _, at := range []Point{AfterClaim, AfterPublish, AfterConfirm, AfterMark} {
		t.Run(name(at), func(t *testing.T) {
			t.Parallel()
			s := newStage(t)
			const n, deaths = 500, 8 // more rows than are marked before the last crash
			s.write(0, n)
			for i := range int64(deaths) {
				cfg := s.relayConfig()
				cfg.Batch, cfg.Kill = 20, countdown(at, 1+i%3)
				if err := s.start(cfg).end(s); !errors.Is(err, errKilled) {
					t.Fatalf("death %d: the relay ended with %v", i, err)
				}
			}
			before := s.tracker.Counts()
			s.relayUntilSent()
			c := s.tracker.Counts()
			t.Logf("%+v", c)
			found := s.lying()
			copies := int64(0)
			for seq := range int64(n) {
				if found[seq] == 0 {
					t.Errorf("message %d was skipped", seq)
				}
				if s.seen.accepted[seq] != 1 {
					t.Errorf("message %d was accepted %d times, want once, whatever died", seq, s.seen.accepted[seq])
				}
				copies += int64(found[seq])
			}
			if copies < c.confirmed || copies > c.Published {
				t.Errorf("the queue holds %d copies; %d publishes, %d of them confirmed", copies, c.Published, c.confirmed)
			}
			if c.overlaps != 0 {
				t.Errorf("%d rows were published by two relays at a time", c.overlaps)
			}
			if c.confirmed < n || c.confirmed > n+c.Duplicates {
				t.Errorf("%d confirms of %d rows, with %d duplicates", c.confirmed, n, c.Duplicates)
			}
			if at == AfterConfirm && (c.Duplicates == 0 || (before.marked == 0 && before.confirmed == 0)) {
				t.Errorf("no duplicate after deaths between confirm and mark: %+v", c)
			}
		})
	}
}
