package recorder

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/report/explaindoc"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/account"
)

const ms = time.Millisecond

var outage = []result.Fault{{Kind: "postgres.stop", StartSeconds: 1, EndSeconds: 2}}

func setup(tb testing.TB, service bool) *Recorder {
	tb.Helper()
	redact := strings.NewReplacer("hunter2", "***").Replace
	r := New(Config{Run: "run", Clock: event.NewClock(), TempDir: tb.TempDir(), UserService: service, Redact: redact})
	tb.Cleanup(r.Close)
	return r
}

// publish reports a message that is due at millisecond seq.
func publish(r *Recorder, seq int64) time.Duration {
	at := time.Duration(seq) * ms
	r.Arrived(event.Arrival{Seq: seq, Scheduled: at})
	r.Sent(event.Sent{Seq: seq, At: at + 1000})
	r.Settled(event.Settled{Seq: seq, At: at + 2000, Outcome: broker.Confirmed})
	return at
}

func process(r *Recorder, seq int64) {
	at := publish(r, seq)
	r.Delivered(event.Delivered{Seq: seq, Attempt: 1, At: at + 3000})
	r.Handled(event.Handled{Seq: seq, Finished: at + 4000, Result: event.Applied})
}

func exceptions(problem account.Problem, seqs ...int64) (all []account.Exception) {
	for _, seq := range seqs {
		all = append(all, account.Exception{Seq: seq, Problems: problem})
	}
	return all
}

func extract(r *Recorder, maxListed int64, all []account.Exception) (*journal.Summary, []*journal.Message) {
	s, messages := r.extract(Audit{Exceptions: slices.Values(all), Messages: &result.Messages{}, Faults: outage, OfferedUntil: 3 * time.Second}, maxListed)
	return s, slices.Collect(messages)
}

