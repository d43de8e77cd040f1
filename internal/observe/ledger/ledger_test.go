package ledger_test

import (
	"errors"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/account"
)

const ms = time.Millisecond

type bundle struct{ *ledger.Ledger }

func setup(t *testing.T) bundle {
	t.Helper()
	return bundle{ledger.New([]string{"5s", "30s"}, 0, 0)}
}

func (b bundle) arrive(seq int64, at time.Duration) {
	b.Arrived(event.Arrival{Seq: seq, Scheduled: at})
}

func (b bundle) publish(seq int64, at time.Duration, o broker.Outcome) {
	b.Sent(event.Sent{Seq: seq, At: at})
	b.settle(seq, at, o)
}

func (b bundle) settle(seq int64, sent time.Duration, o broker.Outcome) {
	final := o == broker.Confirmed || o == broker.Returned
	b.Settled(event.Settled{Seq: seq, Sent: sent, At: sent + ms, Outcome: o, Final: final})
}

func (b bundle) confirmed(seq int64, at time.Duration) {
	b.arrive(seq, at)
	b.publish(seq, at, broker.Confirmed)
}

func (b bundle) deliver(seq int64, attempt int, at time.Duration) {
	b.Delivered(event.Delivered{Seq: seq, Attempt: attempt, At: at})
}

func (b bundle) apply(seq int64) { b.Handled(event.Handled{Seq: seq, Result: event.Applied}) }

func TestTakeEnded_hasAgesBetweenViews(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.confirmed(0, 10*ms)
	b.confirmed(1, 20*ms)
	b.Handled(event.Handled{Seq: 0, Result: event.Applied, Finished: 40 * ms})
	b.Handled(event.Handled{Seq: 0, Result: event.Duplicate, Finished: 900 * ms})
	first := b.TakeEnded()
	b.Parked(event.Parked{Seq: 1, At: 45 * ms})
	if second, third := b.TakeEnded(), b.TakeEnded(); first != 30*ms || second != 25*ms || third != 0 {
		t.Errorf("ages %v, %v and %v; want 30ms, 25ms and none", first, second, third)
	}
}

func TestView_ages(t *testing.T) {
	t.Parallel()
	b := setup(t)
	wantAges := func(at time.Duration, work, retry, unsettled, parking time.Duration) {
		t.Helper()
		v := b.View(at)
		if v.Work != work || v.Retry != retry || v.Unsettled != unsettled || v.Parking != parking {
			t.Fatalf("at %v: work %v retry %v unsettled %v parking %v, want %v %v %v %v",
				at, v.Work, v.Retry, v.Unsettled, v.Parking, work, retry, unsettled, parking)
		}
	}
	b.arrive(0, 10*ms)
	wantAges(30*ms, 0, 0, 20*ms, 0)
	b.publish(0, 40*ms, broker.Confirmed)
	wantAges(50*ms, 10*ms, 0, 40*ms, 0)
	b.deliver(0, 1, 60*ms)
	wantAges(70*ms, 0, 0, 60*ms, 0)
	b.Retried(event.Retried{Seq: 0, Attempt: 1, Tier: "30s", Delay: 100 * ms, At: 80 * ms})
	wantAges(100*ms, 0, 20*ms, 90*ms, 0)
	if v := b.View(100 * ms); v.Tiers["30s"] != 20*ms || v.Tiers["5s"] != 0 || v.RetryDebt != 1 || v.InTier["30s"] != 1 {
		t.Fatalf("tiers %v, debt %d, in tier %v", v.Tiers, v.RetryDebt, v.InTier)
	}
	wantAges(200*ms, 20*ms, 0, 190*ms, 0) // its tier's delay expired at 180 ms
	b.deliver(0, 2, 210*ms)
	wantAges(220*ms, 0, 0, 210*ms, 0)
	b.Released(event.Released{Seq: 0, At: 230 * ms})
	wantAges(240*ms, 60*ms, 0, 230*ms, 0) // back in the work queue, where it has been since 180 ms
	b.deliver(0, 2, 250*ms)
	b.Parked(event.Parked{Seq: 0, At: 260 * ms})
	wantAges(300*ms, 0, 0, 0, 40*ms)
	b.Redriven(0, 310*ms) // restarts its ages
	wantAges(320*ms, 10*ms, 0, 10*ms, 0)
	b.deliver(0, 1, 330*ms)
	wantAges(340*ms, 0, 0, 30*ms, 0)
	b.apply(0)
	wantAges(400*ms, 0, 0, 0, 0)
}

