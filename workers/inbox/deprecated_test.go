//go:build servers

package inbox_test

import (
	"errors"
	"testing"

	"spillway/internal/event"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/workers/inbox"
)

func TestArraysSend(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, plenty)
	arrays := must.Get(inbox.NewArrays([]inbox.Claim{claim(1), claim(2)}))(t)
	must.Do(t, arrays.Send(t.Context(), db.Pool()))
	if err := arrays.Send(t.Context(), db.Pool()); !errors.Is(err, inbox.ErrNotApplied) {
		t.Errorf("second Send = %v, want ErrNotApplied", err)
	}
	b := &bench{T: t, db: db, inbox: inbox.NewStatement(db.Pool())}
	b.want(claim(2), event.Duplicate)
}
