package values

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
	"spillway/internal/validate/rows"
)

const messages = 40

// handling is what a service does for one message. A build edits it.
type handling struct {
	seq, position int64
	now           time.Time
	luck          *rand.Rand

	table     string
	row       map[string]string // nil if the message is skipped
	event     map[string]any
	lines     int   // rows in a second table
	amount    int64 // which it adds to a shared row
	alerts    bool  // it publishes an event that names no message
	isDeleted bool  // its row, instead of the update
	isSent    bool  // a job has updated its row
}

type build struct {
	edits   []func(h *handling)
	threads bool // it commits every second message before its predecessor
	jitter  bool // the same, at random
	ignore  []string
}

func with(edits ...func(*handling)) build { return build{edits: edits} }

func sets(column string, value func(*handling) any) func(*handling) {
	return func(h *handling) {
		if h.row != nil {
			h.row[column] = fmt.Sprint(value(h))
		}
	}
}

func rowOf(columns map[string]string) (row rows.Row) {
	for _, name := range slices.Sorted(maps.Keys(columns)) {
		row = append(row, rows.Value{Column: name, Text: columns[name], Names: strings.HasSuffix(name, "ref")})
	}
	return row
}

func (b build) run(t *testing.T, start time.Time, luck *rand.Rand) *Run {
	t.Helper()
	run := &Run{Rules: rows.Rules{Ignore: b.ignore}}
	run.Rows = rows.Run{Start: start, End: start.Add(5 * time.Second), Tables: map[string]rows.Table{}}
	run.Events = run.Rows
	add := func(to *rows.Run, c rows.Change) { to.Changes = append(to.Changes, c) }
	columns := map[string]rows.Column{"sent": {}}
	var swap, total int64
	for position := range int64(messages) {
		if position%2 == 0 {
			if swap = 0; b.threads || (b.jitter && luck.IntN(2) == 0) {
				swap = 1
			}
		}
		h := &handling{seq: position ^ swap, position: position, luck: luck, table: "parcels", lines: 2, isSent: true}
		h.now = start.Add(time.Duration(position)*100*time.Millisecond + time.Millisecond)
		ref := fmt.Sprint("parcel-", h.seq)
		h.row = map[string]string{
			"id": fmt.Sprint(position + 1), "ref": ref, "grams": fmt.Sprint(1000 + h.seq%7*500), "depot": fmt.Sprint("D", h.seq%5),
			"at": h.now.Format(time.RFC3339Nano), "token": fmt.Sprint("t", luck.Uint64()), "uuid": fmt.Sprintf("%08x-0000-4000-8000-000000000000", luck.Uint32()),
		}
		h.event = map[string]any{"status": "new", "ms": h.now.UnixMilli(), "items": []map[string]any{{"n": 1, "sku": "a"}, {"n": 2, "sku": "b"}}, "meta": map[string]any{}}
		for _, edit := range b.edits {
			edit(h)
		}
		if h.row == nil {
			continue
		}
		for name := range h.row {
			columns[name] = rows.Column{}
		}
		run.Rows.Tables[h.table] = rows.Table{Columns: columns, Keys: [][]string{{"id"}}}
		run.Rows.Tables["lines"] = rows.Table{Columns: map[string]rows.Column{"parcel": {Parent: h.table, ParentColumn: "id"}, "id": {Serial: true}, "n": {}}}
		stored := rowOf(h.row)
		add(&run.Rows, rows.Change{Table: h.table, New: stored, Owner: h.seq, Commit: int(position)})
		for i := range h.lines {
			line := map[string]string{"id": fmt.Sprint(luck.Uint64()), "parcel": h.row["id"], "n": fmt.Sprint(i)}
			add(&run.Rows, rows.Change{Table: "lines", New: rowOf(line), Owner: h.seq, Commit: int(position)})
		}
		if h.amount > 0 {
			sum := rows.Change{Table: "totals", Old: rowOf(map[string]string{"sum": fmt.Sprint(total)}), Updated: []string{"sum"}, Owner: h.seq, Commit: int(position)}
			total += h.amount
			sum.New = rowOf(map[string]string{"sum": fmt.Sprint(total)})
			add(&run.Rows, sum)
		}
		if h.alerts {
			add(&run.Events, rows.Change{Table: "x/low", New: rows.Row{}, Owner: rows.Unowned})
		}
		if h.row["sent"] = "t"; h.isDeleted {
			add(&run.Rows, rows.Change{Table: h.table, Old: stored, Owner: h.seq, Commit: messages + int(position)})
		} else if h.isSent {
			add(&run.Rows, rows.Change{Table: h.table, Old: stored, New: rowOf(h.row), Updated: []string{"sent"}, Owner: h.seq, Commit: messages + int(position)})
		}
		body := string(must.Get(json.Marshal(h.event))(t))
		add(&run.Events, rows.Change{Table: "x/new", New: rowOf(map[string]string{"body": body, "ref": ref}), Owner: h.seq})
	}
	return run
}

