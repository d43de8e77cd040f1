package attribution

import (
	"encoding/hex"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/writes"
)

const messageCount = 6

func idOf(seq int64) string { return envelope.Identity{Run: "run", Seq: seq}.MessageID(time.Now()) }

func namesOfRun(reversed int64) *Names {
	order, _ := envelope.ParseKey("order-{{seq}}")
	bare, _ := envelope.ParseKey("1{{seq}}")
	return NewNames("run", []envelope.Key{order, bare}, func() int64 { return messageCount }, reversed)
}

func TestNames_find(t *testing.T) {
	t.Parallel()
	names, derived := namesOfRun(0), envelope.Identity{}.UUID(time.Time{}).Derived("x").String()
	names.Learn(4, `{"order": "`+derived+`"}`)
	for value, want := range map[string][]int64{
		`{"cause": "` + idOf(3) + `", "of": "order-1"}`:        {3},
		strings.ToUpper(strings.ReplaceAll(idOf(2), "-", "")):  {2},
		`\x` + hex.EncodeToString([]byte("about "+idOf(1))):    {1},
		"order-1,order-5/line-2":                               {1, 5},
		derived:                                                {4},
		"reorder-1 order-12 order-1a order-01 12":              nil,
		envelope.Identity{Run: "other"}.MessageID(time.Time{}): nil,
	} {
		var m mentions
		if names.find(&decoding.Column{Type: "bytea", Value: value}, &m); !slices.Equal(m.best(), want) {
			t.Errorf("%s names %v, want %v", value, m.best(), want)
		}
	}
}

// run plays a service on a database with a counter, accounts and vouchers.
type run struct {
	log     *Log
	tally   *Tally
	tx      *Transaction
	counter int64
	debited map[string]int64 // by account
	seq     int64            // of the message in hand
	content int64
}

func (r *run) insert(table string) *run {
	r.tx.Add(&decoding.Change{Table: table, New: []decoding.Column{{Name: "id", Type: "uuid", Value: idOf(r.seq)}}})
	return r
}

func (r *run) set(n int64) *run {
	row := func(n int64) []decoding.Column {
		return []decoding.Column{{Name: "reserved", Type: "bigint", Value: strconv.FormatInt(n, 10)}, {Name: "at", Type: "timestamp with time zone", Value: time.Now().UTC().Format(time.DateTime + ".000000+00")}}
	}
	r.tx.Add(&decoding.Change{Table: "stock", Op: decoding.Update, WholeOld: true, Old: row(r.counter), New: row(n)})
	r.counter = n
	return r
}

func (r *run) add() *run { return r.set(r.counter + 1 + r.content) }

// debit takes an amount from one of several accounts.
func (r *run) debit(id string, amount int64) *run {
	row := func() []decoding.Column {
		return []decoding.Column{{Name: "id", Type: "text", Value: id}, {Name: "balance", Type: "numeric", Value: fmt.Sprint(1000-r.debited[id], ".50")}}
	}
	old := row()
	r.debited[id] += amount
	r.tx.Add(&decoding.Change{Table: "accounts", Op: decoding.Update, WholeOld: true, Old: old, New: row()})
	return r
}

// takeVoucher deletes a row that names no message.
func (r *run) takeVoucher() *run {
	r.tx.Add(&decoding.Change{Table: "vouchers", Op: decoding.Delete, WholeOld: true, Old: []decoding.Column{{Name: "kind", Type: "text", Value: "gift"}}})
	return r
}

func (r *run) commit() *run {
	r.tally.Add(r.tx, time.Time{}, r.log.Add(r.tx, time.Time{}))
	r.tx.Reset()
	return r
}

// play handles each message, and message 2 with odd, if that is not nil.
func play(rules *writes.Rules, reversed int64, handle, odd func(*run), unfinished int64) *writes.Tally {
	names := namesOfRun(reversed)
	r := &run{log: NewLog(rules), tally: NewTally(rules, names), tx: NewTransaction(names, true), debited: map[string]int64{}}
	for r.seq = range int64(messageCount) {
		if r.content = names.content(r.seq); r.seq == 2 && odd != nil {
			odd(r)
		} else {
			handle(r)
		}
	}
	r.tally.End(messageCount, func(seq int64) bool { return seq == unfinished })
	return r.tally.Tally
}

