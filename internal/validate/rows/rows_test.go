package rows

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2027, time.March, 1, 12, 7, 10, 0, time.UTC)

// play returns the state of a run of 4 s that starts some seconds after noon. A line is a commit, such as
// "2 t id=1 n=5 > id=1 n=7": its message or ?, a table, and the row before and after. NOW is a time of the run.
func play(after int, tables map[string]Table, lines ...string) *State {
	r := &Run{Tables: tables, Start: noon.Add(time.Duration(after) * time.Second)}
	r.End = r.Start.Add(4 * time.Second)
	parse := func(text string) (row Row) {
		for _, pair := range strings.Fields(text) {
			column, value, _ := strings.Cut(pair, "=")
			row = append(row, Value{column, value, strings.HasPrefix(value, "order-")})
		}
		return row
	}
	clock := strings.NewReplacer("NOW", r.Start.Format("2006-01-02T15:04:05Z"), "LATER", r.Start.Add(time.Hour).Format("2006-01-02T15:04:05Z"),
		"EPOCH", strconv.FormatInt(r.Start.UnixMilli(), 10), "MINUTE", r.Start.Format("2006-01-02T15:04"), "UUID", fmt.Sprintf("%08x-0000-4000-8000-00000000000", after))
	for i, line := range lines {
		words := strings.SplitN(clock.Replace(line), " ", 3)
		before, now, _ := strings.Cut(words[2], ">")
		c := Change{Table: words[1], Old: parse(before), New: parse(now), Commit: i, Owner: Unowned}
		if n, err := strconv.ParseInt(words[0], 10, 64); err == nil {
			c.Owner = n
		}
		for _, v := range c.New {
			if was, _ := c.Old.columnText(v.Column); c.Old != nil && was != v.Text {
				c.Updated = append(c.Updated, v.Column)
			}
		}
		r.Changes = append(r.Changes, c)
	}
	return r.State()
}

func describe(c *Comparison) string {
	var all []string
	for _, d := range c.Differences {
		text := strings.Join(d.Lines, " / ")
		if d.Doubt != "" {
			text += " doubt"
		} else if !d.IsEffect {
			text += " unlisted"
		}
		text += []string{"", " ordered", " varies"}[d.Stability]
		if d.HasRepeats() {
			text += fmt.Sprint(" +", d.Repeated)
		}
		if d.HasMissing() {
			text += fmt.Sprint(" -", d.Missing)
		}
		all = append(all, text)
	}
	if len(c.Omitted) > 0 {
		all = append(all, "omitted "+strings.Join(c.Omitted, ", "))
	}
	return strings.Join(all, "; ")
}

func lines(text string) []string { return strings.Split(text, " | ") }