func TestView_parkingAge(t *testing.T) {
	t.Parallel()
	b := bundle{ledger.New(nil, time.Second, 0)}
	for seq := range int64(4) {
		b.confirmed(seq, 0)
		b.Parked(event.Parked{Seq: seq, At: time.Duration(seq+1) * 100 * ms})
	}
	b.Redriven(1, 500*ms)
	b.Parked(event.Parked{Seq: 1, At: 600 * ms})
	for _, step := range []struct{ at, want time.Duration }{
		{1000 * ms, 900 * ms},
		{1150 * ms, 850 * ms}, // the first has expired, and the second has left: the third is the oldest
		{1350 * ms, 950 * ms},
		{1450 * ms, 850 * ms}, // parked again at 600 ms
		{1650 * ms, 0},
	} {
		if v := b.View(step.at); v.Parking != step.want {
			t.Errorf("at %v: oldest %v, want %v", step.at, v.Parking, step.want)
		}
	}
}

func TestView_reopenedPage(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for seq := range int64(ledger.PageMessages) {
		b.confirmed(seq, 0)
		if seq == 7 {
			b.Parked(event.Parked{Seq: seq, Attempt: 3, At: ms})
		} else {
			b.apply(seq)
		}
	}
	if v := b.View(time.Second); b.LivePages() != 0 || v.Unsettled != 0 {
		t.Fatalf("%d pages are live, %v unsettled: want none", b.LivePages(), v.Unsettled)
	}
	b.Redriven(7, time.Second)
	if v := b.View(1500 * ms); v.Backlog != 1 || v.Work != 500*ms || v.Unsettled != 500*ms || v.Parking != 0 {
		t.Fatalf("%+v, want one message that is 500 ms old", v)
	}
	b.deliver(7, 1, 1510*ms)
	b.Parked(event.Parked{Seq: 7, Attempt: 3, At: 1520 * ms})
	b.Redriven(7, 1530*ms)
	if v := b.View(1550 * ms); v.Backlog != 1 {
		t.Fatalf("backlog %d, want the message that was redriven twice between two scans", v.Backlog)
	}
	b.deliver(7, 1, 1600*ms)
	b.apply(7)
	if v := b.View(2 * time.Second); v.Unsettled != 0 || v.Held != 0 {
		t.Fatalf("%+v, want nothing", v)
	}
	if n := b.Counts().RetriesPerMessage; n[2] != 1 || n[0] != ledger.PageMessages-1 {
		t.Fatalf("retries per message %v, want each message once, by its first end", n)
	}
}

func TestAccount_lostAfterFailedReplay(t *testing.T) {
	t.Parallel()
	for _, o := range []broker.Outcome{broker.Returned, broker.Nacked, broker.Unknown} {
		for _, others := range []int64{0, ledger.PageMessages} { // the others fill the page, so it is compacted
			b := setup(t)
			b.confirmed(0, 0)
			b.deliver(0, 1, ms)
			b.Risked(0, ms)
			b.Released(event.Released{Seq: 0, At: 2 * ms}) // its worker died
			for seq := int64(1); seq < others; seq++ {
				b.confirmed(seq, 0)
				b.apply(seq)
			}
			b.Sent(event.Sent{Republish: true})
			b.Settled(event.Settled{Outcome: o, Replay: true, Final: true})
			truth := account.NewTruth(b.Span())
			for seq := int64(1); seq < others; seq++ {
				truth.Effects(seq, 1, 0)
			}
			a := b.Account(truth)
			if a.Lost != 1 || a.Confirmed != max(1, others) || a.Validate() != nil {
				t.Errorf("%v: %d confirmed, %d lost, %v; want %d and 1", o, a.Confirmed, a.Lost, a.Validate(), max(1, others))
			}
			if v := b.View(time.Second); v.Backlog+v.Held != 0 || v.Unsettled != 0 {
				t.Errorf("%v: a lost message is still outstanding: %+v", o, v)
			}
		}
	}
}

