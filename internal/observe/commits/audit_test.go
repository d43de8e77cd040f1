package commits

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/ledger"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// scenario is a run of a service, with a word for each message. Each letter of a word is an insert that names
// the message: i into inbox, e into effects, and a into audit. An s inserts into effects without naming it, and
// q leaves it in the work queue, r rejects it, and d has the broker drop it after a requeue.
type scenario struct {
	words               string
	reference, reversed string // the words of the reference runs by message, if it is a drill; "!" fails
	serial, serialAgain string // of the serial runs in the same order; "slow" gives up
	steady              bool
	change              func(*Observer, *account.Truth)

	references writes.References
	made       []string // the reference runs
}

// play commits the words, and audits the run.
func (s *scenario) play(pairing *Pairing) (*Observer, *lifecycle.Facts) {
	p := &profile.Profile{Service: profile.UserService{Queue: "work"}}
	o := &Observer{cfg: Config{Run: "run", Profile: p, Pairing: pairing}, rules: rows.Rules{Effects: []string{"effects"}}}
	messages, words := ledger.New(nil, 0, 0), strings.Fields(s.words)
	rejected := func(seq int64) bool { return strings.Contains(words[seq], "r") }
	o.Wire(Wiring{Clock: event.NewClock(), Messages: messages, IsBad: func(int64) bool { return false }, Rejected: rejected, Committed: func(int64, time.Duration, string, *attribution.Transaction) {}})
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
			} else if letter == 'd' {
				truth.Dropped(seq)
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
	outcome := &lifecycle.Facts{}
	o.Reconcile(outcome, truth)
	outcome.Account = messages.Account(truth)
	return o, outcome
}

// make makes a reference run.
func (s *scenario) make(r *writes.Request) (tally *writes.Tally, err error) {
	name, words := "forward", s.reference
	switch {
	case r.Reversed:
		name, words = "reversed", cmp.Or(s.reversed, words)
	case r.Serial && slices.Contains(s.made, "serial"):
		name, words = "serial", cmp.Or(s.serialAgain, s.serial, words)
	case r.Serial:
		name, words = "serial", cmp.Or(s.serial, words)
	}
	s.made = append(s.made, name)
	if words == "!" {
		return nil, errors.New("it did not start")
	}
	if words == "slow" {
		s.references.TooSlowForSerial = true
		return nil, nil //nolint:nilnil // see Pairing
	}
	var sent []string
	for _, m := range r.Order {
		sent = append(sent, strings.Fields(words)[m])
	}
	(&scenario{words: strings.Join(sent, " ")}).play(&Pairing{Order: r.Order, Record: func(t *writes.Tally) { tally = t }})
	return tally, nil
}

