package userservice

import (
	"context"
	"time"

	"spillway/internal/observe/completion"
	"spillway/internal/validate/writes"
)

// This file is for a load with several events for each order. A reference run may send them in another
// sequence, so a message's drillSeq is the sequence number that it has in the drill.

// serialWait returns the wait between the messages of a serial reference run, or nil for any other run.
func (ev *evidence) serialWait() func(ctx context.Context, seq int64) bool {
	if ev.turns == nil || ev.WritePairing.Serial == nil {
		return nil
	}
	serial := ev.WritePairing.Serial
	return func(ctx context.Context, seq int64) bool {
		expectsCommit := serial.Committed[ev.WritePairing.Order.DrillSeq(seq)] != nil
		inTime := ev.turns.Await(ctx, seq, expectsCommit)
		serial.GaveUp = !inTime && ctx.Err() == nil
		return inTime
	}
}

// aggregateOf returns a function that maps a message to its order, or nil if each order has a single event.
func (ev *evidence) aggregateOf() writes.AggregateOf {
	if !ev.Profile.ChecksOrder() {
		return nil
	}
	return func(drillSeq int64) int64 {
		order, _ := ev.wiring.Load().OrderVersion(drillSeq)
		return order
	}
}

// inHandOfOrder makes ev.turns group the deliveries by order, and returns commits.Wiring.InHand, which needs that.
func (ev *evidence) inHandOfOrder() func(first int64, at time.Time) []int64 {
	aggregateOf := ev.aggregateOf()
	if ev.turns == nil || aggregateOf == nil {
		return nil
	}
	orderOf := func(seq int64) int64 { return aggregateOf(ev.WritePairing.Order.DrillSeq(seq)) }
	ev.turns.GroupBy(orderOf)
	return func(first int64, at time.Time) []int64 { return ev.turns.InHand(orderOf(first), at) }
}

// cameLate returns a function that reports whether an event came after a newer event of its order, or nil if each
// order has a single event. A drill that compares writes goes by the sequence of the acks. Other runs do not know that
// sequence, and go by the publishes.
func (ev *evidence) cameLate() func(seq int64) bool {
	if !ev.Profile.ChecksOrder() {
		return nil
	}
	aggregates := ev.Profile.Load.Aggregates
	offered := ev.wiring.Messages.Counts().Offered
	precedes := func(a, b int64) bool { return a < b }
	if seen := ev.turns.Turns(); seen != nil {
		precedes = func(a, b int64) bool { return seen.Of[a].Settled > 0 && seen.Of[a].Settled < seen.Of[b].Settled }
	}
	return func(seq int64) bool {
		order, version := ev.wiring.Load().OrderVersion(seq)
		// An order's events are step messages apart, so all lie within reach of seq. With 10 open orders of 3 events,
		// the loop compares message 25 with 5, 15, ... 45.
		step := int64(aggregates.Open)
		reach := step * int64(aggregates.Versions)
		for other := max(seq%step, seq-reach); other < min(offered, seq+reach); other += step {
			if theirOrder, theirVersion := ev.wiring.Load().OrderVersion(other); theirOrder == order && theirVersion > version && precedes(other, seq) {
				return true
			}
		}
		return false
	}
}

// addVersions adds the part that checks the order in which a service applied events, if the profile
// has a query for it.
func (ev *evidence) addVersions() {
	if p := ev.Profile; p.Service.Done.Versions != "" && p.ChecksOrder() {
		ev.wiring.Add(&completion.Versions{
			Queries: ev.service.db.queries(), AllowedStale: p.Expect.OrderViolations,
			OrderVersion: func(seq int64) (int64, int64) { return ev.wiring.Load().OrderVersion(seq) },
			IsBad:        func(seq int64) bool { return ev.wiring.Load().IsBad(seq) },
		})
	}
}