func TestAccount_redrivenCannotExpire(t *testing.T) {
	t.Parallel()
	b := bundle{ledger.New(nil, time.Second, 0)}
	for seq := range int64(2) {
		b.confirmed(seq, 0)
		b.Parked(event.Parked{Seq: seq, At: ms})
	}
	b.Redriven(1, 2*ms)
	truth := account.NewTruth(b.Span())
	b.Expired(2*time.Second, truth.Expirable)
	if a := b.Account(truth); a.Expired != 1 || a.Lost != 1 {
		t.Fatalf("%d expired, %d lost; want the first expired in parking, and the second lost after it", a.Expired, a.Lost)
	}
}

func TestView_oldestAcrossPages(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for seq := range int64(10_000) {
		b.confirmed(seq, time.Duration(seq)*ms)
	}
	for seq := range int64(10_000) {
		if seq != 5_001 && seq != 9_000 {
			b.apply(seq)
		}
	}
	if v := b.View(10_000 * ms); v.Work != 4_999*ms || v.Backlog != 2 {
		t.Fatalf("work age %v backlog %d, want 4.999s and 2", v.Work, v.Backlog)
	}
	b.apply(5_001)
	if v := b.View(10_000 * ms); v.Work != 1_000*ms || v.Backlog != 1 {
		t.Fatalf("work age %v backlog %d, want 1s and 1", v.Work, v.Backlog)
	}
}

func TestView_deliveryBeforeConfirm(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.arrive(0, 0)
	b.Sent(event.Sent{Seq: 0, At: ms})
	b.deliver(0, 1, 2*ms)
	b.apply(0)
	b.settle(0, ms, broker.Confirmed)
	if v := b.View(time.Second); v.Unsettled != 0 || v.Work != 0 || v.Pending != 0 {
		t.Fatalf("a settled message is still seen: %+v", v)
	}
}

func TestView_releasedAgesFromSend(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.arrive(0, 100*ms)
	b.deliver(0, 1, 402*ms)
	b.settle(0, 400*ms, broker.Confirmed)
	b.Released(event.Released{Seq: 0, At: 500 * ms})
	if v := b.View(time.Second); v.Work != 600*ms || v.Unsettled != 900*ms {
		t.Fatalf("in the queue for %v, unsettled for %v; want 600ms since it was sent, and 900ms since it was due", v.Work, v.Unsettled)
	}
}

func TestView_agesFromConfirmedPublish(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.arrive(0, 100*ms)
	b.publish(0, 200*ms, broker.Nacked)
	b.Sent(event.Sent{Seq: 0, At: 400 * ms, Republish: true})
	b.deliver(0, 1, 402*ms) // before its confirm is seen
	b.settle(0, 400*ms, broker.Confirmed)
	b.Released(event.Released{Seq: 0, At: 500 * ms})
	if v := b.View(time.Second); v.Work != 600*ms {
		t.Fatalf("in the queue for %v, want 600ms since the second publish", v.Work)
	}
}

func TestView_deliveryBeforeRetried(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.confirmed(0, 0)
	b.deliver(0, 1, ms)
	b.deliver(0, 2, 5*ms)
	b.Retried(event.Retried{Seq: 0, Attempt: 1, Tier: "5s", Delay: 2 * ms, At: 4 * ms})
	if v := b.View(6 * ms); v.RetryDebt != 0 || v.Held != 1 {
		t.Fatalf("debt %d held %d, want 0 and 1", v.RetryDebt, v.Held)
	}
}