func wantEvents(t *testing.T, m *journal.Message, want ...string) {
	t.Helper()
	var got []string
	for _, e := range m.Events {
		got = append(got, e.String())
	}
	if !slices.Equal(got, want) {
		t.Errorf("timeline:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestTimelineOfBuiltInWorkers(t *testing.T) {
	t.Parallel()
	r := setup(t, false)
	at := publish(r, 999)
	r.Handled(event.Handled{Seq: 999, Finished: at + 2*ms, Result: event.Transient, Error: "password hunter2 refused"})
	r.Delivered(event.Delivered{Seq: 999, Attempt: 1, At: at + ms}) // overtaken
	r.Retried(event.Retried{Seq: 999, Tier: "5s", Delay: 5 * time.Second, At: at + 3*ms})
	r.Delivered(event.Delivered{Seq: 999, Attempt: 2, Redelivered: true, At: at + 4*ms})
	r.Risked(999, at+5*ms)
	r.Released(event.Released{Seq: 999, At: at + 6*ms})
	r.Delivered(event.Delivered{Seq: envelope.NoSeq})
	process(r, 1500)
	s, messages := extract(r, 10, exceptions(account.Lost, 999, 1500))
	m := messages[0]
	wantEvents(t, m, "sent by the producer", "confirmed by the broker", "delivered to a worker, attempt 1", "handled as transient: password *** refused",
		"retried with a delay of 5s, tier 5s", "delivered to a worker, attempt 2, redelivered", "acked before the work was done",
		"released by its worker before the work was done")
	id := envelope.Identity{Run: "run", Seq: 999}.MessageID(r.cfg.Clock.Wall(at))
	if m.ID != id || *m.DueSeconds != 0.999 || *m.ConfirmedSeconds != 0.999002 || m.Incomplete || !slices.Equal(m.Faults, []string{"postgres.stop"}) {
		t.Errorf("message %+v, want id %s, due before the fault and last seen during it", m, id)
	}
	p := s.Problems[0]
	if got, want := p.Sentence(), "1 of 2 lost messages was due during postgres.stop; all were due from 999 ms to 1.50 s; 1 was in flight when postgres.stop started"; got != want {
		t.Errorf("sentence %q, want %q", got, want)
	}
	if !slices.Equal(p.DueHistogram.Counts, []int64{1, 1, 0, 0}) || len(s.Notes) > 0 {
		t.Errorf("histogram %+v, notes %q", p.DueHistogram, s.Notes)
	}
}

func TestTimelineOfAService(t *testing.T) {
	t.Parallel()
	r := setup(t, true)
	r.Observe(&wiretap.Event{Kind: wiretap.Connected, Seq: envelope.NoSeq})
	publish(r, 0)
	for i, e := range []wiretap.Event{
		{Kind: wiretap.Delivered, Queue: "orders", Connection: 2},
		{Kind: wiretap.Rejected, Queue: "orders", Requeue: true},
		{Kind: wiretap.Released, Queue: "orders"},
		{Kind: wiretap.Published, RoutingKey: "retry", Confirming: true},
		{Kind: wiretap.Returned, RoutingKey: "retry"},
		{Kind: wiretap.Published, Exchange: "errors"},
		{Kind: wiretap.Acked, Queue: "orders"},
	} {
		e.At = r.cfg.Clock.Start().Add(time.Duration(i+1) * ms)
		r.Observe(&e)
	}
	r.Delivered(event.Delivered{Seq: 0, Attempt: 1, At: ms}) // the same delivery again, as reported to the ledger
	r.Handled(event.Handled{Seq: 0, Finished: 9 * ms, Result: event.Applied})
	s, messages := extract(r, 10, exceptions(account.Duplicated|account.Unacked, 0))
	wantEvents(t, messages[0], "sent by the producer", "confirmed by the broker", "delivered from orders on connection 2",
		"rejected by the service, from orders, with requeue", "released unacked, back to orders",
		"published by the service to the default exchange with key retry", "returned the service's publish to the default exchange with key retry: no route",
		`published by the service to exchange errors with key "", without publisher confirms`, "acked by the service, from orders", "done according to service.done")
	if got := messages[0].Problems; !slices.Equal(got, []string{"duplicated", "unacked"}) || len(s.Notes) > 0 {
		t.Errorf("problems %q, notes %q", got, s.Notes)
	}
}

func TestUnobservedTrafficIsNoted(t *testing.T) {
	t.Parallel()
	outside, blind := setup(t, true), setup(t, true)
	blind.Observe(&wiretap.Event{Kind: wiretap.Blind, Seq: envelope.NoSeq, Text: "TLS"})
	for r, want := range map[*Recorder]string{outside: "observed from outside", blind: "publishes: TLS."} {
		publish(r, 0)
		s, messages := extract(r, 10, exceptions(account.Lost, 0))
		if len(s.Notes) != 1 || !strings.Contains(s.Notes[0], want) || (r == blind && !messages[0].Incomplete) {
			t.Errorf("notes %q, want %q", s.Notes, want)
		}
	}
}

// many is a number of messages that fills several blocks of each shard.
const many = 100_000

func TestConcurrentEventsSurviveTheTemporaryFile(t *testing.T) {
	t.Parallel()
	r := setup(t, false)
	r.spool.reserve = 0
	var workers sync.WaitGroup
	for worker := range int64(4) {
		workers.Go(func() {
			for seq := worker; seq < many; seq += 4 {
				process(r, seq)
			}
		})
	}
	workers.Wait()
	r.stop()
	if size, left := r.spool.size, must.Get(os.ReadDir(r.cfg.TempDir))(t); size == 0 || size > 32*many || len(left) > 0 {
		t.Errorf("the file has %d bytes, want 1 to 32 a message; the directory has %v, want nothing", size, left)
	}
	_, messages := extract(r, 10, exceptions(account.Duplicated, 0, 54_321, many-1))
	for _, m := range messages {
		wantEvents(t, m, "sent by the producer", "confirmed by the broker", "delivered to a worker, attempt 1", "handled as applied")
	}
	process(r, many) // a late event is ignored
}

func TestExtract_readsEveryGroupOfALongList(t *testing.T) {
	t.Parallel()
	r := setup(t, false)
	const listed = 2*groupSize + 7
	var all []account.Exception
	for seq := range int64(2 * listed) {
		process(r, seq)
		if seq%2 == 0 {
			all = append(all, account.Exception{Seq: seq, Problems: account.Stuck})
		}
	}
	for _, e := range slices.Backward(all) { // so that a message has entries in distant blocks
		r.Delivered(event.Delivered{Seq: e.Seq, Attempt: int(e.Seq), At: time.Hour})
	}
	s, messages := extract(r, listed, all)
	if len(messages) != listed || s.Problems[0].Listed != listed || len(s.Notes) > 0 {
		t.Fatalf("%d messages, summary %+v; want %d", len(messages), s, listed)
	}
	for i, m := range messages {
		if m.Seq != int64(2*i) || *m.DueSeconds != float64(2*i)/1000 || t.Failed() {
			t.Fatalf("message %d is %+v", i, m)
		}
		wantEvents(t, m, "sent by the producer", "confirmed by the broker", "delivered to a worker, attempt 1", "handled as applied",
			fmt.Sprint("delivered to a worker, attempt ", m.Seq))
	}
}

func TestRecorder_hotLoop(t *testing.T) {
	t.Parallel()
	r := setup(t, false)
	r.spool.limit = 0
	publish(r, 0)
	const loops = 500_000
	for i := 1; i <= loops; i++ {
		r.Delivered(event.Delivered{Seq: 0, Attempt: i, At: time.Duration(i) * ms})
		if i == loops/2 {
			process(r, shardCount*slotCount) // takes the slot
		}
	}
	s, messages := extract(r, 10, exceptions(account.Stuck, 0, shardCount*slotCount))
	events := messages[0].Events
	if len(events) != headLength+1+tailLength || len(s.Notes) > 0 || len(messages[1].Events) != 4 {
		t.Fatalf("%d and %d events, notes %q", len(events), len(messages[1].Events), s.Notes)
	}
	for i, want := range map[int]string{
		headLength - 1: "delivered to a worker, attempt 46", headLength: "omitted 499,938 events",
		headLength + 1: "delivered to a worker, attempt 499985", len(events) - 1: "delivered to a worker, attempt 500000",
	} {
		if got := events[i].String(); got != want {
			t.Errorf("event %d is %q, want %q", i, got, want)
		}
	}
}

func TestExtract_notesDroppedEvents(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*spool){
		"limit of 4 GiB":            func(s *spool) { s.limit = 0 },
		"the disk is nearly full":   func(s *spool) { s.reserve = math.MaxInt64 },
		"no such file or directory": func(s *spool) { s.dir = filepath.Join(s.dir, "missing") },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			r := setup(t, false)
			change(r.spool)
			for seq := range int64(many) {
				process(r, seq)
			}
			s, messages := extract(r, 10, exceptions(account.Lost, 5, many-1))
			first, last := messages[0], messages[1]
			if !first.Incomplete || first.DueSeconds != nil || first.ID != "*-"+journal.IDSuffix("run", 5) || last.Incomplete || len(last.Events) != 4 {
				t.Errorf("first %+v, want it incomplete; last %+v, want it whole", first, last)
			}
			if len(s.Notes) != 1 || !strings.Contains(s.Notes[0], want) || s.Problems[0].DueUnknown != 1 {
				t.Errorf("notes %q, problems %+v", s.Notes, s.Problems)
			}
		})
	}
}