func TestCompare(t *testing.T) {
	t.Parallel()
	keyed := map[string]Table{"t": {Columns: map[string]Column{}, Keys: [][]string{{"id"}}}}
	typed := func(typ string) map[string]Table {
		return map[string]Table{"t": {Columns: map[string]Column{"v": {Type: typ}}, Keys: [][]string{{"id"}}}}
	}
	family := map[string]Table{
		"p": {Columns: map[string]Column{"id": {Serial: true}}, Keys: [][]string{{"id"}}},
		"t": {Columns: map[string]Column{"p": {Parent: "p", ParentColumn: "id"}}},
	}
	const transfer = "0 t id=1 v=100 > id=1 v=90 | 0 t id=2 v=100 > id=2 v=110"
	const twoOrders = "0 p > id=1 k=order-0 | 1 p > id=2 k=order-1 | 0 t > p=1 v=5 | 1 t > p=2 v=6"
	const linked = "0 p > id=UUID1 k=order-0 | 1 p > id=UUID2 k=order-1 | 0 t > p=UUID1 v=5 | 1 t > p=UUID2 v=5"
	const counted = "0 t id=1 v=0 > id=1 v=1 | 1 t id=1 v=1 > id=1 v=2"
	const numbered = "0 t > id=1 v=7 | 1 t > id=2 v=7 | 2 t > id=3 v=7 | 3 t > id=4 v=7"
	for name, c := range map[string]struct {
		tables                               map[string]Table
		effects                              string // t.v by default
		drill, reference, reversed, repeated string // reference is drill by default
		want                                 string
	}{
		"a transfer": {tables: keyed, drill: transfer},
		"a transfer made twice": {tables: keyed, drill: transfer + " | 0 t id=1 v=90 > id=1 v=80 | 0 t id=2 v=110 > id=2 v=120", reference: transfer,
			want: "t[id=1].v: 80, reference 90 / t[id=2].v: 120, reference 110 +[0 0]"},
		"the wrong account": {tables: keyed, drill: "0 t id=3 v=100 > id=3 v=110", reference: "0 t id=2 v=100 > id=2 v=110",
			want: "t[id=3].v: 110, reference 100 / t[id=2].v: 100, reference 110 +[0] -[0]"},
		"a lost update": {tables: keyed, drill: "0 t id=1 v=0 > id=1 v=3 | 1 t id=1 v=3 > id=1 v=4", reference: "0 t id=1 v=0 > id=1 v=3 | 1 t id=1 v=3 > id=1 v=7", want: "t[id=1].v: 4, reference 7 -[]"},
		"a loss and a duplicate": {tables: keyed, drill: "1 t id=1 v=0 > id=1 v=1 | 1 t id=1 v=1 > id=1 v=2", reference: counted,
			want: "t.v: equal, but message 0 never wrote it, and another commit made up for that +[1] -[0]"},
		"a loss and an unnamed commit": {tables: keyed, drill: "1 t id=1 v=0 > id=1 v=1 | ? t id=1 v=1 > id=1 v=2", reference: counted,
			want: "t.v: equal, but message 0 never wrote it, and another commit made up for that doubt +[] -[0]"},
		"money":               {tables: keyed, drill: "0 t > id=a v=$2,000.00", reference: "0 t > id=a v=$1,000.00", want: "t[id=a].v: 2000, reference 1000 +[0]"},
		"a scale":             {tables: keyed, drill: "0 t > id=a v=1.50", reference: "0 t > id=a v=1.5"},
		"rounding":            {tables: typed("real"), drill: "0 t > id=a v=0.30001", reference: "0 t > id=a v=0.3"},
		"no rounding":         {tables: typed("numeric"), drill: "0 t > id=a v=0.3000000000001", reference: "0 t > id=a v=0.3", want: "t[id=a].v: 0.3000000000001, reference 0.3 +[0]"},
		"a float in JSON":     {tables: keyed, drill: `0 t > id=a v={"n":[0.30000000000000004]}`, reference: `0 t > id=a v={"n":[0.3]}`},
		"a document":          {tables: keyed, drill: `0 t > id=a v={"at":"NOW","paid":6,"ok":true,"x":{},"y":[]}`, reference: `0 t > id=a v={"at":"NOW","paid":3,"ok":true,"x":{},"y":[]}`, want: "t[id=a].v/paid: 6, reference 3 +[0]"},
		"a map":               {tables: keyed, drill: `0 t > id=a v={"order-1":2,"order-2":1}`, reference: `0 t > id=a v={"order-1":1,"order-2":2}`, want: "t[id=a].v/*: 2 values (with an extra order-1: 2), reference 2 values (with an extra order-1: 1) -[0]"},
		"items that are torn": {tables: keyed, drill: `0 t > id=a v=[{"a":1,"b":2},{"a":2,"b":1}]`, reference: `0 t > id=a v=[{"a":1,"b":1},{"a":2,"b":2}]`, want: `t[id=a].v: [{"a":1,"b":2},{"a":2,"b":1}], reference [{"a":1,"b":1},{"a":2,"b":2}] -[0]`},
		"an array in any order": {tables: typed("text[]"), drill: `0 t > id=a v={b,"a\"",c}`, reference: `0 t > id=a v={"a\"",b,c}`, reversed: `0 t > id=a v={c,b,"a\""}`,
			want: "omitted the order within t.v"},
		"a list with an extra item": {tables: keyed, drill: "0 t > id=a v=x,y,y", reference: "0 t > id=a v=x,y", reversed: "0 t > id=a v=y,x",
			want: "t[id=a].v: 3 values (with an extra y), reference 2 values +[0]; omitted the order within t.v"},
		"an hour more":               {tables: keyed, drill: "0 t > id=a v=LATER", reference: "0 t > id=a v=NOW", want: "t[id=a].v: 2027-03-01T13:07:10Z, reference 2027-03-01T12:08:40Z +[0]"},
		"fixed times do not move":    {tables: keyed, drill: "0 t > id=a v=2030-01-01T00:00:01Z | 1 t > id=b v=2031-01-01T00:00:01Z", reference: "0 t > id=a v=2030-01-01T00:00:01Z | 1 t > id=b v=2031-01-01T00:01:31Z", want: "t[id=b].v: 2031-01-01T00:00:01Z, reference 2031-01-01T00:01:31Z -[1]"},
		"milliseconds since 1970":    {tables: keyed, drill: "0 t > id=a v=EPOCH", reversed: "0 t > id=a v=EPOCH"},
		"a bucket of the minute":     {tables: keyed, drill: "0 t > id=MINUTE v=2"},
		"two buckets":                {tables: keyed, drill: "0 t > id=2027-03-01T12:06 v=1 | 1 t > id=MINUTE v=1", reference: "0 t > id=MINUTE v=2", want: "t[id=<time>]: 2 rows, reference 1 row doubt +[1]"},
		"a bucket as a number":       {tables: keyed, drill: "0 t > id=1207 v=2", reference: "0 t > id=1208 v=2", want: "t[id=1207]: 1 row, reference 0 rows / t[id=1208]: 0 rows, reference 1 row doubt +[0] -[0]"},
		"random keys":                {tables: keyed, drill: "0 t > id=UUID1 v=2", reversed: "0 t > id=UUID2 v=2", want: "omitted random UUIDs in t.id"},
		"random keys of seeded rows": {tables: keyed, drill: "0 t id=UUID1 v=0 > id=UUID1 v=2", reversed: "0 t id=UUID1 v=0 > id=UUID1 v=2", want: "omitted random UUIDs in t.id"},
		"a link without a constraint": {tables: map[string]Table{"p": {Keys: [][]string{{"id"}}}}, drill: strings.ReplaceAll(linked, "p=UUID2", "p=UUID1"), reference: linked, reversed: linked,
			want: "t[p=p[k=order-0]]: 2 rows, reference 1 row / t[p=p[k=order-1]]: 0 rows, reference 1 row +[1] -[1]; omitted random UUIDs in p.id"},
		"added again below the rounding": {tables: typed("real"), drill: "0 t id=1 v=1000000 > id=1 v=1000001 | ? t id=1 v=1000001 > id=1 v=1000002", reference: "0 t id=1 v=1000000 > id=1 v=1000001",
			want: "t.v: written in 2 commits, reference 1 doubt +[]"},
		"a random code that is replaced": {tables: keyed, drill: "0 t > id=a v=UUID1 | 0 t id=a v=UUID1 > id=a v=UUID2", reference: "0 t > id=a v=UUID1", reversed: "0 t > id=a v=UUID1",
			want: "t.v: written in 2 commits, reference 1 doubt +[0]; omitted random UUIDs in t.v"},
		"noise that is written again": {tables: keyed, drill: "0 t > id=a x=p | 0 t id=a x=p > id=a x=s", reference: "0 t > id=a x=q", reversed: "0 t > id=a x=r",
			want: "t.x: written in 2 commits, reference 1 doubt +[0]; omitted t.x"},
		"a sequence with gaps":         {tables: keyed, drill: strings.ReplaceAll(numbered, "id=4", "id=9"), reference: numbered, reversed: numbered, want: "omitted t.id"},
		"parents with other numbers":   {tables: family, drill: "1 p > id=1 k=order-1 | 0 p > id=5 k=order-0 | 0 t > p=5 v=5 | 1 t > p=1 v=6", reference: twoOrders, want: "omitted p.id"},
		"a child of the wrong parent":  {tables: family, drill: strings.ReplaceAll(twoOrders, "p=2", "p=1"), reference: twoOrders, want: "t[p=p[k=order-0]]: 2 rows, reference 1 row / t[p=p[k=order-1]]: 0 rows, reference 1 row +[1] -[1]; omitted p.id"},
		"replaced in two commits":      {effects: "t", drill: "0 t > k=order-0 | 0 t k=order-0 > | 0 t > k=order-0", reference: "0 t > k=order-0"},
		"an outbox":                    {effects: "t", drill: "0 t > k=order-0 | 0 t k=order-0 > | 0 t > k=order-0 | 0 t k=order-0 >", reference: "0 t > k=order-0 | 0 t k=order-0 >", want: "t[k=order-0]: 2 rows, reference 1 row +[0]"},
		"an outbox that is not empty":  {effects: "t", drill: "0 t > k=order-0", reference: "0 t > k=order-0 | 0 t k=order-0 >", want: "t: 1 row, reference 0 rows doubt"},
		"a table that is pruned":       {effects: "t", drill: "0 t > k=order-0 | 1 t > k=order-1", reference: "0 t > k=order-0 | 1 t > k=order-1 | 0 t k=order-0 >", want: "t[k=order-0]: 1 row, reference 0 rows doubt +[0]"},
		"a truncation":                 {effects: "t", drill: "0 t > k=x | ? t > | ? t >", reference: "0 t > k=x", want: "t: 0 rows, reference 2 rows -[0]"},
		"a seeded row deleted twice":   {effects: "t", drill: "0 t k=gift > | 0 t k=gift >", reference: "0 t k=gift >", want: "t: 0 rows, reference 1 row +[]"},
		"a version is no effect":       {tables: keyed, effects: "t", drill: "0 t id=1 s=a n=0 > id=1 s=b n=1 | 0 t id=1 s=b n=1 > id=1 s=b n=2", reference: "0 t id=1 s=a n=0 > id=1 s=b n=1", want: "t[id=1].n: 2, reference 1 unlisted +[0]"},
		"a column of an updated table": {tables: keyed, effects: "t", drill: "0 t id=1 n=0 > id=1 n=6", reference: "0 t id=1 n=0 > id=1 n=3", want: "t[id=1].n: 6, reference 3 +[0]"},
		"noise":                        {tables: keyed, drill: "0 t > id=a v=1 x=p", reference: "0 t > id=a v=1 x=q", reversed: "0 t > id=a v=1 x=r", want: "omitted t.x"},
		"a random effect":              {tables: keyed, drill: "0 t > id=a v=1", reference: "0 t > id=a v=2", reversed: "0 t > id=a v=3", repeated: "0 t > id=a v=4", want: "t[id=a].v: 1, reference 2 varies -[0]"},
		"the last writer":              {tables: keyed, drill: "0 t > id=a v=1", reference: "0 t > id=a v=2", reversed: "0 t > id=a v=3", repeated: "0 t > id=a v=2", want: "t[id=a].v: 1, reference 2 ordered -[0]"},
		"sold out":                     {effects: "t", drill: "0 t > k=order-0 | 0 t > k=order-0", reference: "0 t > k=order-0", reversed: "1 t > k=order-1 | 2 t > k=order-2", repeated: "0 t > k=order-0", want: "t[k=order-0]: 2 rows, reference 1 row ordered +[0]"},
		"any free voucher": {tables: keyed, effects: "t", drill: "0 t id=1 > | 1 t id=3 >", reference: "0 t id=1 > | 1 t id=2 >", reversed: "1 t id=1 > | 0 t id=2 >",
			want: "t[id=3]: 0 rows, reference 1 row / t[id=2]: 1 row, reference 0 rows doubt +[] -[]"},
	} {
		rules := &Rules{Effects: []string{cmp.Or(c.effects, "t.v")}}
		reference := play(90, c.tables, lines(cmp.Or(c.reference, c.drill))...)
		var v *Variation
		var repeated *State
		if c.repeated != "" {
			repeated = play(110, c.tables, lines(c.repeated)...)
		}
		if c.reversed != "" {
			v = Learn(reference, play(100, c.tables, lines(c.reversed)...), repeated, rules)
		}
		if got := describe(new(Compare(play(0, c.tables, lines(c.drill)...), reference, rules, v))); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func TestState_only(t *testing.T) {
	t.Parallel()
	s := play(0, nil, "0 t v=0 > v=1", "1 t v=1 > v=2", "2 t v=2 > v=3", "1 u > k=1", "? w > k=1")
	prefix := s.Only(func(owner int64) bool { return owner < 1 })
	if c := Compare(play(0, nil, "0 t v=0 > v=1", "? w > k=1"), prefix, &Rules{}, nil); len(c.Differences)+len(prefix.Mixed) > 0 || !prefix.HasUnowned("w") || prefix.HasUnowned("t") {
		t.Errorf("the first message: %s, mixed %v", describe(&c), prefix.Mixed)
	}
	if gap := s.Only(func(owner int64) bool { return owner != 1 }); !gap.Mixed["t"] || !slices.Equal(gap.Tables(), []string{"t", "w"}) {
		t.Errorf("without the second: mixed %v of %v", gap.Mixed, gap.Tables())
	}
}

func TestRules(t *testing.T) {
	t.Parallel()
	r := &Rules{Effects: []string{"public.T.v", "t.same", "u", "stocks"}, Ignore: []string{"t", "audit"}}
	if r.Ignores("t", "v") || !r.Ignores("t", "x") || r.IgnoresTable("t") || !r.IgnoresTable("audit") {
		t.Error("an entry for a column must outrank that for its table")
	}
	if got := r.Unwritten(play(0, nil, "0 t v=0 same=1 > v=1 same=1", "0 u > k=1")); !slices.Equal(got, []string{"t.same", "stocks"}) {
		t.Errorf("unwritten: %v", got)
	}
}

func TestCompare_refusesTooManyPaths(t *testing.T) {
	t.Parallel()
	var members []string
	for i := range MaxFields + 1 {
		members = append(members, `"`+strings.Map(func(r rune) rune { return r - '0' + 'a' }, strconv.Itoa(i))+`":1`)
	}
	s := play(0, nil, "0 t > v={"+strings.Join(members, ",")+"}")
	if c := Compare(s, s, &Rules{}, Learn(s, s, nil, &Rules{})); !slices.Equal(c.TooWide, []string{"t"}) {
		t.Errorf("too wide: %v", c.TooWide)
	}
}

func FuzzSplit(f *testing.F) {
	for _, text := range []string{`{"a": [1, {"order-1": "2027-01-01 10:00:00+05:30"}]}`, `{{a,"b\\"},{NULL,""}}`, "-$1,000.50", "1e999", strings.Repeat("[", 99) + strings.Repeat("]", 99)} {
		f.Add(text, true)
		f.Add(text, false)
	}
	f.Fuzz(func(t *testing.T, text string, isArray bool) {
		tables := map[string]Table{"t": {Columns: map[string]Column{"v": {Type: map[bool]string{true: "text[]"}[isArray]}}}}
		state := func(text string) *State {
			return (&Run{Tables: tables, Start: noon, End: noon, Changes: []Change{{Table: "t", New: Row{{Column: "v", Text: text}}}}}).State()
		}
		if c := Compare(state(text), state(text), &Rules{}, nil); c.Differences != nil {
			t.Errorf("it differs from itself: %s", describe(&c))
		}
		if c := Compare(state(text+"x"), state(text), &Rules{}, nil); c.Differences == nil && c.TooWide == nil {
			t.Error("a further letter makes no difference")
		}
	})
}

func TestCompare_listedTableCoversTheSumsOfAnUpsert(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		column   string
		amount   int
		isEffect bool
	}{{"months", 12, true}, {"stock", -3, true}, {"seen", 1, false}, {"left", -1, false}, {"last_offset", 7, false}} {
		value := func(updates int) string { return fmt.Sprintf("id=order-1 %s=%d", row.column, 50+updates*row.amount) }
		commits := []string{"1 t > " + value(0), "2 t " + value(0) + " > " + value(1), "2 t " + value(1) + " > " + value(2)}
		c := Compare(play(0, nil, commits...), play(9, nil, commits[:2]...), &Rules{Effects: []string{"t"}}, nil)
		if len(c.Differences) != 1 || c.Differences[0].IsEffect != row.isEffect {
			t.Errorf("%+v: %s", row, describe(&c))
		}
	}
}

// Learn ranges over a map, so one call can be right by chance.
func TestLearn_countAndSerialEffectBothDependOnOrder(t *testing.T) {
	t.Parallel()
	commits := []string{"0 t > v=1", "1 t > v=2", "2 t > v=3", "3 t > v=4"}
	forward := play(0, nil, commits...)
	reversed := play(10, nil, "4 t > v=1", "3 t > v=2", "2 t > v=3", "1 t > v=4", "0 t > v=5")
	repeated := play(20, nil, commits...)
	for range 200 {
		learnt := Learn(forward, reversed, repeated, &Rules{Effects: []string{"t.v"}})
		if got := learnt.behaviourOf("t", fieldID{column: "v"}).Stability; got != Ordered {
			t.Fatalf("stability %v, want %v", got, Ordered)
		}
	}
}
