package attribution

import (
	"encoding/hex"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/postgres/decoding"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

const messageCount = 6

func idOf(seq int64) string { return envelope.Identity{Run: "run", Seq: seq}.MessageID(time.Now()) }

func namesOfRun(contents writes.Order) *Names {
	order, _ := envelope.ParseKey("order-{{seq}}")
	bare, _ := envelope.ParseKey("1{{seq}}")
	return NewNames("run", []envelope.Key{order, bare}, func() int64 { return messageCount }, contents)
}

func TestNames_find(t *testing.T) {
	t.Parallel()
	names, derived := namesOfRun(nil), envelope.Identity{}.UUID(time.Time{}).Derived("x").String()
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

func TestNames_neutralIsTheSameInEveryRun(t *testing.T) {
	t.Parallel()
	names, derived := namesOfRun(writes.Order{5, 4, 3}), envelope.Identity{}.UUID(time.Time{}).Derived("x").String()
	names.Learn(1, derived)
	id := must.Get(hex.DecodeString(strings.ReplaceAll(idOf(2), "-", "")))(t)
	for value, want := range map[string]string{
		`{"cause": "` + idOf(0) + `", "n": 3}`:           `{"cause": "<id 5>", "n": 3}`,
		strings.ToUpper(derived):                         "<uuid 1 of 4>",
		`\x` + hex.EncodeToString(id):                    `\x<id 3>`,
		`\x` + hex.EncodeToString([]byte("of "+idOf(1))): "of <id 4>",
		names.runNumber + "17":                           "10000000017",
	} {
		if got := names.neutral(&decoding.Column{Type: "bytea", Value: value}); got != want {
			t.Errorf("%s is %s, want %s", value, got, want)
		}
	}
	if got := names.Find("order-3, order-1"); !slices.Equal(got, []int64{2}) {
		t.Errorf("the keys name %v, want the one message that has such a content", got)
	}
}

func insert(table string, seq int64) *decoding.Change {
	return &decoding.Change{Table: table, New: []decoding.Column{{Name: "id", Type: "uuid", Value: idOf(seq)}}}
}

func TestTransaction_namesOnlyWhatWasAppended(t *testing.T) {
	t.Parallel()
	list := func(text string) []decoding.Column {
		return []decoding.Column{{Name: "items", Type: "text[]", Value: text}}
	}
	tx := NewTransaction(namesOfRun(nil))
	tx.Add(&decoding.Change{Table: "carts", Op: decoding.Update, WholeOld: true, Old: list("{order-1,order-2}"), New: list("{order-1,order-2,order-4}")})
	if got := tx.Messages(); !slices.Equal(got, []int64{4}) {
		t.Errorf("it names %v", got)
	}
}

func TestTransaction_keyOfAnOrderComesLast(t *testing.T) {
	t.Parallel()
	names := namesOfRun(nil)
	names.AddOrderKeys("run", []envelope.Key{must.Get(envelope.ParseKey("cart-{{seq}}"))(t)}, func(order int64) int64 { return 2 * order })
	ofOrder := &decoding.Change{Table: "carts", Op: decoding.Insert, New: []decoding.Column{{Name: "id", Type: "text", Value: "cart-1"}}}
	tx := NewTransaction(names)
	tx.Add(ofOrder)
	if got := tx.Messages(); !slices.Equal(got, []int64{2}) {
		t.Errorf("alone, the key names %v, want the first message of its order", got)
	}
	tx.Add(insert("inbox", 3))
	if got := tx.Messages(); !slices.Equal(got, []int64{3}) {
		t.Errorf("beside an id, the commit names %v", got)
	}
	tx = NewTransaction(names)
	tx.Add(&decoding.Change{Table: "slots", Op: decoding.Update, WholeOld: true, New: ofOrder.New})
	if got := tx.Messages(); !slices.Equal(got, []int64{2}) {
		t.Errorf("in an update with the whole old row, the key names %v", got)
	}
}

func TestTally_keepsWhatMatters(t *testing.T) {
	t.Parallel()
	tally := NewTally(&rows.Rules{Ignore: []string{"audit", "stock.tries"}}, namesOfRun(writes.Order{3}), time.Time{})
	tx := tally.NewTransaction()
	update := func(column, typ string) *decoding.Change {
		return &decoding.Change{
			Table: "stock", Op: decoding.Update, WholeOld: true, Old: []decoding.Column{{Name: column, Type: typ, Value: "1"}, {Name: "large", Value: "text"}},
			New: []decoding.Column{{Name: column, Type: typ, Value: "2"}, {Name: "large", Unchanged: true}, {Name: "empty", Null: true}},
		}
	}
	for _, commit := range [][]*decoding.Change{
		{insert("audit", 0), insert("inbox", 0), update("n", "integer")},
		{update("tries", "integer"), update("beat", "timestamp with time zone"), {Table: "late", Op: decoding.Update}},
	} {
		tx.Reset()
		for _, c := range commit {
			tx.Add(c)
		}
		tally.Add(tx, time.Time{}, true)
	}
	var got []string
	for _, c := range tally.Changes {
		got = append(got, fmt.Sprint(c.Table, c.Owner, c.New, c.Bookkeeping))
	}
	want := []string{
		"inbox3 [{id <id 3> true}] false", "stock3 [{n 2 false} {large text false}] false",
		"stock-1 [{tries 2 false} {large text false}] true", "stock-1 [{beat 2 false} {large text false}] true",
	}
	if !slices.Equal(got, want) || !tally.WithoutOldRows["late"] || !tally.AllOwned() || (tally.IsQuiet(time.Now(), 0) && len(tally.Busy) > 0) {
		t.Errorf("%q, want %q; blind: %v", got, want, tally.WithoutOldRows)
	}
}

// With auto-ack, a slow service has an empty queue long before it has written its last row.
func TestTally_waitsForCommitsThatNameNoMessage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		pause    time.Duration
		messages int64
		want     time.Duration
	}{
		"a buffer":         {100 * time.Millisecond, 80, 8 * time.Second},
		"a fast heartbeat": {100 * time.Millisecond, 10, maxUnnamed},
		"a slow heartbeat": {750 * time.Millisecond, 80, maxUnnamed},
	} {
		synctest.Test(t, func(t *testing.T) {
			tally, drained := NewTally(&rows.Rules{}, namesOfRun(nil), time.Time{}), time.Now()
			for settled := false; !settled; settled = tally.IsQuiet(drained, c.messages) {
				tx := tally.NewTransaction()
				tx.Add(&decoding.Change{Table: "readings", Op: decoding.Insert, New: []decoding.Column{{Name: "n", Type: "integer", Value: "1"}}})
				tally.Add(tx, time.Now(), true)
				time.Sleep(c.pause)
			}
			if got := time.Since(drained); got != c.want {
				t.Errorf("%s: waited %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestTally_dropsItsRowsAtTheLimit(t *testing.T) {
	t.Parallel()
	tally := NewTally(&rows.Rules{}, namesOfRun(nil), time.Time{})
	tx := tally.NewTransaction()
	tx.Add(insert("inbox", 0))
	tally.Add(tx, time.Time{}, true)
	tx.Reset()
	for range 3 {
		tx.Add(insert("lines", 1))
	}
	tally.Add(tx, time.Time{}, true)
	tx.Reset()
	tx.Add(insert("inbox", 2))
	tally.Bytes = writes.MaxBytes
	tally.Add(tx, time.Time{}, true)
	tally.Add(tx, time.Time{}, true)
	if !tally.Overflow || tally.Changes != nil || tally.Largest != "lines" {
		t.Errorf("overflow %t with %d changes, most in %q", tally.Overflow, len(tally.Changes), tally.Largest)
	}
}

func TestLog_timesOfSeveralCommits(t *testing.T) {
	t.Parallel()
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	log, tx := NewLog(&rows.Rules{}), NewTransaction(namesOfRun(nil))
	for i, table := range []string{"inbox", "stock", "stock", "inbox"} {
		tx.Add(insert(table, 0))
		log.Add(tx, at(int64(1+i)))
		tx.Reset()
	}
	if got, want := log.Times(0, time.Time{}, at(3)), (Times{First: at(1), BeforeAck: at(3), Grown: at(2)}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got := log.Times(0, at(4), at(1)).BeforeAck; !got.Equal(at(4)) {
		t.Errorf("a row of second 4 ends at %v", got)
	}
}

func TestLog_partialWithinItsType(t *testing.T) {
	t.Parallel()
	log, tx := NewLog(&rows.Rules{}), NewTransaction(namesOfRun(nil))
	log.TypeOf = func(seq int64) int { return int(seq % 2) }
	for seq, table := range []string{"orders", "payments", "orders", "payments", "orders", "inbox"} {
		tx.Add(insert(table, int64(seq)))
		log.Add(tx, time.Time{})
		tx.Reset()
	}
	for p := range log.Named() {
		if p.Partial != (p.Seq == 5) {
			t.Errorf("%+v", p)
		}
	}
}

func TestTransaction_memoryDoesNotGrowWithRows(t *testing.T) { //nolint:paralleltest // it measures the heap
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	tx, id, before := NewTransaction(namesOfRun(nil)), idOf(1), heap()
	for i := range 50_000 {
		tx.Add(&decoding.Change{Table: "lines", New: []decoding.Column{{Name: "id", Type: "uuid", Value: id}, {Name: "n", Type: "text", Value: strconv.Itoa(i)}}})
	}
	if after := heap(); after > before+200_000 || tx.Shape() != "lines (insert)" {
		t.Errorf("the heap grew from %d to %d bytes for %q", before, after, tx.Shape())
	}
}

func TestSample_hasColumnsAndWhatNamesTheMessage(t *testing.T) {
	t.Parallel()
	var s Sample
	names, sku := namesOfRun(nil), decoding.Column{Name: "sku", Value: "sku-1"}
	s.Add(&decoding.Change{Table: "orders", Op: decoding.Insert, New: []decoding.Column{{Name: "ref", Value: "order-1"}, {Name: "note", Null: true}, sku}}, names)
	update := &decoding.Change{Table: "stock", Op: decoding.Update, WholeOld: true, Old: []decoding.Column{sku, {Name: "n", Value: "1"}}, New: []decoding.Column{sku, {Name: "n", Value: "2"}}}
	for s.Add(update, names) {
	}
	if got, want := fmt.Sprint(s.Writes()), "[{orders insert [ref sku] [ref]} {stock update [n] []}]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