func TestCounts_retriesPerMessage(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for seq, attempts := range []int{1, 3, 3, 200} {
		b.confirmed(int64(seq), 0)
		for a := range attempts {
			b.deliver(int64(seq), a+1, ms)
		}
		b.apply(int64(seq))
		b.Handled(event.Handled{Seq: int64(seq), Result: event.Duplicate})
	}
	got := b.Counts().RetriesPerMessage
	if got[0] != 1 || got[2] != 2 || got[64] != 1 || len(got) != 3 {
		t.Fatalf("retries per message %v, want 0:1 2:2 64:1", got)
	}

	const looping, undelivered = 4, 5
	b.confirmed(looping, 0)
	b.confirmed(undelivered, 0)
	b.deliver(looping, 13, ms)
	if got := b.RetriesOfAll(); got[0] != 1 || got[12] != 1 || len(got) != 4 {
		t.Errorf("with the unfinished messages: %v, want 12:1 as well", got)
	}
}

func TestLedger_foreignEvents(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.deliver(-1, 1, 0)
	b.deliver(1<<60, 1, 0)
	b.Parked(event.Parked{Seq: -1, At: 0})
	if c := b.Counts(); c.Delivered != 2 || c.Parked != 1 || c.Distinct != 0 {
		t.Fatalf("counts %+v", c)
	}
	if b.Span() != 0 {
		t.Fatalf("span %d, want 0", b.Span())
	}
}

// TestAccount_conservesUnderAnyInterleaving emits random events from several goroutines, and
// expects the account to have every message where the truth says it is.
func TestAccount_conservesUnderAnyInterleaving(t *testing.T) {
	t.Parallel()
	const messages, goroutines = 12_000, 4
	b := setup(t)
	var group sync.WaitGroup
	for g := range goroutines {
		group.Go(func() {
			r := rand.New(rand.NewPCG(7, uint64(g)))
			for seq := int64(g); seq < messages; seq += goroutines {
				b.live(seq, r)
			}
		})
	}
	group.Wait()
	truth := account.NewTruth(b.Span())
	want := map[string]int64{}
	for seq := range int64(messages) {
		want[fillTruth(truth, seq)]++
	}
	a := b.Account(truth)
	must.Do(t, a.Validate())
	if a.Offered != messages || a.Applied != want["applied"] || a.Refused != want["refused"] || a.Parked != want["parked"] ||
		a.Queued != want["queued"] || a.Expired != want["expired"] {
		t.Fatalf("account %+v, want %v", a, want)
	}
	if a.Lost+a.NeverSent != want["nowhere"] {
		t.Fatalf("lost %d + never sent %d, want %d together", a.Lost, a.NeverSent, want["nowhere"])
	}
}

// live emits a random life cycle for one message.
func (b bundle) live(seq int64, r *rand.Rand) {
	b.arrive(seq, 0)
	if seq%6 == 4 {
		b.publish(seq, 0, broker.Confirmed)
		b.Parked(event.Parked{Seq: seq})
		return
	}
	if r.IntN(10) == 0 {
		b.Shed(seq, ms)
		return
	}
	b.publish(seq, 0, broker.Outcome(1+r.IntN(4)))
	for r.IntN(3) == 0 {
		b.Sent(event.Sent{Seq: seq, Republish: true})
		b.settle(seq, 0, broker.Confirmed)
	}
	for attempt := 1; r.IntN(2) == 0; attempt++ {
		b.deliver(seq, attempt, 0)
		b.Retried(event.Retried{Seq: seq, Attempt: attempt, Tier: "5s"})
	}
	switch r.IntN(3) {
	case 0:
		b.apply(seq)
	case 1:
		b.Parked(event.Parked{Seq: seq})
	}
}

// fillTruth records a location chosen by the sequence number, and returns the expected final state.
func fillTruth(t *account.Truth, seq int64) string {
	switch seq % 6 {
	case 0:
		t.Claimed(seq)
		t.Effects(seq, 1, 0)
		return "applied"
	case 1:
		t.Claimed(seq)
		t.Effects(seq, 0, 1)
		return "refused"
	case 2:
		t.Stored(seq, account.InParking)
		return "parked"
	case 3:
		t.Stored(seq, account.InTier)
		return "queued"
	case 4:
		t.Expirable(seq)
		return "expired"
	default:
		return "nowhere"
	}
}

