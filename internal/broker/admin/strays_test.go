package admin_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

func TestFindStrays_doubtsOnlyWhatMayBeMissing(t *testing.T) {
	t.Parallel()
	const missing, applied = 0, 1
	id := func(run string, seq int64) string { return envelope.Identity{Run: run, Seq: seq}.MessageID(time.Now()) }
	for name, row := range map[string]struct {
		body       string
		own        bool
		incomplete bool
		doubts     int
	}{
		"a missing id":               {body: "[" + id("run", applied) + "," + id("run", missing) + "]", doubts: 1},
		"an applied id":              {body: id("run", applied), own: true},
		"an id of another run":       {body: id("other", missing), own: true},
		"a random id in a new place": {body: "01a2b4a6-90e1-7c3e-8f0c-9b41d27e55a0", own: true, incomplete: true},
		"no id in an old place":      {body: "text"},
	} {
		c, err := admin.FindStrays(t.Context(), admin.ScopeOf("run"), admin.Contents{}, admin.Outputs{}, func(_ context.Context, s *admin.Strays) error {
			s.Add("topic t", row.own, []byte(row.body))
			return nil
		})
		doubts := c.Doubts(func(seq int64) bool { return seq != missing })
		if errors.Is(err, admin.ErrIncomplete) != row.incomplete || len(doubts) != row.doubts {
			t.Errorf("%s: error %v, doubts %q; want %+v", name, err, doubts, row)
		}
	}
}

func TestFindStrays_incompleteIfSearchFails(t *testing.T) {
	t.Parallel()
	_, err := admin.FindStrays(t.Context(), admin.ScopeOf("run"), admin.Contents{}, admin.Outputs{}, func(context.Context, *admin.Strays) error { return context.DeadlineExceeded })
	if !errors.Is(err, admin.ErrIncomplete) {
		t.Errorf("error %v, want %v", err, admin.ErrIncomplete)
	}
}
