package writes

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
)

// A simulated drill has three carts with three events each. Message m is version 1 + m/3 of cart m%3.
const carts, simulatedMessages = 3, 9

// cart is a row of the table carts.
type cart struct{ version, value, previous int }

// event is a message as a handler sees it.
type event struct {
	version, amount int
	row, seen       cart // seen is the row as the handler has read it, without a lock
}

// A handler returns the new row. If that is unchanged, it commits nothing.
type handler func(e event) cart

func addsAll(e event) cart {
	return cart{version: max(e.version, e.row.version), value: e.row.value + e.amount}
}

func addsToSeen(e event) cart {
	return cart{version: max(e.version, e.row.version), value: e.seen.value + e.amount}
}

func replaces(e event) cart { return cart{e.version, e.amount, e.row.value} }

// doublesOrAdds decides on what it has read, so that its result depends on more than the order of the commits.
func doublesOrAdds(e event) cart {
	if e.seen != e.row {
		return cart{version: e.row.version + 1, value: e.row.value}
	}
	return cart{version: e.row.version + 1, value: 2*e.row.value + e.amount}
}

func ifNewer(h handler) handler {
	return func(e event) cart {
		if e.version <= e.row.version {
			return e.row
		}
		return h(e)
	}
}

func ifNext(h handler) handler {
	return func(e event) cart {
		if e.version != e.row.version+1 {
			return e.row
		}
		return h(e)
	}
}

// simulation is a drill of a service whose commits update carts, and add a row to the table log.
type simulation struct {
	handler    handler
	effects    string // separated by spaces
	lateEvents string
	handled    Order   // the order of the drill
	dropped    []int64 // the drill acks them without a commit
	parked     []int64
	outside    bool // no proxy sees the deliveries
	oneVersion bool // the messages are no events of aggregates

	racesInDrill, racesInReference bool // each handler reads before the previous one of its cart has committed
	restarts                       bool // the drill resets each cart before its version 3
	swapsInReference               bool // a parallel reference run commits two neighbours of a cart in reverse

	steady         bool
	namesOnlyFirst bool // all commits of a cart are credited to its first message, and write no log

	references References
	made       []string
}

func (c cart) row(id int64) rows.Row {
	return rows.Row{
		{Column: "id", Text: fmt.Sprint("cart-", id)}, {Column: "version", Text: strconv.Itoa(c.version)},
		{Column: "value", Text: strconv.Itoa(c.value)}, {Column: "previous", Text: strconv.Itoa(c.previous)},
	}
}

// commit adds the changes of a message to a tally.
func commit(t *Tally, m int64, before, after cart) {
	update := rows.Change{Table: "carts", Old: before.row(m % carts), New: after.row(m % carts), Commit: len(t.Changes), Owner: m}
	for i, value := range update.New {
		if value != update.Old[i] {
			update.Updated = append(update.Updated, value.Column)
		}
	}
	logged := rows.Row{{Column: "event", Text: fmt.Sprint("message ", m), Names: true}}
	t.Changes = append(t.Changes, update, rows.Change{Table: "log", New: logged, Commit: update.Commit, Owner: m})
	t.Named[m] = &Span{}
}

func (s *simulation) record(t *Tally, truth *account.Truth, m, seq int64, before, after cart) {
	if !s.namesOnlyFirst {
		commit(t, m, before, after)
		truth.Effects(seq, 1, 0)
		return
	}
	commit(t, m%carts, before, after)
	t.Changes = t.Changes[:len(t.Changes)-1]
	t.UnnamedTypes = []int{1}
	if m < carts {
		truth.Effects(seq, 1, 0)
	}
}

// play handles some messages. sent is nil for the drill.
func (s *simulation) play(handled, sent Order, races bool) (Evidence, *account.Truth) {
	n := int64(cmp.Or(len(sent), simulatedMessages))
	rules := &rows.Rules{Effects: strings.Fields(s.effects)}
	tally, truth := NewTally(rules, sent), account.NewTruth(n)
	tally.Tables = map[string]rows.Table{"carts": {Keys: [][]string{{"id"}}}}
	turns := &Turns{Of: map[int64]Turn{}, Concurrent: races}
	var table, before [carts]cart
	for i, m := range handled {
		seq := m
		if sent != nil {
			seq = int64(slices.Index(sent, m))
		}
		e := event{version: 1 + int(m/carts), amount: int(1 + m*m), row: table[m%carts], seen: table[m%carts]}
		turns.Of[seq] = Turn{Delivered: 10*i + 101, Settled: 10*i + 102}
		if races && e.version == 2 {
			e.seen = before[m%carts]
			turns.Of[seq] = Turn{Delivered: 1, Settled: 10*i + 102}
		}
		if s.restarts && sent == nil && e.version == 3 {
			e.seen = cart{}
		}
		if after := s.handler(e); after != e.row && (sent != nil || !slices.Contains(s.dropped, m)) {
			s.record(tally, truth, m, seq, e.row, after)
			before[m%carts] = e.row
			table[m%carts] = after
		}
	}
	never := func(int64) bool { return false }
	confirmed := func(int64) account.Entry { return account.Entry{Offered: true, Outcome: broker.Confirmed} }
	e := Evidence{
		Profile: &profile.Profile{Service: profile.UserService{LateEvents: s.lateEvents}}, Rules: rules, Tally: tally, IsBad: never, Rejected: never,
		Messages: account.Log{Offered: n, Entry: confirmed}, Named: func(func(Progress) bool) {},
	}
	if !s.outside {
		e.Turns = turns
	}
	if !s.oneVersion {
		e.AggregateOf = func(m int64) int64 { return m % carts }
	}
	return e, truth
}