func TestAccount_Violations(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name       string
		tell       func(*account.Truth)
		want       string
		notAudited int64
	}{
		{"a confirmed message that is nowhere is lost", func(*account.Truth) {}, result.CodeLost, 0},
		{"two rows in the effect log are a duplicate effect", func(tr *account.Truth) {
			tr.Claimed(0)
			tr.Effects(0, 2, 0)
		}, result.CodeDuplicateEffects, 0},
		{"an effect and a refusal of one message are a duplicate effect", func(tr *account.Truth) {
			tr.Claimed(0)
			tr.Effects(0, 1, 1)
		}, result.CodeDuplicateEffects, 0},
		{"a claim without an effect is a missing effect, wherever the message is", func(tr *account.Truth) {
			tr.Claimed(0)
			tr.Stored(0, account.InWork)
		}, result.CodeMissingEffects, 0},
		{"a missing effect is proved even if the queues were not read", func(tr *account.Truth) {
			tr.Claimed(0)
			tr.Unaudited("the queues")
		}, result.CodeMissingEffects, 1},
		{"a duplicate effect is proved even if the database was only partly read", func(tr *account.Truth) {
			tr.Effects(0, 2, 0)
			tr.UnreadDatabase("unreachable")
		}, result.CodeDuplicateEffects, 0},
		{"a missing effect is not proved if the database was not read", func(tr *account.Truth) {
			tr.Claimed(0)
			tr.UnreadDatabase("unreachable")
		}, "", 1},
		{"a loss is not proved if the database was not read", func(tr *account.Truth) { tr.UnreadDatabase("unreachable") }, "", 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.confirmed(0, 0)
			truth := account.NewTruth(b.Span())
			tt.tell(truth)
			a := b.Account(truth)
			broken := a.Violations(&profile.Expect{})
			if (tt.want == "") != (len(broken) == 0) || len(broken) > 1 || (len(broken) == 1 && broken[0].Code != tt.want) || a.NotAudited != tt.notAudited {
				t.Fatalf("broken %v, %d not audited; want %v and %d", broken, a.NotAudited, tt.want, tt.notAudited)
			}
			if allowed := a.Violations(&profile.Expect{Lost: 1, DuplicateEffects: 1, MissingEffects: 1}); allowed != nil {
				t.Fatalf("declared, yet reported: %v", allowed)
			}
		})
	}
}

func TestAccount_unconfirmedIsNotLost(t *testing.T) {
	t.Parallel()
	for _, o := range []broker.Outcome{broker.Returned, broker.Nacked, broker.Unknown} {
		b := setup(t)
		b.arrive(0, 0)
		b.publish(0, 0, o)
		a := b.Account(account.NewTruth(b.Span()))
		if a.Lost != 0 || a.NeverSent != 1 || a.Confirmed != 0 {
			t.Errorf("%v: lost %d, never sent %d", o, a.Lost, a.NeverSent)
		}
	}
}

func TestAccount_overlap(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.confirmed(0, 0)
	truth := account.NewTruth(b.Span())
	truth.Claimed(0)
	truth.Effects(0, 1, 0)
	truth.Stored(0, account.InParking)
	a := b.Account(truth)
	if a.Applied != 1 || a.Parked != 0 || a.Overlaps != 1 || len(a.Violations(&profile.Expect{})) != 0 {
		t.Fatalf("account %+v", a)
	}
}

