package followups

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
)

const (
	messages = 20
	victim   = 7
	reserved = "shop/reserved"
	alert    = "shop/alert"
)

// step is what a service does with one message. By default, it inserts a reservation, takes 1 from the stock, and
// publishes an event before its ack.
type step struct {
	Message
	status  string
	stock   int  // before its update
	noRows  bool // it writes nothing
	outbox  string
	skipped bool // it leaves the stock alone
}

// edit changes the step of a message.
type edit func(seq int64, s *step)

func at(second float64) time.Time { return time.Unix(1000, int64(second*1e9)) }

func play(edits ...edit) *Run {
	run := &Run{Messages: map[int64]*Message{}, Untraced: map[string]int{}, Revisited: map[string]bool{}, End: at(messages + 1)}
	changes := &rows.Run{Tables: map[string]rows.Table{"outbox": {Columns: map[string]rows.Column{"sent": {Type: "timestamp"}}}}}
	for seq := range int64(messages) {
		now := float64(seq)
		s := &step{status: "held", stock: 100 - int(seq), Message: Message{
			Delivered: at(now), Committed: at(now + 0.1), Acked: at(now + 0.3), Shape: "usual", Inserted: []string{"reservations"},
			Events: map[string]Events{reserved: {Count: 1, First: at(now + 0.2)}},
		}}
		for _, e := range edits {
			e(seq, s)
		}
		run.Messages[seq] = &s.Message
		run.Revisited["outbox"] = run.Revisited["outbox"] || s.outbox != ""
		changes.Changes = append(changes.Changes, s.changes(seq, fmt.Sprintf("%p", run))...)
	}
	run.AddRows(changes, &rules)
	return run
}

var rules = rows.Rules{Effects: []string{"reservations", "stock.left"}}

// changes returns the rows of a step. Each has a key, and a process id, that differ between runs.
func (s *step) changes(seq int64, process string) (all []rows.Change) {
	if s.noRows {
		return nil
	}
	key := rows.Value{Column: "id", Text: fmt.Sprint(process, seq)}
	add := func(table string, old, row rows.Row, updated ...string) {
		all = append(all, rows.Change{Table: table, Old: old, New: row, Updated: updated, Owner: seq})
	}
	add("reservations", nil, rows.Row{key, {Column: "status", Text: s.status}, {Column: "process", Text: process}})
	if !s.skipped {
		add("stock", rows.Row{{Column: "left", Text: strconv.Itoa(s.stock)}}, rows.Row{{Column: "left", Text: strconv.Itoa(s.stock - 1)}}, "left")
	}
	if s.outbox != "" {
		add("outbox", nil, rows.Row{key})
	}
	switch s.outbox {
	case "deleted":
		add("outbox", rows.Row{key}, nil)
	case "sent", "attempts":
		add("outbox", rows.Row{key}, rows.Row{key, {Column: s.outbox, Text: process}}, s.outbox)
	}
	return all
}

func only(seq int64, change func(*step)) edit {
	return func(other int64, s *step) {
		if other == seq {
			change(s)
		}
	}
}

func silent(s *step) { delete(s.Events, reserved) }

// silentAnd makes the victim publish nothing.
func silentAnd(change func(*step)) edit {
	return only(victim, func(s *step) {
		silent(s)
		change(s)
	})
}

// changeEvent changes the usual event of every message that has it.
func changeEvent(change func(*Events)) edit {
	return func(_ int64, s *step) {
		if e, found := s.Events[reserved]; found {
			change(&e)
			s.Events[reserved] = e
		}
	}
}

func alertAt(seq int64, e Events) edit {
	return only(seq, func(s *step) {
		e.Count = 1
		e.First = s.Committed
		s.Events[alert] = e
	})
}

func outbox(state string) edit {
	return func(_ int64, s *step) {
		s.outbox = state
		s.Inserted = append(s.Inserted, "outbox")
	}
}

func silentFrom(first int64) edit {
	return func(seq int64, s *step) {
		if seq >= first {
			silent(s)
		}
	}
}

var (
	loses   = only(victim, silent)
	relayed = changeEvent(func(e *Events) { e.First = e.First.Add(2 * time.Second) })
	shared  = changeEvent(func(e *Events) { e.Shared = true })
	twice   = changeEvent(func(e *Events) { e.Count = 2 })
	forward = changeEvent(func(e *Events) { e.SameBody = true })
)

func withoutRows(e *Evidence) { e.Drill.hasRows = false }

func untracedCounts(drill int, reference ...int) func(*Evidence) {
	return func(e *Evidence) {
		e.Drill.Untraced["shop/tick"] = drill
		for i, n := range reference {
			e.References[i].Untraced["shop/tick"] = n
		}
	}
}

