package auditor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestAccount_precedence(t *testing.T) {
	t.Parallel()
	b := evidence{
		0:  {offered: true, confirmed: true, claimed: true, applied: 1},
		1:  {offered: true, confirmed: true, claimed: true, applied: 2, parked: true},
		2:  {offered: true, confirmed: true, claimed: true, refused: 1, queued: true},
		3:  {offered: true, confirmed: true, claimed: true, ignored: 1},
		4:  {offered: true, confirmed: true, parked: true, queued: true},
		5:  {offered: true, queued: true},                   // its confirm never arrived
		6:  {offered: true},                                 // returned, and in no queue
		7:  {offered: true, confirmed: true, claimed: true}, // claimed, but without an effect
		8:  {offered: true, confirmed: true},
		9:  {offered: true, confirmed: true},
		10: {offered: true, hasOrder: true},
		11: {offered: true, hasOrder: true, unsent: true},
	}
	const want = "12 offered, 8 confirmed, 2 applied, 1 refused, 1 ignored, 1 parked, 2 queued, 0 expired, 2 lost, 1 duplicate effects, 1 missing effects"
	a := b.buildAccount(1)
	if got := a.String(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if held := b.buildAccount(100).String(); !strings.Contains(held, "4 queued, 0 expired, 0 lost") {
		t.Errorf("more are held than are missing: %s", held)
	}
	reported := result.Result{Messages: result.Messages{
		Offered: 12, Confirmed: 8, Applied: 2, Refused: 1, Ignored: 1, Parked: 1, QueuedAtEnd: 2, Lost: 1, NotAudited: 1, DuplicateEffects: 1, MissingEffects: 1,
	}, Publish: result.Publish{OrdersWithoutEvent: new(int64(1))}}
	if differs := a.Diff(&reported); differs != "" {
		t.Errorf("the same account differs: %s", differs)
	}
	reported.Messages.QueuedAtEnd, reported.Messages.Lost, reported.Messages.NotAudited = 1, 0, 3
	if differs := a.Diff(&reported); differs != "" {
		t.Errorf("what the run could not audit differs: %s", differs)
	}
	reported.Messages.Confirmed, reported.Messages.QueuedAtEnd, reported.Messages.NotAudited = 7, 2, 0
	const other = "confirmed: 8 and not 7 (x-seq [0 1 2 3 4]), lost: 2 and not 0 (x-seq [7 8 9])"
	if differs := a.Diff(&reported); differs != other {
		t.Errorf("got  %s\nwant %s", differs, other)
	}
}

func TestAccount_downstreamEffects(t *testing.T) {
	t.Parallel()
	b := evidence{3: {applied: 1}, 4: {applied: 1}, 5: {applied: 1, effectPending: true}, 0xab00000001: {applied: 1}}
	b.readDownstream(Run{ForEachEffect: func(each func(string, int64)) {
		each("01936f1e-7c00-7000-8abc-de0000000003", 3)
		each("01936f1e-7c00-7000-8abc-deab00000001", 1)
	}})
	reported := result.Result{
		Messages: result.Messages{Applied: 4}, Effect: &result.Effect{Service: &result.Service{}},
	}
	const want = "duplicates at the service: 2 and not 0 (x-seq [3]), missing at the service: 1 and not 0 (x-seq [4]), " +
		"pending at the service: 1 and not 0 (x-seq [5])"
	if got := b.buildAccount(0).Diff(&reported); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestLog_recordsEveryOutcome(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "publishes.log")
	l := NewLog(path)
	for seq := range int64(3) {
		l.Arrived(event.Arrival{Seq: seq})
	}
	l.Settled(event.Settled{Seq: 1, Outcome: broker.Confirmed})
	l.Settled(event.Settled{Seq: 1, Outcome: broker.Returned, Replay: true})
	l.Settled(event.Settled{Seq: 2, Outcome: broker.Unknown})
	must.Do(t, l.Close())
	b := evidence{}
	if err := b.readLog(path); err != nil || len(b) != 3 || !b[0].offered || b[0].confirmed || !b[1].confirmed || b[2].confirmed {
		t.Errorf("%v, %+v", err, b)
	}
	if err := NewLog(filepath.Join(path, "x")).Close(); err != nil {
		t.Errorf("a log without a line: %v", err)
	}
	must.Do(t, os.WriteFile(path, []byte("x offered\n"), 0o600))
	if err := b.readLog(path); err == nil {
		t.Error("a line without a number was read")
	}
}