func TestRecorder_stalledDisk(t *testing.T) {
	t.Parallel()
	s := &spool{queue: make(chan chunk, 1)}
	s.submit(chunk{minSeq: 0, maxSeq: 9})
	s.submit(chunk{minSeq: 10, maxSeq: 19})
	if s.dropped.affects(9) || !s.dropped.affects(10) || !s.dropped.affects(19) || s.dropped.affects(20) {
		t.Errorf("loss %+v, want 10 to 19", s.dropped)
	}
}

func TestExtract_backlogDoesNotDisplaceLost(t *testing.T) {
	t.Parallel()
	r := setup(t, false)
	var all []account.Exception
	for seq := range int64(1502) {
		publish(r, seq)
		all = append(all, account.Exception{Seq: seq, Problems: account.Stuck})
	}
	all[1500].Problems, all[1501].Problems = account.Lost, account.Lost
	s, messages := extract(r, 5, all)
	var listed []int64
	for _, m := range messages {
		listed = append(listed, m.Seq)
	}
	if !slices.Equal(listed, []int64{0, 1, 2, 1500, 1501}) || !strings.HasPrefix(s.Notes[0], "Only 5 of the 1,502 ") {
		t.Errorf("listed %v, notes %q", listed, s.Notes)
	}
	if got := s.Problems[1].Sentence(); !strings.HasPrefix(got, "500 of 1,500 stuck messages were due during postgres.stop") {
		t.Errorf("sentence %q does not count the unlisted messages", got)
	}
}