// judgeAll returns the verdict on a drill, and its texts.
func judgeAll(e Evidence) (verdict, texts string) {
	truth := account.NewTruth(messages)
	j := Judge(e, truth)
	res := &result.Result{Service: &result.UserService{}}
	f := &validate.Findings{}
	j.Report(res, f)
	switch found := res.Service.FollowUps; {
	case found == nil:
		return "no events", ""
	case found.Lost > 0:
		return fmt.Sprint(found.Lost, " lost"), j.Diagnoses()[0].Message()
	case len(f.All()) > 0:
		return "inconclusive", f.All()[0].Message()
	case found.NotChecked != "":
		return "not checked", found.NotChecked
	default:
		return "pass", strings.Join(found.Checked, " ")
	}
}

func TestJudge(t *testing.T) {
	t.Parallel()
	type edits = []edit
	lowStock := alertAt(victim, Events{})
	for name, test := range map[string]struct {
		reference, drill edits
		change           func(*Evidence)
		verdict, text    string
	}{
		"equal events":           {verdict: "pass", text: reserved},
		"a repeated event":       {drill: edits{twice}, verdict: "pass"},
		"nothing is published":   {reference: edits{silentFrom(0)}, verdict: "no events"},
		"a lost event":           {drill: edits{loses}, verdict: "1 lost", text: "on shop/reserved, starting with message 7"},
		"and repeats of others":  {drill: edits{loses, twice}, verdict: "1 lost", text: "best_effort: [shop/reserved]"},
		"and another stock":      {drill: edits{silentAnd(func(s *step) { s.stock = 50 })}, verdict: "1 lost"},
		"one of two":             {reference: edits{twice}, drill: edits{twice, only(victim, func(s *step) { s.Events[reserved] = Events{Count: 1} })}, verdict: "1 lost"},
		"all after a fault":      {drill: edits{silentFrom(15)}, verdict: "5 lost"},
		"a forwarded message":    {reference: edits{forward}, drill: edits{forward, loses}, verdict: "1 lost"},
		"a retry copy instead":   {drill: edits{loses, alertAt(victim, Events{SameID: true})}, verdict: "1 lost"},
		"a short wait":           {drill: edits{loses}, change: func(e *Evidence) { e.Quiet = time.Second }, verdict: "inconclusive", text: "raise drain.timeout"},
		"another event instead":  {drill: edits{loses, lowStock}, verdict: "inconclusive", text: "in another form"},
		"a retry before":         {drill: edits{silentAnd(func(s *step) { s.Retried = true })}, verdict: "inconclusive"},
		"a digest":               {reference: edits{shared}, drill: edits{shared, loses}, verdict: "inconclusive"},
		"a repeat without names": {drill: edits{loses}, change: func(e *Evidence) { e.Drill.Untraced[reserved] = 1 }, verdict: "inconclusive"},
		"no confirm":             {drill: edits{changeEvent(func(e *Events) { e.Unconfirmed = true })}, verdict: "not checked", text: "may not have taken"},
		"unseen publishes":       {drill: edits{loses}, change: func(e *Evidence) { e.Missed = "TLS" }, verdict: "not checked", text: "TLS"},

		"sold out":            {drill: edits{silentAnd(func(s *step) { s.Shape, s.skipped = "refusal", true })}, verdict: "pass"},
		"refused by an event": {drill: edits{silentAnd(func(s *step) { s.status = "refused" }), lowStock}, verdict: "pass"},
		"refused by a status": {drill: edits{silentAnd(func(s *step) { s.status = "refused" })}, verdict: "not checked"},
		"stale, so no commit": {drill: edits{silentAnd(func(s *step) { s.Shape, s.noRows = "", true })}, verdict: "pass"},
		"sold out in a later commit": {
			drill: edits{silentAnd(func(s *step) { s.skipped = true })}, change: func(e *Evidence) { e.References[0].Revisited["stock"] = true }, verdict: "not checked",
		},
		"none without a fault": {reference: edits{loses}, drill: edits{loses}, verdict: "pass"},
		"an overtaken version": {
			drill:  edits{silentAnd(func(s *step) { s.Committed = at(9) })},
			change: func(e *Evidence) { e.OrderVersion = func(seq int64) (int64, int64) { return seq / 3, seq % 3 } }, verdict: "not checked",
		},

		"a lost alert":             {reference: edits{lowStock}, verdict: "1 lost", text: alert},
		"an alert that moved":      {reference: edits{lowStock}, drill: edits{alertAt(9, Events{})}, verdict: "not checked"},
		"an alert at other stock":  {reference: edits{lowStock}, drill: edits{only(victim, func(s *step) { s.stock = 50 })}, verdict: "not checked"},
		"an alert in a single run": {reference: edits{lowStock}, change: func(e *Evidence) { e.References = e.References[:1] }, verdict: "not checked"},
		"an alert by chance": {
			reference: edits{lowStock}, change: func(e *Evidence) { e.References[1] = play(lowStock, alertAt(3, Events{})) }, verdict: "not checked",
		},
		"a retry copy":  {reference: edits{alertAt(victim, Events{SameID: true, CameBack: true})}, verdict: "pass"},
		"a parked copy": {reference: edits{alertAt(victim, Events{SameBody: true})}, verdict: "pass"},

		"a pending row":          {reference: edits{outbox("deleted")}, drill: edits{outbox("deleted"), silentAnd(func(s *step) { s.outbox = "new" })}, verdict: "inconclusive", text: "still be in an outbox"},
		"a failed attempt":       {reference: edits{outbox("sent")}, drill: edits{outbox("sent"), silentAnd(func(s *step) { s.outbox = "attempts" })}, verdict: "inconclusive"},
		"a row that is marked":   {reference: edits{outbox("sent")}, drill: edits{outbox("sent"), loses}, verdict: "1 lost"},
		"no outbox row":          {reference: edits{outbox("sent")}, drill: edits{outbox("sent"), silentAnd(func(s *step) { s.outbox, s.Inserted = "", nil })}, verdict: "1 lost"},
		"a relay that skips":     {reference: edits{relayed}, drill: edits{relayed, loses}, verdict: "1 lost"},
		"a relay that pauses":    {reference: edits{relayed}, drill: edits{relayed, silentFrom(15)}, verdict: "inconclusive", text: "may yet have come"},
		"a relay stopped early":  {reference: edits{relayed, silentFrom(18)}, drill: edits{relayed, loses}, verdict: "1 lost"},
		"late in every run":      {reference: edits{relayed, silentFrom(18)}, drill: edits{relayed, silentFrom(18)}, verdict: "not checked"},
		"no rows, one each":      {drill: edits{loses}, change: withoutRows, verdict: "inconclusive", text: "service.writes.effects"},
		"no rows, some have one": {reference: edits{lowStock}, change: withoutRows, verdict: "not checked"},

		"too few untraced":   {change: untracedCounts(39, 40, 40), verdict: "inconclusive", text: "shop/tick has 39 events instead of 40"},
		"enough untraced":    {change: untracedCounts(40, 40, 40), verdict: "not checked", text: "name no message"},
		"a heartbeat":        {change: untracedCounts(3, 7, 7), verdict: "not checked"},
		"counts that differ": {change: untracedCounts(3, 20, 40), verdict: "not checked"},
	} {
		e := Evidence{Drill: play(test.drill...), References: []*Run{play(test.reference...), play(test.reference...)}, Rules: &rules, Quiet: time.Minute}
		if test.change != nil {
			test.change(&e)
		}
		if verdict, texts := judgeAll(e); verdict != test.verdict || !strings.Contains(texts, test.text) {
			t.Errorf("%s: %s (%s), want %s with %q", name, verdict, texts, test.verdict, test.text)
		}
	}
}