var noon = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

// gate runs at least four pairs, in the order A B, B A.
func gate(t *testing.T, base, change build, start time.Time, testSeed uint64) (verdict string, found Findings) {
	t.Helper()
	luck := rand.New(rand.NewPCG(testSeed, 1))
	var s Series
	for pair, seed := 0, uint64(0); pair < 4 || s.NeedsRepeat(); pair++ {
		if !s.NeedsRepeat() {
			seed++
		}
		a := base.run(t, start.Add(time.Duration(20*pair+10*(pair%2))*time.Second), luck)
		b := change.run(t, start.Add(time.Duration(20*pair+10*(1-pair%2))*time.Second), luck)
		successors := map[string]string{}
		if b.Rows.Tables["items"].Keys != nil {
			successors["parcels"] = "items"
		}
		if s.Add(seed, a, b, successors); pair > 8 {
			t.Fatalf("it still repeats: %+v", s.Findings)
		}
	}
	var words []string
	for _, c := range s.Changed {
		words = append(words, strings.Replace(c.Name, "items.", "parcels.", 1)+" "+string(c.Proof))
	}
	return strings.Join(words, ", "), s.Findings
}

var harmless = map[string]func(*handling){
	"a new column":                    sets("scanner", func(h *handling) any { return h.seq }),
	"other serial numbers":            sets("id", func(h *handling) any { return 50 + 2*h.position }),
	"a new path":                      func(h *handling) { h.event["carrier"] = "post" },
	"a new path in a list":            func(h *handling) { h.event["items"].([]map[string]any)[0]["unit"] = "kg" },
	"a column that names its message": sets("other_ref", func(h *handling) any { return h.row["ref"] }),
	"a first member":                  func(h *handling) { h.event["meta"] = map[string]any{"source": "x"} },
	"a renamed table":                 func(h *handling) { h.table = "items" },
	"a slower job":                    func(h *handling) { h.isSent = h.position < 30 },
	"skipped messages": func(h *handling) {
		if h.seq%10 == 3 {
			h.row = nil
		}
	},
}

// defects are named by what they change.
var defects = map[string]func(*handling){
	"parcels.grams":        sets("grams", func(h *handling) any { return 1 + h.seq%7 }),
	"parcels.at":           sets("at", func(h *handling) any { return h.now.Add(time.Hour).Format(time.RFC3339Nano) }),
	"parcels.depot":        sets("depot", func(h *handling) any { return fmt.Sprint("D", (h.seq+1)%5) }), // the same values, in other rows
	"parcels.token":        func(h *handling) { delete(h.row, "token") },
	"lines":                func(h *handling) { h.lines-- },
	"x/new.body/status":    func(h *handling) { delete(h.event, "status") },
	"x/new.body/items/*/n": func(h *handling) { h.event["items"].([]map[string]any)[1]["n"] = 2 + h.seq%2 },
}

func TestSeries_generatedChanges(t *testing.T) {
	t.Parallel()
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 0))
		base := build{jitter: r.IntN(3) == 0}
		change := base
		var drawn, want []string
		for _, name := range slices.Concat(slices.Sorted(maps.Keys(harmless)), slices.Sorted(maps.Keys(defects))) {
			if edit := harmless[name]; edit != nil && r.IntN(3) == 0 {
				change.edits = append(change.edits, edit)
				drawn = append(drawn, name)
			} else if edit == nil && r.IntN(5) == 0 {
				change.edits = append(change.edits, defects[name])
				want = append(want, name+" proven")
			}
		}
		got, _ := gate(t, base, change, noon, seed)
		if strings.Join(slices.Sorted(strings.SplitSeq(got, ", ")), ", ") != strings.Join(want, ", ") {
			t.Errorf("seed %d, %q, jitter %v: %q, want %q", seed, drawn, base.jitter, got, want)
		}
	}
}