func TestCompare(t *testing.T) {
	t.Parallel()
	sound := func(r *run) { r.insert("inbox").add().commit() }
	twoCommits := func(r *run) { r.insert("inbox").commit().add().commit() }
	audited := func(r *run) { r.insert("audit").commit().insert("inbox").add().commit() }
	overwrites := func(r *run) { r.insert("inbox").set(r.content*r.content + 1).commit() }
	pays := func(r *run) { r.insert("inbox").debit("a", 5).debit("b", 1+r.content).takeVoucher().commit() }
	payment := writes.Rules{Effects: []string{"accounts.balance", "vouchers"}}
	nothing := func(*run) {}
	counter := writes.Rules{Effects: []string{"stock.reserved"}}
	for name, c := range map[string]struct {
		rules       writes.Rules
		handle, odd func(*run)
		parked      bool
		want        string
	}{
		"sound":                    {counter, sound, sound, false, ""},
		"added twice":              {counter, sound, func(r *run) { sound(r); r.add().commit() }, false, "stock.reserved duplicate []"},
		"added twice, with an id":  {counter, sound, func(r *run) { r.insert("inbox").add().add().commit() }, false, "stock.reserved duplicate [2]"},
		"added twice, by table":    {writes.Rules{Effects: []string{"stock"}}, sound, func(r *run) { sound(r); r.add().commit() }, false, "stock.reserved duplicate []"},
		"added twice, unlisted":    {writes.Rules{}, sound, func(r *run) { sound(r); r.add().commit() }, false, "stock.reserved unlisted []"},
		"claimed only":             {counter, twoCommits, func(r *run) { r.insert("inbox").commit() }, false, "stock.reserved missing []"},
		"claimed only, and parked": {counter, twoCommits, func(r *run) { r.insert("inbox").commit() }, true, "unknown"},
		"audited twice":            {counter, audited, func(r *run) { r.insert("audit").commit(); audited(r) }, false, "audit unlisted [2]"},
		"audited twice, ignored":   {writes.Rules{Ignore: []string{"audit"}}, audited, func(r *run) { r.insert("audit").commit(); audited(r) }, false, ""},
		"depends on the order":     {counter, overwrites, func(r *run) { r.insert("inbox").set(50).set(60).commit() }, false, "stock.reserved unstable [2 3]"},
		"debits and a delete":      {payment, pays, pays, false, ""},
		"debited twice":            {payment, pays, func(r *run) { pays(r.debit("a", 5)) }, false, "accounts.balance duplicate [2]"},
		"debited again later":      {payment, pays, func(r *run) { pays(r); r.debit("b", 3).commit() }, false, "accounts.balance duplicate []"},
		"second row not debited":   {payment, pays, func(r *run) { r.insert("inbox").debit("a", 5).takeVoucher().commit() }, false, "accounts.balance missing [2]"},
		"deleted twice":            {payment, pays, func(r *run) { pays(r.takeVoucher()) }, false, "vouchers duplicate [2]"},
		"not deleted":              {payment, pays, func(r *run) { r.insert("inbox").debit("a", 5).debit("b", 3).commit() }, false, "vouchers missing [2]"},
		"writes nothing":           {writes.Rules{}, nothing, nothing, false, "unknown"},
		"misspelt effect":          {writes.Rules{Effects: []string{"stocks"}}, sound, sound, false, "unknown"},
	} {
		unfinished := map[bool]int64{true: 2, false: -1}[c.parked]
		v := compare(t, play(&c.rules, 0, c.handle, c.odd, unfinished), nil, c.handle)
		var got []string
		for _, d := range v.Differences {
			got = append(got, fmt.Sprint(d.Kind.Name(), " ", []string{"duplicate", "missing", "unlisted", "unstable"}[d.Meaning], " ", d.Seqs))
		}
		if v.Unknown != "" {
			got = append(got, "unknown")
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q (%s), want %q", name, got, v.Unknown, c.want)
		}
	}
}

func TestCompare_losesOnlyWhatBothReferenceRunsName(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		writes  func(*run) bool
		known   bool
		ignored []int64
	}{
		"all messages":  {func(*run) bool { return true }, true, nil},
		"a filter":      {func(r *run) bool { return r.content != 2 }, true, []int64{2}},
		"the first few": {func(r *run) bool { return r.seq < 4 }, false, nil},
	} {
		handle := func(r *run) {
			if c.writes(r) {
				r.insert("inbox").commit()
			}
		}
		v := compare(t, play(&writes.Rules{}, 0, handle, func(*run) {}, -1), []int64{2}, handle)
		if v.LossKnown != c.known || !slices.Equal(v.Ignored, c.ignored) {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

func TestLog_timesOfSeveralCommits(t *testing.T) {
	t.Parallel()
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	r := &run{log: NewLog(&writes.Rules{}), tx: NewTransaction(namesOfRun(0), false)}
	for i, table := range []string{"inbox", "stock", "stock", "inbox"} {
		r.log.Add(r.insert(table).tx, at(int64(1+i)))
		r.tx.Reset()
	}
	if got, want := r.log.Times(0, time.Time{}, at(3)), (Times{First: at(1), BeforeAck: at(3), Grown: at(2)}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got := r.log.Times(0, at(4), at(1)).BeforeAck; !got.Equal(at(4)) {
		t.Errorf("a row of second 4 ends at %v", got)
	}
}

func TestTransaction_memoryDoesNotGrowWithRows(t *testing.T) { //nolint:paralleltest // it measures the heap
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	tx, id, before := NewTransaction(namesOfRun(0), true), idOf(1), heap()
	for i := range 50_000 {
		tx.Add(&decoding.Change{Table: "lines", New: []decoding.Column{{Name: "id", Type: "uuid", Value: id}, {Name: "n", Type: "text", Value: strconv.Itoa(i)}}})
	}
	if after := heap(); after > before+200_000 || tx.Shape() != "lines (insert)" {
		t.Errorf("the heap grew from %d to %d bytes for %q", before, after, tx.Shape())
	}
}

// compare judges a drill by the reference runs of a service.
func compare(t *testing.T, drill *writes.Tally, absent []int64, handle func(*run)) writes.Verdict {
	t.Helper()
	v, decided := writes.Compare(drill, play(drill.Rules, 0, handle, nil, -1), play(drill.Rules, messageCount, handle, nil, -1), absent)
	if !decided {
		t.Fatal("both reference runs do not decide the comparison")
	}
	return v
}