// judge returns the reference runs that were made, the counts that are not 0 and the findings; and their texts.
func (s *scenario) judge() (facts, texts string) {
	var pairing *Pairing
	if s.reference != "" {
		pairing = &Pairing{References: &s.references, Make: s.make, IsSteady: s.steady}
	}
	o, outcome := s.play(pairing)
	all, a := s.made, &outcome.Account
	if o.Compared() {
		all = append(all, "compared")
	}
	for i, n := range []int64{a.Lost, a.Settled, a.Ignored, a.Queued, a.DuplicateEffects, a.MissingEffects, a.WithoutEffect, a.NotAudited} {
		if n > 0 {
			all = append(all, fmt.Sprint(n, " ", []string{"lost", "unknown", "ignored", "queued", "doubled", "missing", "without", "not audited"}[i]))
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
	if pairing != nil {
		texts += strings.Join(pairing.Diff, "")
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
	job := func(o *Observer, _ *account.Truth) { o.wiring.HasJob = func() bool { return true } }
	hidden := func(_ *Observer, truth *account.Truth) { truth.Inconclusive("a queue hides messages") }
	unlogged := func(o *Observer, _ *account.Truth) { o.unlogged = []string{"cache"} }
	unloggedEffect := func(o *Observer, _ *account.Truth) { o.unlogged = []string{"effects"} }
	misspelt := func(o *Observer, _ *account.Truth) { o.rules.Effects = []string{"effect"} }
	overflow := func(table string) func(*Observer, *account.Truth) {
		return func(o *Observer, _ *account.Truth) {
			o.tally.Overflow = true
			o.tally.Largest = table
		}
	}
	blind := func(o *Observer, _ *account.Truth) { o.tally.WithoutOldRows["effects"] = true }
	busy := func(o *Observer, _ *account.Truth) { o.tally.Busy = []string{"effects"} }
	discarded := func(o *Observer, truth *account.Truth) {
		invalid(o, truth)
		o.wiring.MayDiscard = o.wiring.IsBad
	}
	asynchronous := func(o *Observer, _ *account.Truth) { o.asynchronous.Store(true) }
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

		"dropped":                      {scenario{words: "ie d ie"}, "1 lost", ""},
		"dropped, whatever is allowed": {scenario{words: "ie d - ie", change: allowed(5)}, "1 lost, 1 without", ""},
		"dropped, next to a filter":    {scenario{words: "ie d - ie"}, "1 lost, 1 unknown, warning effects-not-checked", "starting with message 2"},
		"dropped after its effect":     {scenario{words: "ie ied ie"}, "", ""},
		"dropped after its arrival":    {scenario{words: "ie id ie", change: allowed(5)}, "1 not audited", ""},
		"stored for a job":             {scenario{words: "ie i ie", reference: sound, change: job}, "forward, reversed, 1 without, warning effect-not-compared", "a job may yet apply them"},
		"a job repeats an effect":      {scenario{words: "ie iee ie", reference: sound, change: job}, "forward, reversed, compared, 1 doubled, error not-idempotent", ""},
		"dropped in a drill":           {scenario{words: "ie d ie", reference: "ie - ie"}, "forward, compared, 1 lost", ""},
		"begun and dropped in a drill": {scenario{words: "ie id ie", reference: sound}, "forward, reversed, compared, 1 missing, 1 without, error claimed-without-effect", ""},

		"synchronous_commit off": {scenario{words: sound, change: asynchronous}, "warning asynchronous-commit", "a crash of PostgreSQL"},

		"a sound drill":                {scenario{words: sound, reference: sound}, "forward, compared", ""},
		"lost":                         {scenario{words: "ie - ie", reference: sound}, "forward, reversed, 1 lost", "since messages are missing"},
		"it may be discarded":          {scenario{words: "ie - ie", reference: sound, change: discarded}, "forward, compared, 1 lost", ""}, // until Discards.Mark
		"always filtered out":          {scenario{words: "ie - ie", reference: "ie - ie"}, "forward, compared, 1 ignored", ""},
		"rejected, and applied before": {scenario{words: "ie r ie", reference: "ie ie r"}, "forward, 1 lost", ""},
		"rejected, next to a filter":   {scenario{words: "- r - ie", reference: "- ie ie ie"}, "forward, 2 lost, 1 ignored", ""},
		"sold out in any order": {scenario{words: "ie - -", reference: "ie ie -", reversed: "- ie ie"},
			"forward, reversed, serial, 1 unknown, 1 ignored, warning writes-differ, warning effects-not-checked", "inbox has 1 row fewer"},
		"a queued message is left out":      {scenario{words: "ie iq ie", reference: sound}, "forward, compared, 1 queued", ""},
		"a queued message may have written": {scenario{words: "is sq is", reference: "is is is"}, "forward, reversed, 1 queued, warning writes-differ", "some messages were not applied"},
		"a queued message has not begun":    {scenario{words: "ies q ie", reference: sound}, "forward, reversed, compared, 1 queued, 1 doubled, error not-idempotent", ""},
		"a queued message has begun":        {scenario{words: "ies iq ie", reference: sound}, "forward, reversed, 1 queued, warning writes-differ", "some messages were not applied"},
		"an unnamed repeat of an effect that depends on the order": {scenario{words: "ies ie ie", reference: sound, reversed: "iee ie ie"},
			"forward, reversed, serial, compared, 1 doubled, error not-idempotent", ""},
		"applied twice": {scenario{words: "ie iee ie", reference: sound}, "forward, reversed, compared, 1 doubled, error not-idempotent",
			"1 message took effect more than once: effects has 1 row more than in a reference run, starting with message 1; record the message id"},
		"the diff":                   {scenario{words: "ie iee ie", reference: sound}, "forward, reversed, compared, 1 doubled, error not-idempotent", "effects[id=<id 1>]: 2 rows, reference 1 row"},
		"some message applied twice": {scenario{words: "is isss is", reference: "is is is"}, "forward, reversed, compared, 2 doubled, error not-idempotent", "effects has 2 rows more"},
		"claimed only":               {scenario{words: "ie i ie", reference: sound}, "forward, reversed, compared, 1 missing, 1 without, error claimed-without-effect", "did not take effect"},
		"some message claimed only":  {scenario{words: "is i is", reference: "is is is"}, "forward, reversed, compared, 1 missing, error claimed-without-effect", "some messages did not"},
		"the broker may hold it":     {scenario{words: "ie i ie", reference: sound, change: hidden}, "forward, reversed, 1 without, warning writes-differ", "prove nothing"},
		"still writing":              {scenario{words: "ie iee ie", reference: sound, change: busy}, "forward, reversed, warning writes-differ", "still writing"},
		"an unlisted write": {scenario{words: "ie iea ie", reference: sound}, "forward, reversed, warning writes-differ",
			"writes: {effects: [effects, audit]}; if it is bookkeeping, put under service: writes: {effects: [effects], ignore: [audit]}"},
		"an effect that depends on the order": {scenario{words: "ie iee ie", reference: sound, reversed: "iee ie ie"}, "forward, reversed, serial, compared, 1 doubled, error not-idempotent", ""},
		"an effect that varies": {scenario{words: "ie iee ie", reference: sound, reversed: "iee ie ie", serial: "ie ie iee", serialAgain: "iee ie ie"},
			"forward, reversed, serial, serial, warning writes-differ", "also varies without a fault; if its values are not random"},
		"only the reference runs race": {scenario{words: sound, reference: "ie iee ie", reversed: "iee ie ie", serial: sound}, "forward, reversed, serial, compared", ""},
		"too slow for a serial run": {scenario{words: "ie iee ie", reference: sound, reversed: "iee ie ie", serial: "slow"},
			"forward, reversed, serial, forward, compared, 1 doubled, error not-idempotent", ""},
		"steady load":                    {scenario{words: sound, reference: sound, steady: true}, "forward", ""},
		"steady load with a race":        {scenario{words: "ie iee ie", reference: sound, steady: true}, "forward, reversed, compared, 1 doubled, error not-idempotent", ""},
		"steady load with noise":         {scenario{words: "iea ie ie", reference: sound, reversed: "ie iea ie", steady: true}, "forward, reversed", ""},
		"an unlogged table":              {scenario{words: sound, reference: sound, change: unlogged}, "forward", "list cache in service.writes.ignore"},
		"an unlogged effect":             {scenario{words: sound, reference: sound, change: unloggedEffect}, "warning effect-not-compared", "make it a logged table, or count it"},
		"an effect without its old rows": {scenario{words: sound, reference: sound, change: blind}, "warning effect-not-compared", "replica identity full"},
		"a misspelt effect":              {scenario{words: sound, reference: sound, change: misspelt}, "forward, warning effect-not-compared", "the service wrote effects, inbox"},
		"too many rows":                  {scenario{words: sound, reference: sound, change: overflow("effects")}, "warning effect-not-compared", "more than 64 MiB of rows, and the largest table is effects"},
		"too many unlisted rows":         {scenario{words: sound, reference: sound, change: overflow("log")}, "warning effect-not-compared", "writes: {effects: [effects], ignore: [log]}"},
		"too many tables":                {scenario{words: sound, reference: sound, change: overflow("")}, "warning effect-not-compared", "more than 1000 tables"},
		"no reference run":               {scenario{words: "ie - ie", reference: "!"}, "forward, 1 unknown, error twin-failed, warning effects-not-checked", "since the reference run failed: it did not start"},
		"an unfinished reference":        {scenario{words: sound, reference: "ie q ie"}, "forward, error twin-failed", "it did not finish message 1"},
		"a commit may be missing":        {scenario{words: "ie iee ie", reference: sound, change: gap}, "info commits-unread", "the slot is gone"},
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

func TestEvidence_jobIsOverdueOnlyAfterACompleteDrain(t *testing.T) {
	t.Parallel()
	o, _ := (&scenario{words: "ie"}).play(&Pairing{})
	o.cfg.JobLimit = time.Minute
	o.AwaitsJob(time.Minute)
	for _, drained := range []bool{false, true} {
		if got := o.evidence(&lifecycle.Facts{Drained: drained}).TimeIsUp; got != drained {
			t.Errorf("drained = %v: TimeIsUp = %v", drained, got)
		}
	}
}