func TestJudge_needsCompleteAudit(t *testing.T) {
	t.Parallel()
	truth := account.NewTruth(messages)
	truth.Unaudited("a queue")
	if j := Judge(Evidence{Drill: play(loses), References: []*Run{play()}, Rules: &rules, Quiet: time.Minute}, truth); j.Diagnoses() != nil {
		t.Errorf("diagnoses %+v, want none", j.Diagnoses())
	}
}

func TestJudgement_Unexplained(t *testing.T) {
	t.Parallel()
	j := Judge(Evidence{Drill: play(loses), References: []*Run{play()}, Rules: &rules, Quiet: time.Minute}, account.NewTruth(messages))
	all := []account.Exception{{Seq: victim, Problems: account.WithoutEffect | account.Unacked}, {Seq: 9, Problems: account.WithoutEffect}}
	if got := slices.Collect(j.Unexplained(slices.Values(all))); got[0].Problems != account.Unacked || got[1].Problems != account.WithoutEffect {
		t.Errorf("got %+v", got)
	}
}

func TestReference_Wait(t *testing.T) {
	t.Parallel()
	newShape := func(_ int64, s *step) { s.Shape = "new" }
	fewTicks := play()
	fewTicks.Untraced["shop/tick"] = messages - 1
	ticks := play()
	ticks.Untraced["shop/tick"] = messages
	for name, test := range map[string]struct {
		reference, drill *Run
		want             time.Duration
	}{
		"all have come":       {play(), play(), 0},
		"of a handler":        {play(), play(loses), result.StallTime},
		"of a relay":          {play(relayed), play(loses), forEver},
		"of an outbox":        {play(outbox("sent")), play(outbox("sent"), loses), forEver},
		"of a new shape":      {play(), play(newShape, loses), result.StallTime},
		"of another decision": {play(relayed), play(silentAnd(func(s *step) { s.Shape = "refusal" })), 0},
		"with another event":  {play(relayed), play(loses, alertAt(victim, Events{})), 0},
		"an alert":            {play(alertAt(victim, Events{})), play(), result.StallTime},
		"of a parked message": {play(), play(alertAt(victim, Events{SameID: true}), silentAnd(func(s *step) { s.Committed = time.Time{} })), 0},
		"untraced":            {ticks, fewTicks, result.StallTime},
	} {
		if got := NewReference([]*Run{test.reference}).Wait(test.drill); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
