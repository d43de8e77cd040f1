//go:build all

package growth

import (
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/livefeed"
	"spillway/internal/observe/storm"
	"spillway/internal/report/live"
	"spillway/internal/validate/account"
)

// ofRuns are inputs of a run in progress.
func ofRuns() []input {
	return []input{
		{name: "messages, one of them never settled", usual: 100_000, keeps: 1, begin: run(0)},
		{name: "messages, 1 % of them parked", usual: 100_000, keeps: 4, begin: run(100)},
		{name: "pending retries, sampled ten times a second", usual: 500_000, keeps: 40, begin: retries},
		{name: "seconds of samples in a run with faults", usual: 36_000, keeps: 300, begin: samples},
		{name: "seconds of a run on the live page", usual: 36_000, keeps: 1, begin: livePage},
	}
}

const (
	interval  = time.Millisecond // between two messages
	viewEvery = 100              // messages, so that there are ten views a second
)

// run reports messages to a run's observers, and then computes the account. It parks one in every
// `parked` messages, or none for 0.
func run(parked int64) func(*testing.T, int) func() any {
	return func(t *testing.T, n int) func() any {
		return func() any {
			l, set := ledger.New([]string{"5s"}, 0, 0), latency.NewSet()
			load, work := event.Load{l, set}, event.Work{l, set}
			for seq := range int64(n) {
				at := time.Duration(seq) * interval
				load.Arrived(event.Arrival{Seq: seq, Scheduled: at})
				load.Sent(event.Sent{Seq: seq, Scheduled: at, At: at})
				load.Settled(event.Settled{Seq: seq, Scheduled: at, Sent: at, At: at + interval, Outcome: broker.Confirmed, Final: true})
				work.Delivered(event.Delivered{Seq: seq, Attempt: 1, At: at + interval})
				switch {
				case seq == 0: // it has no further events
				case parked > 0 && seq%parked == 0:
					work.Parked(event.Parked{Seq: seq, Attempt: 1, Reason: "permanent", At: at + interval})
				default:
					work.Handled(event.Handled{Seq: seq, Attempt: 1, Scheduled: at, Started: at, Finished: at + 2*interval, Result: event.Applied})
				}
				if seq%viewEvery == 0 {
					l.View(at)
				}
			}
			truth := truthOf(int64(n), parked, l.Span())
			account := l.Account(truth)
			check(t, account.Balance())
			return []any{l, set, truth}
		}
	}
}

// truthOf returns what an audit would find for these messages.
func truthOf(n, parked, span int64) *account.Truth {
	truth := account.NewTruth(span)
	for seq := int64(1); seq < n; seq++ {
		if parked == 0 || seq%parked != 0 {
			truth.Claimed(seq)
		}
	}
	for seq := int64(1); seq < n; seq++ {
		if parked > 0 && seq%parked == 0 {
			truth.Stored(seq, account.InParking)
		} else {
			truth.Effects(seq, 1, 0)
		}
	}
	return truth
}

// retries has messages wait in a tier.
func retries(_ *testing.T, n int) func() any {
	return func() any {
		l := ledger.New([]string{"5s"}, 0, 0)
		for seq := range int64(n) {
			l.Arrived(event.Arrival{Seq: seq})
			l.Settled(event.Settled{Seq: seq, Outcome: broker.Confirmed, Final: true})
			l.Delivered(event.Delivered{Seq: seq, Attempt: 1})
			l.Retried(event.Retried{Seq: seq, Attempt: 1, Tier: "5s", Delay: time.Hour})
		}
		for i := range 100 {
			l.View(time.Duration(i) * viewEvery * interval)
		}
		return l
	}
}

// samples feeds samples of a path's state to a storm recorder.
func samples(_ *testing.T, n int) func() any {
	return func() any {
		r := storm.NewRecorder(time.Second)
		for i := range n * int(time.Second/(viewEvery*interval)) {
			at := time.Duration(i) * viewEvery * interval
			r.Arrived(event.Arrival{Scheduled: at})
			r.Sample(storm.Sample{At: at, Age: interval})
		}
		end := time.Duration(n) * time.Second
		storm.AnalyseAll(r.Series(), []storm.Window{{Start: end / 2, End: end/2 + time.Second, LoadEnd: end, RunEnd: end}})
		return r
	}
}

// livePage gives the live page the steps of a run.
func livePage(_ *testing.T, n int) func() any {
	return func() any {
		page := live.NewPage()
		for i := range n * livefeed.StepsPerSecond {
			page.Add(livefeed.Step{At: float64(i) / livefeed.StepsPerSecond, Tiers: []int{0}})
		}
		return page
	}
}