func TestExtract_masksBeforeTruncating(t *testing.T) {
	t.Parallel()
	r := setup(t, false)
	r.Handled(event.Handled{Seq: 0, Result: event.Transient, Error: strings.Repeat("x", maxShownText-4) + "hunter2" + strings.Repeat("y", blockSize)})
	_, messages := extract(r, 1, exceptions(account.Lost, 0))
	if got := messages[0].Events[0].Detail; !strings.HasSuffix(got, "x***y…") {
		t.Errorf("detail %q", got)
	}
}

func TestRecordingAllocatesNothing(t *testing.T) { //nolint:paralleltest // AllocsPerRun counts the whole process
	r, seq := setup(t, false), int64(0)
	if n := testing.AllocsPerRun(many, func() { process(r, seq); seq++ }); n != 0 {
		t.Errorf("%v allocations a message", n)
	}
}

func FuzzDecode(f *testing.F) {
	var b block
	b.append(7, &entry{kind: handled, at: ms, number: 3, text: "transient", extra: "timeout", flag: true})
	f.Add(b.data)
	f.Add(b.data[:len(b.data)-1])
	f.Fuzz(func(_ *testing.T, data []byte) {
		_ = decode(data, func(_ int64, e *entry) { _ = fmt.Sprint(e.event()) })
	})
}

// BenchmarkExtract saves the largest list: more messages with a problem than are listed, each with
// a full timeline.
func BenchmarkExtract(b *testing.B) {
	for b.Loop() {
		r := setup(b, false)
		var all []account.Exception
		for seq := range int64(journal.MaxListed + 1000) {
			at := publish(r, seq)
			for attempt := range 20 {
				r.Delivered(event.Delivered{Seq: seq, Attempt: attempt, At: at + ms})
			}
			all = append(all, account.Exception{Seq: seq, Problems: account.Stuck})
		}
		s, messages := r.Extract(Audit{Exceptions: slices.Values(all), Messages: &result.Messages{}, Faults: outage, OfferedUntil: time.Hour})
		must.Do(b, journal.Write(r.cfg.TempDir, s, messages))
	}
}

// BenchmarkMessage records the five events of a message that is applied at once.
func BenchmarkMessage(b *testing.B) {
	r := setup(b, false)
	for seq := int64(0); b.Loop(); seq++ {
		process(r, seq)
	}
}

func TestProblemNames_areExplained(t *testing.T) {
	t.Parallel()
	for _, name := range problemNames {
		s := journal.Summary{Messages: 1, Problems: []journal.Problem{{Name: name, Count: 1}}}
		if text := explaindoc.Run(&s, "out").Sections[0].Title; strings.HasSuffix(text, ": ") {
			t.Errorf("%s has no meaning in\n%s", name, text)
		}
	}
}