func TestSeries_proofs(t *testing.T) {
	t.Parallel()
	numbered := sets("number", func(h *handling) any { return fmt.Sprint("no ", h.position) })
	dated := sets("day", func(h *handling) any { return h.now.Format("Monday") })
	version := func(v string) func(*handling) { return sets("build", func(*handling) any { return v }) }
	flaky := sets("build", func(h *handling) any { return 1 + h.luck.IntN(80)/79 })
	corrupt := sets("build", func(h *handling) any { return 1 + h.luck.IntN(8)/7 })
	last := sets("build", func(h *handling) any { return h.position - h.seq })
	adds := func(unit int64) build {
		return build{edits: with(func(h *handling) { h.amount = unit * (1 + h.seq%7) }).edits, jitter: true}
	}
	fewerLines := adds(1)
	fewerLines.edits = append(fewerLines.edits, func(h *handling) { h.lines *= int(h.seq % 2) })
	swapped := func(h *handling) {
		h.event["items"] = []map[string]any{{"n": 2, "sku": "a", "tax": map[string]any{"vat": 7}}, {"n": 1, "sku": "b"}}
	}
	someTokens := func(h *handling) {
		maps.DeleteFunc(h.row, func(name, _ string) bool { return name == "token" && h.seq > 3 })
	}
	for name, row := range map[string]struct {
		base, change build
		start        time.Time
		want         string
	}{
		"a build's version":            {with(version("1")), with(version("2")), noon, "parcels.build proven"},
		"an ignored one":               {with(version("1")), build{edits: with(version("2")).edits, ignore: []string{"parcels.build"}}, noon, ""},
		"an ignored list":              {build{}, build{edits: with(defects["x/new.body/items/*/n"]).edits, ignore: []string{"x/new.body/items"}}, noon, ""},
		"other rows in some pairs":     {with(version("1")), with(flaky), noon, "parcels.build unrepeated"},
		"other rows in every pair":     {with(version("1")), with(corrupt), noon, "parcels.build erratic"},
		"other rows on both sides":     {with(corrupt), with(corrupt), noon, ""},
		"other rows for their order":   {with(last), build{edits: with(last).edits, jitter: true}, noon, "parcels.build reordered"},
		"new threads":                  {with(numbered), build{edits: with(numbered).edits, threads: true}, noon, "parcels.number reordered"},
		"threads and a lost value":     {build{}, build{edits: with(defects["parcels.token"]).edits, threads: true}, noon, "parcels.token proven"},
		"a new day":                    {with(dated), with(dated), noon.Add(12*time.Hour - 7*time.Second), ""},
		"a sum of threads":             {adds(1000), adds(1), noon, "totals.sum proven"},
		"beside a lost table":          {adds(1000), fewerLines, noon, "totals.sum proven"},
		"the same sum":                 {adds(1), adds(1), noon, ""},
		"swapped items and a new path": {build{}, with(swapped), noon, "x/new.body/items proven, x/new.body/items/* proven"},
		"most tokens are missing":      {build{}, with(someTokens), noon, "parcels.token proven"},
		"an event without a message":   {with(func(h *handling) { h.alerts = h.seq%3 == 0 }), build{}, noon, "x/low proven"},
		"a forgotten delete":           {with(func(h *handling) { h.isDeleted = true }), with(func(h *handling) { h.isSent = false }), noon, "parcels proven"},
		"more rows":                    {build{}, with(func(h *handling) { h.lines++ }), noon, ""},
		"a job that never runs":        {build{}, with(func(h *handling) { h.isSent = false }), noon, "parcels.sent proven"},
	} {
		if got, _ := gate(t, row.base, row.change, row.start, 1); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestSeries_namesWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	_, found := gate(t, build{}, with(harmless["a new column"], harmless["skipped messages"], defects["parcels.grams"]), noon, 1)
	const want = `{"compared":["lines","parcels","x/new"],"omitted":["lines.id","parcels.id","parcels.token","the orders that only one side applied"],` +
		`"entangled":null,"added":["parcels.scanner"],"changed":[{"name":"parcels.grams","proof":"proven","rows":36,"of":36,"whole_row":false,"gone":false,"in_events":false}]}`
	if got := string(must.Get(json.Marshal(found))(t)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got := found.Changed[0].Example; got != "parcels[ref=parcel-0].grams: 1, base 1000" {
		t.Errorf("the example is %q", got)
	}
}

func TestSeries_needsThreePairsWithOneSeed(t *testing.T) {
	t.Parallel()
	luck := rand.New(rand.NewPCG(1, 1))
	var s Series
	for pair, seed := range []uint64{1, 1, 2, 2, 2} {
		s.Add(seed, build{}.run(t, noon, luck), with(defects["parcels.grams"]).run(t, noon, luck), nil)
		if isProven := s.Changed[0].Proof == Proven; isProven != (pair == 4) {
			t.Errorf("after pair %d: %+v", pair+1, s.Changed)
		}
	}
}

func TestSeries_aRowSharedWithSkippedOrdersIsNotChecked(t *testing.T) {
	t.Parallel()
	adds := func(h *handling) { h.amount = 1 }
	if got, found := gate(t, with(adds), with(adds, harmless["skipped messages"]), noon, 1); got != "" || !found.IsIncomplete() {
		t.Errorf("%+v", found)
	}
}
