package userservice

import (
	"context"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/fault/injector"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/commits"
	"spillway/internal/observe/statements"
	"spillway/internal/observe/turns"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/validate/orders"
	"spillway/internal/validate/writes"
)

// openCommits starts to read the commits of a service that uses the run's database. If the server does not
// allow that, the run goes on without them.
func (u *System) openCommits(ctx context.Context) {
	p := u.Profile
	if !p.ReadsCommits() || u.Unobserved {
		return
	}
	has := func(kinds ...string) bool {
		return slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return slices.Contains(kinds, f.Kind) })
	}
	reader := decoding.Config{
		Database: u.db.runConfig, Pool: u.db.Pool(), Slot: slotName(u.db.name), Owned: u.OwnDatabase,
		Durable: u.OwnDatabase && has(profile.FaultPostgresStop, profile.FaultPostgresFreeze),
		Standby: u.OwnDatabase && has(profile.FaultCrashAfterCommit, profile.FaultLostCommitResponse),
	}
	if reader.Standby {
		reader.Database.ApplicationName = stack.StandbyName
	}
	var err error
	u.commits, err = commits.Open(ctx, commits.Config{
		Run: u.RunID, SetUpAt: u.setUpAt, Profile: p, Reader: reader, Keys: u.Files.BusinessKeys(p), OrderKeys: u.Files.OrderKeys(p),
		Pairing: u.Pairing, JobLimit: u.JobLimit, KeepsValues: u.KeepValues != nil, AwaitTransactions: u.db.AwaitTransactions,
	})
	if err != nil {
		u.commitsUnread = "the service's commits cannot be read: " + err.Error()
		u.Logf("%s", u.commitsUnread)
	} else if u.Pairing != nil {
		u.turns = turns.NewLog(u.tap != nil && u.tapNamesDeliveries())
	}
}

// serialWait returns the wait between the messages of a serial reference run, or nil for any other run.
func (u *System) serialWait() func(ctx context.Context, seq int64) bool {
	if u.turns == nil || u.Pairing.Serial == nil {
		return nil
	}
	serial := u.Pairing.Serial
	return func(ctx context.Context, seq int64) bool {
		inTime := u.turns.Await(ctx, seq, serial.Committed[u.Pairing.Order.Content(seq)] != nil)
		serial.GaveUp = !inTime && ctx.Err() == nil
		return inTime
	}
}

// aggregateOf returns the order that each message is an event of, or nil if each order has one.
func (u *System) aggregateOf() writes.AggregateOf {
	if !u.Profile.ChecksOrder() {
		return nil
	}
	return func(content int64) int64 {
		order, _ := u.wiring.Load().OrderVersion(content)
		return order
	}
}

// inHandOfOrder implements commits.Wiring.InHand.
func (u *System) inHandOfOrder() func(first int64, at time.Time) []int64 {
	aggregateOf := u.aggregateOf()
	if u.turns == nil || aggregateOf == nil {
		return nil
	}
	orderOf := func(seq int64) int64 { return aggregateOf(u.Pairing.Order.Content(seq)) }
	u.turns.GroupBy(orderOf)
	return func(first int64, at time.Time) []int64 { return u.turns.InHand(orderOf(first), at) }
}

// slotName replaces what the name of a replication slot cannot have.
func slotName(database string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToLower(database))
}

// commitTarget returns what faults at commits act on, or why they cannot.
func (u *System) commitTarget() (target injector.Commits, unavailable string) {
	switch {
	case u.commits != nil:
		return u.commits, ""
	case u.commitsUnread != "":
		return nil, u.commitsUnread
	default:
		return nil, "the run reads commits only with its observers on, and with {{postgres}} or {{jdbc}} in service.env"
	}
}

// addCommits adds the part that reads the commits. It must finish before the watcher's last poll.
func (u *System) addCommits() {
	if u.commits == nil {
		return
	}
	w := &u.wiring
	u.commits.Wire(commits.Wiring{
		Clock: w.Clock, Messages: w.Messages, Committed: u.committed, Rejected: u.recorder.Rejected,
		Transaction:  u.transactionCommitted,
		IsBad:        func(seq int64) bool { return w.Load().IsBad(seq) },
		TypeOf:       func(seq int64) int { return w.Load().TypeOf(seq) },
		FirstOfOrder: func(order int64) int64 { return w.Load().FirstOfOrder(order) },
		HasJob:       func() bool { return u.watcher.Load().Stored(u.stoppedAt).HasJob() },
		Text:         func(seq int64, due time.Duration) string { return w.Load().Text(seq, due) },
		InHand:       u.inHandOfOrder(), Failed: u.turns.Failed,
		Turns: u.turns.Turns, AggregateOf: u.aggregateOf(),
	})
	w.Add(u.commits)
	if u.turns != nil {
		w.Add(u.turns)
	}
}

func (u *System) transactionCommitted(tx *attribution.Transaction) {
	u.followUps.Load().committed(tx)
	u.outcomes.committed(tx)
}

func (u *System) committed(seq int64, at time.Duration, shape string, tx *attribution.Transaction) {
	u.wiring.Committed(seq, at, shape)
	u.watcher.Load().Committed(seq, at)
	u.turns.Committed(seq)
	if u.producer != nil {
		u.producer.Committed(seq, at, &orders.Transaction{Shape: shape, Tables: tx.Tables(), Inserts: tx.Inserts(seq)})
		u.commits.Forget(seq) // the watcher does not ask for its times
	}
}

// unchecked reports whether the run does not know, so far, which messages the service has handled.
func (u *System) unchecked() bool {
	return u.Profile.Unchecked() && !u.commits.Names() && !u.effects.Load().Names()
}

// mayIgnoreRest reports whether a drain need not wait for the messages that no commit has named. The service
// may mean to ignore them, so a run without faults waits only until it has stopped finishing any.
func (u *System) mayIgnoreRest() bool {
	p := u.Profile
	if !p.Service.MayIgnore() || p.SendsRequests() || len(p.Faults)+len(p.Load.Bad) > 0 || p.Service.Dependency.Refused() > 0 || p.Expect.WithoutEffect != nil {
		return false
	}
	if u.watcher.Load().CountUnresolved(u.Effects.Known().HasEffects) > 0 {
		return false
	}
	last := u.watcher.Load().LastHandled()
	return last > 0 && u.wiring.Clock.Now()-last >= result.StallTime
}

// awaitLateWork waits, up to drain.timeout, for what a job or a relay does after the acks.
func (u *System) awaitLateWork(ctx context.Context, facts *lifecycle.Facts) {
	const jobPoll = 250 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, u.Profile.Drain.Timeout)
	defer cancel()
	for u.commits != nil && u.commits.AwaitsJob(u.wiring.Clock.Now()-facts.OfferedUntil) && facts.Drained && ctx.Err() == nil {
		broker.Wait(ctx, jobPoll)
	}
	u.effects.Load().Await(ctx, facts.Drained)
}

// awaitQuiet waits for the writes that follow the acks, if they are to be compared.
func (u *System) awaitQuiet(ctx context.Context, facts *lifecycle.Facts) {
	if u.commits == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, u.Profile.Drain.Timeout)
	defer cancel()
	for drained := time.Now(); !u.commits.Quiet(drained) && facts.Drained; {
		if !broker.Wait(ctx, ackPoll) {
			return
		}
	}
}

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
		u.work.Clock = u.wiring.Clock
		u.work.Publishes = u.recorder.Publishes
		u.wiring.Add(u.work)
	}
}
