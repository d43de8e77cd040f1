package commits

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/writes"
)

// scenario is a run of a service, with a word for each message. Each letter of a word is an insert that names
// the message: i into inbox, e into effects, and a into audit. An s inserts into effects without naming it, and
// q leaves it in the work queue.
type scenario struct {
	words               string
	reference, reversed string // the words of the reference runs, if it is a drill; "!" fails
	change              func(*Observer, *account.Truth)

	made []string // the reference runs
}

// play commits the words, and audits the run.
func (s *scenario) play(pairing *Pairing) (*Observer, *lifecycle.Outcome) {
	p := &profile.Profile{Service: profile.UserService{Queue: "work"}}
	o := &Observer{cfg: Config{Run: "run", Profile: p, Pairing: pairing}, rules: writes.Rules{Effects: []string{"effects"}}}
	messages, words := ledger.New(nil, 0, 0), strings.Fields(s.words)
	o.Wire(Wiring{Clock: event.NewClock(), Messages: messages, IsBad: func(int64) bool { return false }, Committed: func(int64, time.Duration, string) {}})
	truth, h := account.NewTruth(int64(len(words))), handler{Observer: o}
	for seq := range truth.Span() {
		messages.Arrived(event.Arrival{Seq: seq})
		messages.Sent(event.Sent{Seq: seq})
		messages.Settled(event.Settled{Seq: seq, Outcome: broker.Confirmed, Final: true})
		id := []decoding.Column{{Name: "id", Type: "uuid", Value: envelope.Identity{Run: "run", Seq: seq}.MessageID(time.Time{})}}
		inserts := map[rune]*decoding.Change{'i': {Table: "inbox", New: id}, 'e': {Table: "effects", New: id}, 'a': {Table: "audit", New: id}, 's': {Table: "effects"}}
		for _, letter := range words[seq] {
			if letter == 'q' {
				truth.Stored(seq, account.InWork)
			} else if change := inserts[letter]; change != nil {
				h.Begin()
				h.Change(change)
				h.Commit(decoding.Commit{})
			}
		}
	}
	o.MarkHandled(truth)
	if s.change != nil {
		s.change(o, truth)
	}
	outcome := &lifecycle.Outcome{}
	o.Reconcile(outcome, truth)
	outcome.Account = messages.Account(truth)
	return o, outcome
}

func (s *scenario) Reference(int64) (*writes.Tally, error) { return s.run("forward", s.reference, 0) }

func (s *scenario) Reversed(reference *writes.Tally) (*writes.Tally, error) {
	return s.run("reversed", cmp.Or(s.reversed, s.reference), reference.Messages)
}

func (s *scenario) run(name, words string, reversed int64) (tally *writes.Tally, err error) {
	s.made = append(s.made, name)
	if words == "!" {
		return nil, errors.New("it did not start")
	}
	(&scenario{words: words}).play(&Pairing{Reversed: reversed, Record: func(t *writes.Tally) { tally = t }})
	return tally, nil
}

// judge returns the reference runs that were made, the counts that are not 0 and the findings; and their texts.
func (s *scenario) judge() (facts, texts string) {
	var pairing *Pairing
	if s.reference != "" {
		pairing = &Pairing{References: s}
	}
	o, outcome := s.play(pairing)
	all, a := s.made, &outcome.Account
	if o.Compared() {
		all = append(all, "compared")
	}
	for i, n := range []int64{a.Lost, a.Settled, a.Ignored, a.Queued, a.DuplicateEffects, a.MissingEffects, a.WithoutEffect} {
		if n > 0 {
			all = append(all, fmt.Sprint(n, " ", []string{"lost", "unknown", "ignored", "queued", "doubled", "missing", "without"}[i]))
		}
	}
	res, f := &result.Result{Service: &result.UserService{}}, &validate.Findings{}
	o.Report(outcome, res, f)
	f.Diagnosed(o.Diagnoses(outcome))
	for _, found := range f.All() {
		all = append(all, string(found.Severity)+" "+found.Code)
		texts += found.Message()
	}
	if c := res.Commits(); c != nil {
		texts += c.NotCompared
	}
	return strings.Join(all, ", "), texts
}