func TestAccount_unreadableMessages(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name                     string
		kept                     int64
		lost, queued, notAudited int64
	}{
		{"no unreadable messages", 0, 3, 0, 0},
		{"fewer than are waiting", 1, 2, 1, 0},
		{"as many as are waiting", 2, 1, 2, 0},
		{"more than are waiting: the third is inconclusive", 3, 0, 2, 1},
		{"more than are missing: copies may hide a loss", 4, 0, 0, 3},
	}
	for _, tt := range tests {
		b := setup(t)
		for seq := range int64(3) { // the last one was never delivered
			b.confirmed(seq, 0)
			if seq < 2 {
				b.deliver(seq, 1, 0)
			}
		}
		b.Retried(event.Retried{Seq: 0, Attempt: 1, Tier: "5s", Delay: time.Minute})
		b.Released(event.Released{Seq: 1, At: 0}) // its handler died, and the delivery limit took it
		truth := account.NewTruth(b.Span())
		truth.Unreadable(tt.kept)
		a := b.Account(truth)
		if a.Lost != tt.lost || a.Queued != tt.queued || a.NotAudited != tt.notAudited || a.Balance() != nil {
			t.Errorf("%s: lost %d, queued %d, not audited %d, balance %v; want %d, %d, %d and none", tt.name, a.Lost, a.Queued, a.NotAudited, a.Balance(),
				tt.lost, tt.queued, tt.notAudited)
		}
		if valid := a.Validate() == nil; valid != (tt.notAudited == 0) {
			t.Errorf("%s: Validate: %v", tt.name, a.Validate())
		}
	}
}

func TestValidate_unauditedPlace(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.confirmed(0, 0)
	truth := account.NewTruth(b.Span())
	truth.Effects(0, 1, 0)
	truth.Unaudited("the parking queue")
	a := b.Account(truth)
	if err := a.Validate(); !errors.Is(err, account.ErrUnaudited) {
		t.Fatalf("Validate: %v, want ErrUnaudited", err)
	}
}

func TestAccount_Balance(t *testing.T) {
	t.Parallel()
	for name, a := range map[string]account.Account{
		"outcomes":  {Offered: 2, Confirmed: 1, Applied: 2, Publishes: 2},
		"fates":     {Offered: 2, Confirmed: 2, Applied: 1, Publishes: 2},
		"publishes": {Offered: 2, Confirmed: 2, Applied: 2, Publishes: 5, Republished: 1},
	} {
		if err := a.Balance(); !errors.Is(err, account.ErrUnbalanced) {
			t.Errorf("%s: %v, want ErrUnbalanced", name, err)
		}
	}
}

func TestAccount_foreign(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.confirmed(0, 0)
	truth := account.NewTruth(b.Span())
	truth.Effects(0, 1, 0)
	truth.Effects(5, 1, 0)
	truth.Effects(-1, 1, 0)
	truth.Claimed(1 << 40)
	a := b.Account(truth)
	if a.Foreign != 3 || a.Offered != 1 || a.Applied != 1 {
		t.Fatalf("account %+v, want 3 foreign", a)
	}
}

// TestLedger_compactsSettledPages checks the memory bound: a settled page keeps one byte per
// message, or one in total if all ended alike. The last page has one message that differs.
func TestLedger_compactsSettledPages(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const messages = 3 * ledger.PageMessages
	for seq := range int64(messages - 1) {
		b.confirmed(seq, 0)
		b.apply(seq)
	}
	b.arrive(messages-1, 0)
	b.Shed(messages-1, 0)
	if kept, want := b.CompactBytes(), messages/ledger.PageMessages-1+ledger.PageMessages; kept != want {
		t.Errorf("%d bytes are kept, want one for each page and %d for the last", kept, ledger.PageMessages)
	}
	if live := b.LivePages(); live != 0 {
		t.Fatalf("%d pages still hold records of settled messages", live)
	}
	a := b.Account(func() *account.Truth {
		truth := account.NewTruth(b.Span())
		for seq := range int64(messages - 1) {
			truth.Effects(seq, 1, 0)
		}
		return truth
	}())
	if a.Confirmed != messages-1 || a.Applied != messages-1 || a.Shed != 1 {
		t.Fatalf("compaction changed the account: %+v", a)
	}
}

