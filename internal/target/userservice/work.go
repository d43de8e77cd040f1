package userservice

import (
	"context"

	"spillway/internal/observe/statements"
)

// openWork starts to count the work of a service that the run started. That of a running service cannot be
// told from the work of other clients.
func (u *System) openWork(ctx context.Context) {
	if u.Plan.InUse || u.Unobserved {
		return
	}
	c := statements.Config{Load: &u.Profile.Load, Commits: func() int64 { return u.commits.Count() }, Redact: u.Redact, Idle: u.Counts}
	if u.Profile.Service.UsesDatabase() {
		c.DB = u.db.DB
	}
	u.work = statements.Open(ctx, c)
}

// addWork adds the part that counts the work. It must follow the parts that read the commits and the wire.
func (u *System) addWork() {
	if u.work != nil {
		u.work.Clock, u.work.Publishes = u.wiring.Clock, u.recorder.Publishes
		u.wiring.Add(u.work)
	}
}