func TestReconcile(t *testing.T) {
	t.Parallel()
	const sound = "ie ie ie"
	burst := strings.Repeat("ie ", 30) + strings.Repeat("- ", 10) + strings.Repeat("ie ", 30)
	allowed := func(n int64) func(*Observer, *account.Truth) {
		return func(o *Observer, _ *account.Truth) { o.cfg.Profile.Expect.WithoutEffect = &n }
	}
	inFault := func(o *Observer, _ *account.Truth) { o.lastExposed.Store(50) }
	invalid := func(o *Observer, _ *account.Truth) { o.wiring.IsBad = func(seq int64) bool { return seq == 1 } }
	hidden := func(_ *Observer, truth *account.Truth) { truth.Inconclusive("a queue hides messages") }
	unlogged := func(o *Observer, _ *account.Truth) { o.unlogged = []string{"cache"} }
	gap := func(o *Observer, _ *account.Truth) { o.gap.Store(new(errors.New("the slot is gone"))) }
	for name, row := range map[string]struct {
		scenario
		want, text string
	}{
		"a sound run":                {scenario{words: sound}, "", ""},
		"a refusal":                  {scenario{words: "ie i ie"}, "1 without", ""},
		"begun, and still queued":    {scenario{words: "ie iq ie"}, "1 queued", ""},
		"no commit may be meant":     {scenario{words: "ie - ie"}, "1 unknown, warning effects-not-checked", "starting with message 1"},
		"no commit is allowed":       {scenario{words: "ie - ie", change: allowed(1)}, "1 without", ""},
		"no commit is not allowed":   {scenario{words: "ie - ie", change: allowed(0)}, "1 lost", ""},
		"an invalid message dropped": {scenario{words: "ie - ie", change: invalid}, "1 lost", ""},
		"a burst in a fault":         {scenario{words: burst, change: inFault}, "10 lost", ""},
		"a burst without a fault":    {scenario{words: burst}, "10 unknown, warning effects-not-checked", ""},

		"a sound drill":                {scenario{words: sound, reference: sound}, "forward, compared", ""},
		"lost":                         {scenario{words: "ie - ie", reference: sound}, "forward, reversed, compared, 1 lost", ""},
		"always filtered out":          {scenario{words: "ie - ie", reference: "ie - ie"}, "forward, compared, 1 ignored", ""},
		"sold out in any order":        {scenario{words: "ie - -", reference: "ie ie -"}, "forward, reversed, compared, 1 unknown, 1 ignored, warning effects-not-checked", ""},
		"a queued message is left out": {scenario{words: "ie iq ie", reference: sound}, "forward, compared, 1 queued", ""},
		"applied twice": {scenario{words: "ie iee ie", reference: sound}, "forward, reversed, compared, 1 doubled, error not-idempotent",
			"1 message took effect more than once: message 1 inserted into effects 2 times, and once in a reference run; record the message id"},
		"some message applied twice": {scenario{words: "is isss is", reference: "is is is"}, "forward, reversed, compared, 2 doubled, error not-idempotent", "the service inserted into effects 5 times"},
		"claimed only":               {scenario{words: "ie i ie", reference: sound}, "forward, reversed, compared, 1 missing, 1 without, error claimed-without-effect", "did not take effect"},
		"some message claimed only":  {scenario{words: "is i is", reference: "is is is"}, "forward, reversed, compared, 1 missing, error claimed-without-effect", "some messages did not"},
		"the broker may hold it":     {scenario{words: "ie i ie", reference: sound, change: hidden}, "forward, reversed, 1 without", "prove nothing"},
		"an unlisted write": {scenario{words: "ie iea ie", reference: sound}, "forward, reversed, warning writes-differ",
			"writes: {effects: [effects, audit]}; if it is bookkeeping, put under service: writes: {effects: [effects], ignore: [audit]}"},
		"an effect that varies":   {scenario{words: "ie iee ie", reference: sound, reversed: "iee ie ie"}, "forward, reversed, warning writes-differ", "also varies without a fault"},
		"an unlogged table":       {scenario{words: sound, reference: sound, change: unlogged}, "forward", "list cache in service.writes.ignore"},
		"no reference run":        {scenario{words: "ie - ie", reference: "!"}, "forward, 1 unknown, error twin-failed, warning effects-not-checked", "since the reference run failed: it did not start"},
		"no reversed run":         {scenario{words: "ie iee ie", reference: sound, reversed: "!"}, "forward, reversed, error twin-failed", "since the reversed reference run failed"},
		"a commit may be missing": {scenario{words: "ie iee ie", reference: sound, change: gap}, "info commits-unread", "the slot is gone"},
	} {
		if got, texts := row.judge(); got != row.want || !strings.Contains(texts, row.text) {
			t.Errorf("%s: %q with %q, want %q with %q", name, got, texts, row.want, row.text)
		}
	}
}

func TestReconcile_incompleteRunIsNoReference(t *testing.T) {
	t.Parallel()
	s := scenario{words: "ie ie", change: func(_ *Observer, truth *account.Truth) { truth.Unaudited("the queues") }}
	s.play(&Pairing{Record: func(*writes.Tally) { t.Error("its tally was recorded") }})
}