func (s *simulation) makeReference(r *Request) *Tally {
	name := strings.Trim(fmt.Sprint(r.Order), "[]")
	handled := slices.Clone(r.Order)
	if r.Serial {
		name = "serial " + name
	} else if s.swapsInReference {
		for i := 1; i < len(handled); i++ {
			if handled[i] < handled[i-1] && handled[i]%carts == handled[i-1]%carts {
				handled[i-1], handled[i] = handled[i], handled[i-1]
			}
		}
	}
	s.made = append(s.made, strings.ReplaceAll(name, " ", ""))
	e, truth := s.play(handled, r.Order, s.racesInReference && !r.Serial)
	Judge(e, truth)
	e.Tally.Serial = r.Serial
	return e.Tally
}

// judge returns the verdict with the counts that are not 0, and the texts of the findings.
func (s *simulation) judge(t *testing.T) (verdict, texts string) {
	t.Helper()
	e, truth := s.play(s.handled, nil, s.racesInDrill)
	for _, m := range s.parked {
		truth.Stored(m, account.InParking)
	}
	e.References = &s.references
	e.IsSteady = s.steady
	j := Judge(e, truth)
	for ; j.Needs != nil; j = Judge(e, truth) {
		if len(s.made) > simulatedMessages {
			t.Fatalf("the reference runs do not end: %v", s.made)
		}
		e.References.Runs = append(e.References.Runs, s.makeReference(j.Needs))
	}
	a := e.Messages.Account(truth)
	res, f := &result.Result{Service: &result.UserService{Commits: &result.Commits{}}}, &validate.Findings{}
	j.Report(&a, res, f)
	for _, found := range append(j.Diagnoses(&a), f.All()...) {
		texts += found.Message()
	}
	switch {
	case a.Lost+a.MissingEffects+a.DuplicateEffects > 0:
		verdict = "fail"
	case j.Compared:
		verdict, texts = "pass", strings.Join(res.Commits().Equal.Omitted, ", ")
	default:
		verdict = "unknown"
	}
	for i, n := range []int64{a.Lost, a.Ignored, a.Settled} {
		if n > 0 {
			verdict += fmt.Sprint(", ", n, []string{" lost", " ignored", " unaccounted"}[i])
		}
	}
	return verdict, texts
}

