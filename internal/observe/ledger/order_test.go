package ledger_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
)

// drawnLife is the events of one message, by the machine that reports them.
type drawnLife struct {
	due, end time.Duration
	machines [][]func(bundle)
}

// drawLife draws a message that is released or retried up to three times, each time by another worker, and then ends.
func drawLife(r *rand.Rand) drawnLife {
	now := time.Minute
	later := func() time.Duration {
		now += time.Duration(1+r.IntN(50)) * ms
		return now
	}

	due, sent := later(), later()
	machines := [][]func(bundle){{
		func(b bundle) { b.arrive(0, due) },
		func(b bundle) { b.publish(0, sent, broker.Confirmed) },
	}}

	attempts := 1
	for left := r.IntN(4); left >= 0; left-- {
		attempt, delivered, settled := attempts, later(), later()
		var settle func(bundle)
		switch coin := r.IntN(2) == 0; {
		case left > 0 && coin:
			settle = func(b bundle) { b.Released(event.Released{At: settled}) }
		case left > 0:
			settle = func(b bundle) { b.Retried(event.Retried{Tier: "5s", Attempt: attempt, At: settled, Delay: ms}) }
			attempts++
		case coin:
			settle = func(b bundle) { b.Parked(event.Parked{Attempt: attempt, At: settled}) }
		default:
			settle = func(b bundle) { b.Handled(event.Handled{Attempt: attempt, Result: event.Applied, Finished: settled}) }
		}
		machines = append(machines, []func(bundle){func(b bundle) { b.deliver(0, attempt, delivered) }, settle})
	}

	return drawnLife{due: due, end: now, machines: machines}
}

// Each machine reports its events in order, but the lead may get those of different machines in any order.
func TestAges_holdInAnyOrderOfMachines(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		life := drawLife(r)
		want := life.end - life.due
		b := bundle{setup(t).WithClasses(1, func(int64) int { return 0 }, 0)}

		for machines := life.machines; len(machines) > 0; {
			i := r.IntN(len(machines))
			machines[i][0](b)
			machines[i] = machines[i][1:]
			machines = slices.DeleteFunc(machines, func(events []func(bundle)) bool { return len(events) == 0 })

			v := b.View(life.end)
			if oldest := max(v.Unsettled, v.Work, v.Retry, v.Classes[0].Unsettled); oldest > want {
				t.Fatalf("seed %d: a message of %v has the age %v: %+v", seed, want, oldest, v)
			}
		}

		classes := make([]ledger.ClassAge, 1)
		b.TakeEndedByClass(classes)
		if ended := b.TakeEnded(); ended != want || classes[0].Ended != want {
			t.Fatalf("seed %d: it ended at the age %v, and %v in its class; want %v", seed, ended, classes[0].Ended, want)
		}
	}
}

// The producer gives up on a message that the broker has got after all. An earlier one is shed: it is never
// delivered, so its due time must not count.
func TestAges_survivePageCompaction(t *testing.T) {
	t.Parallel()
	const shed, givenUp, due = 2, 7, time.Minute + 7*ms
	b := setup(t)
	for seq := range int64(ledger.PageMessages) {
		at := time.Minute + time.Duration(seq)*ms
		b.arrive(seq, at)
		switch seq {
		case shed:
			b.Shed(seq, at)
		case givenUp:
			b.Settled(event.Settled{Seq: seq, Sent: at, At: at, Outcome: broker.Unknown, Final: true})
		default:
			b.publish(seq, at, broker.Confirmed)
			b.apply(seq)
		}
	}
	if b.LivePages() != 0 {
		t.Fatal("the page is not compacted")
	}

	b.deliver(givenUp, 1, due+5*time.Second)
	b.Released(event.Released{Seq: givenUp, At: due + 5*time.Second})
	if v := b.View(due + 6*time.Second); v.Unsettled != 6*time.Second || v.Work != 6*time.Second {
		t.Errorf("ages %v and %v, want 6s", v.Unsettled, v.Work)
	}

	b.Handled(event.Handled{Seq: givenUp, Attempt: 1, Result: event.Applied, Finished: due + 7*time.Second})
	if ended := b.TakeEnded(); ended != 7*time.Second {
		t.Errorf("it ended at the age %v, want 7s", ended)
	}
}
