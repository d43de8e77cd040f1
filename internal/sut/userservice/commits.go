package userservice

import (
	"context"
	"strings"
	"time"

	"spillway/internal/fault/injector"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/commits"
	"spillway/internal/observe/turns"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/stack"
	"spillway/internal/validate/orders"
)

// openCommits starts to read the commits of a service that uses the run's database. If the server does not
// allow that, the run goes on without them.
func (ev *evidence) openCommits(ctx context.Context) {
	p := ev.Profile
	if !p.ReadsCommits() || ev.Unobserved {
		return
	}
	reader := decoding.Config{
		Database: ev.service.db.runConfig, Pool: ev.service.db.Pool(), Slot: slotName(ev.service.db.name), Owned: ev.OwnDatabase,
		Durable: ev.OwnDatabase && hasFault(p, profile.FaultPostgresStop, profile.FaultPostgresFreeze),
		Standby: ev.OwnDatabase && hasFault(p, profile.FaultCrashAfterCommit, profile.FaultLostCommitResponse),
	}
	if reader.Standby {
		reader.Database.ApplicationName = stack.StandbyName
	}
	var err error
	ev.commits, err = commits.Open(ctx, commits.Config{
		Run: ev.RunID, SetUpAt: ev.service.db.setUpAt, Profile: p, Reader: reader, Keys: ev.Files.BusinessKeys(p), OrderKeys: ev.Files.OrderKeys(p),
		Pairing: ev.WritePairing, JobLimit: ev.JobLimit, KeepsValues: ev.KeepValues != nil, AwaitTransactions: ev.service.db.AwaitTransactions,
	})
	if err != nil {
		ev.commitsUnread = "the service's commits cannot be read: " + err.Error()
		ev.Logf("%s", ev.commitsUnread)
	} else if ev.WritePairing != nil {
		ev.turns = turns.NewLog(ev.service.proxies.tapNamesDeliveries())
	}
}

// slotName replaces what the name of a replication slot cannot have.
func slotName(database string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789", r) {
			return r
		}
		return '_'
	}, strings.ToLower(database))
}

// commitTarget returns what faults at commits act on, or why they cannot.
func (ev *evidence) commitTarget() (target injector.Commits, unavailable string) {
	switch {
	case ev.commits != nil:
		return ev.commits, ""
	case ev.commitsUnread != "":
		return nil, ev.commitsUnread
	default:
		return nil, "the run reads commits only with its observers on, and with {{postgres}} or {{jdbc}} in service.env"
	}
}

// addCommits adds the part that reads the commits, and passes each to followUps and outcomes. Both may be nil.
func (ev *evidence) addCommits(followUps *followUps, outcomes *outcomeCounter) {
	if ev.commits == nil {
		return
	}
	w := &ev.wiring
	ev.commits.Wire(commits.Wiring{
		Clock: w.Clock, Messages: w.Messages, Committed: ev.committed, Rejected: ev.recorder.Rejected, MayDiscard: ev.discards.Allows,
		Transaction: func(tx *attribution.Transaction) {
			followUps.committed(tx)
			outcomes.committed(tx)
		},
		IsBad:        func(seq int64) bool { return w.Load().IsBad(seq) },
		TypeOf:       func(seq int64) int { return w.Load().TypeOf(seq) },
		FirstOfOrder: func(order int64) int64 { return w.Load().FirstOfOrder(order) },
		HasJob:       func() bool { return ev.watcher.Load().Stored(ev.stoppedAt).HasJob() },
		Text:         func(seq int64, due time.Duration) string { return w.Load().Text(seq, due) },
		InHand:       ev.inHandOfOrder(), Failed: ev.turns.Failed,
		Turns: ev.turns.Turns, AggregateOf: ev.aggregateOf(),
	})
	w.Add(ev.commits)
	if ev.turns != nil {
		w.Add(ev.turns)
	}
}

func (ev *evidence) committed(seq int64, at time.Duration, shape string, tx *attribution.Transaction) {
	ev.wiring.Committed(seq, at, shape)
	ev.watcher.Load().Committed(seq, at)
	ev.turns.Committed(seq)
	if ev.service.producer != nil {
		ev.service.producer.Committed(seq, at, &orders.Transaction{Shape: shape, Tables: tx.Tables(), Inserts: tx.Inserts(seq)})
		ev.commits.Forget(seq) // the watcher does not ask for its times
	}
}