// TestView_skipsSettledPages includes an early message that never finishes, and messages that are
// redriven.
func TestView_skipsSettledPages(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const pages, messages = 20, 20 * ledger.PageMessages
	for seq := range int64(messages) {
		b.confirmed(seq, 0)
		switch {
		case seq == 0: // never finishes
		case seq%ledger.PageMessages < 3:
			b.Parked(event.Parked{Seq: seq})
		default:
			b.apply(seq)
		}
	}
	check := func(messages, pages int) {
		t.Helper()
		if v := b.View(time.Second); v.Backlog+v.Held != messages || b.ActivePages() != pages {
			t.Fatalf("%d messages left and %d pages scanned; want %d and %d", v.Backlog+v.Held, b.ActivePages(), messages, pages)
		}
	}
	check(1, 1)
	for page := range int64(pages) {
		b.Redriven(page*ledger.PageMessages+1, time.Second)
		b.Redriven(page*ledger.PageMessages+2, time.Second)
	}
	check(1+2*pages, pages)
	for page := range int64(pages) {
		b.deliver(page*ledger.PageMessages+1, 1, time.Second)
		b.apply(page*ledger.PageMessages + 1)
	}
	check(1+pages, pages)
	for page := range int64(pages) {
		b.apply(page*ledger.PageMessages + 2)
	}
	check(1, 1)
}

// TestLedger_pageTableGrowsLinearly guards against copying the table for each new page, which is
// quadratic.
func TestLedger_pageTableGrowsLinearly(t *testing.T) { //nolint:paralleltest // it measures what the whole process takes
	taken := func(pages int) float64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		ledger.New(nil, 0, 0).AddPages(pages)
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc - before.TotalAlloc)
	}
	if few, many := taken(1000), taken(10_000); many > 11*few {
		t.Errorf("%.0f bytes for 1000 pages, and %.0f for ten times as many", few, many)
	}
}

func BenchmarkOneMessage(b *testing.B) {
	l := bundle{ledger.New([]string{"5s"}, 0, 0)}
	b.ReportAllocs()
	seq := int64(0)
	for b.Loop() {
		l.confirmed(seq, 0)
		l.deliver(seq, 1, 0)
		l.apply(seq)
		l.Acked(1, 0)
		seq++
	}
}

func BenchmarkViewOfABacklog(b *testing.B) {
	l := bundle{ledger.New([]string{"5s"}, 0, 0)}
	for seq := range int64(100_000) {
		l.confirmed(seq, 0)
	}
	for b.Loop() {
		l.View(time.Second)
	}
}

func TestAccount_inconclusive(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.confirmed(0, 0)
	b.confirmed(1, 0)
	truth := account.NewTruth(b.Span())
	truth.Inconclusive("no effects reported")
	truth.Stored(0, account.InParking)
	a := b.Account(truth)
	if a.Lost != 0 || a.NotAudited != 1 || a.Parked != 1 || !errors.Is(a.Validate(), account.ErrUnaudited) {
		t.Errorf("account %+v", a)
	}
	truth.Stored(1, account.InWork)
	if a := b.Account(truth); a.Queued != 1 || a.Validate() != nil {
		t.Errorf("nothing is missing, but the account is invalid: %+v", a)
	}
}

func TestAccount_uncheckedEffects(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for seq := range int64(5) {
		b.confirmed(seq, 0)
	}
	truth := account.NewTruth(b.Span())
	truth.Unchecked()
	truth.Stored(0, account.InParking)
	truth.Stored(1, account.InTier)
	truth.Unreadable(1)
	a := b.Account(truth)
	if a.Settled != 2 || a.Parked != 1 || a.Queued != 2 || a.Lost != 0 || a.Absent != 3 || a.Validate() != nil || len(a.Violations(&profile.Expect{})) > 0 {
		t.Errorf("account %+v: %v", a, a.Validate())
	}
	truth.Unaudited("a queue")
	if a := b.Account(truth); a.Settled != 0 || a.NotAudited != 2 || a.Balance() != nil {
		t.Errorf("where a queue was not read: %+v", a)
	}
}