func TestJudge_overtakingAndThreads(t *testing.T) {
	t.Parallel()
	const skip, apply = profile.LateEventsSkip, profile.LateEventsApply
	const value, withLog, withPrevious = "carts.value", "carts.value log", "carts.value carts.previous"
	published := FirstMessages(simulatedMessages)
	late := Order{0, 1, 2, 4, 5, 6, 3, 7, 8} // version 2 of the first cart comes after version 3
	for name, c := range map[string]struct {
		simulation
		want, text string
		runs       int
	}{
		"a sum of all events needs no further run": {simulation{handler: addsAll, effects: withLog, handled: late}, "pass", "", 1},
		"a watermark": {simulation{handler: ifNewer(addsAll), effects: withLog, handled: late}, "fail, 1 ignored",
			"1 message came after a newer event of the same order, and did not take effect: carts.value differs from a run in published order, starting with message 3", 5},
		"a watermark without a proxy":   {simulation{handler: ifNewer(addsAll), effects: withLog, handled: late, outside: true}, "fail, 1 ignored", "late_events: skip", 5},
		"a watermark on purpose":        {simulation{handler: ifNewer(addsAll), effects: withLog, handled: late, lateEvents: skip}, "pass, 1 ignored", "late events", 5},
		"a watermark without a list":    {simulation{handler: ifNewer(addsAll), handled: late}, "unknown, 1 ignored", "if it is a business effect, put under service: writes:", 5},
		"the newest wins":               {simulation{handler: ifNewer(replaces), effects: value + " carts.version", handled: late}, "pass, 1 ignored", "", 2},
		"a history asks":                {simulation{handler: ifNewer(replaces), effects: withLog, handled: late}, "unknown, 1 ignored", "late_events: apply; if only the newest event counts", 5},
		"a history may skip":            {simulation{handler: ifNewer(replaces), effects: withLog, handled: late, lateEvents: skip}, "pass, 1 ignored", "", 5},
		"a history must apply":          {simulation{handler: ifNewer(replaces), effects: withLog, handled: late, lateEvents: apply}, "fail, 1 ignored", "log has 1 row fewer", 5},
		"a previous value asks":         {simulation{handler: ifNewer(replaces), effects: withPrevious, handled: late}, "unknown, 1 ignored", "carts.previous differs", 5},
		"an older event overwrites":     {simulation{handler: replaces, effects: value, handled: late}, "fail", "let no event overwrite a newer version", 5},
		"no key excuses an overwrite":   {simulation{handler: replaces, effects: value, handled: late, lateEvents: skip}, "fail", "out of sequence", 5},
		"an early event is dropped":     {simulation{handler: ifNext(replaces), effects: value, handled: late}, "fail, 1 ignored", "retry one that comes too early", 5},
		"an event is lost in its turn":  {simulation{handler: ifNewer(replaces), effects: value, handled: published, dropped: []int64{3}}, "fail, 1 lost", "", 2},
		"a late event is lost":          {simulation{handler: addsAll, effects: value, handled: published, dropped: []int64{3}, outside: true}, "fail, 1 lost", "", 3},
		"the first event is parked":     {simulation{handler: ifNext(replaces), effects: withLog, handled: published[1:], parked: []int64{0}}, "pass, 2 ignored", "", 2},
		"threads reorder the reference": {simulation{handler: ifNewer(replaces), effects: withLog, handled: late, lateEvents: skip, swapsInReference: true}, "pass, 1 ignored", "", 6},

		"a lost update": {simulation{handler: addsToSeen, effects: value, handled: published, oneVersion: true, racesInDrill: true}, "fail",
			"concurrent handlers lose updates of carts.value: at least 3 messages overwrote the change of another, starting with message 3", 2},
		"a lost update without a list": {simulation{handler: addsToSeen, handled: published, oneVersion: true, racesInDrill: true}, "fail", "FOR UPDATE", 2},
		"the reference loses the same updates": {
			simulation{handler: addsToSeen, effects: value, handled: published, oneVersion: true, racesInDrill: true, racesInReference: true}, "fail", "lose updates", 4,
		},
		"the same under steady load, without a list": {
			simulation{handler: addsToSeen, handled: published, oneVersion: true, racesInDrill: true, racesInReference: true, steady: true}, "fail", "lose updates", 4,
		},
		"a restart resets an unlisted counter": {simulation{handler: addsToSeen, handled: published, oneVersion: true, restarts: true}, "unknown", "if it is a business effect", 2},
		"threads that lock":                    {simulation{handler: addsAll, effects: value, handled: published, oneVersion: true, racesInDrill: true, racesInReference: true}, "pass", "", 2},
		"a decision without a lock": {simulation{handler: doublesOrAdds, effects: value, handled: published, oneVersion: true, racesInDrill: true}, "unknown",
			"in another order than they committed; to decide it, lock the row", 3},
	} {
		if got, texts := c.judge(t); got != c.want || !strings.Contains(texts, c.text) || len(c.made) != c.runs {
			t.Errorf("%s: %q after the runs %v, with %q; want %q after %d runs, with %q", name, got, c.made, texts, c.want, c.runs, c.text)
		}
	}
}

func TestJudge_onlyAnEqualSerialRunRulesOutARace(t *testing.T) {
	t.Parallel()
	for want, h := range map[string]handler{"pass": addsAll, "fail": addsToSeen} {
		s := simulation{handler: h, handled: FirstMessages(simulatedMessages), oneVersion: true, racesInDrill: true, racesInReference: true}
		s.judge(t)
		s.references.Runs = slices.DeleteFunc(s.references.Runs, func(run *Tally) bool { return run.Serial || run.Order[0] > 0 })
		s.references.Runs = append(s.references.Runs, s.makeReference(&Request{Order: Order{0, 1, 2}, Serial: true})) // that of a shorter drill
		s.made = nil
		if got, _ := s.judge(t); got != want || (len(s.made) == 0) != (want == "pass") {
			t.Errorf("the second drill: %s after the runs %v, want %s", got, s.made, want)
		}
	}
}

func TestAggregateOf_reversedKeepsTheSequenceOfEvents(t *testing.T) {
	t.Parallel()
	of := AggregateOf(func(m int64) int64 { return m % carts })
	if got, want := of.reverseAggregates(Order{0, 1, 2, 6, 4, 3}), (Order{0, 1, 3, 2, 4, 6}); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// The last message of a cart overwrites the one before, so the final rows do not show its loss.
func TestJudge_lostMessageOfAnUnnamedType(t *testing.T) {
	t.Parallel()
	setsVersion := func(e event) cart { return cart{version: e.version} }
	sound := simulation{handler: setsVersion, effects: "carts", handled: FirstMessages(simulatedMessages), oneVersion: true, namesOnlyFirst: true}
	dropping := sound
	dropping.dropped = []int64{4}
	if verdict, _ := sound.judge(t); !strings.HasPrefix(verdict, "pass") {
		t.Errorf("the sound service: %s", verdict)
	}
	if verdict, texts := dropping.judge(t); !strings.HasPrefix(verdict, "unknown") || !strings.Contains(texts, "1 change fewer than in a reference run") {
		t.Errorf("the one that drops a message: %s, %s", verdict, texts)
	}
}
