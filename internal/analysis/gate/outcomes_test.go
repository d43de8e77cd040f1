package gate_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// message is what a handler may decide by.
type message struct {
	seq     int
	content float64 // follows from the seed; from 0 to 1
	luck    float64 // differs between runs; the same
}

// A handler returns the labels of a message's outcomes.
type handler func(m message) []string

const (
	inbox    = "table inbox"
	invoices = "table invoices"
	billed   = "event shop/billed"
)

func bills(message) []string { return []string{inbox, invoices, "effect", billed} }

// unless returns a handler that is h, except for the messages that match.
func (h handler) unless(match func(message) bool, outcomes ...string) handler {
	return func(m message) []string {
		if match(m) {
			return outcomes
		}
		return h(m)
	}
}

func everyTwentieth(m message) bool { return m.seq%20 == 7 }
func always(message) bool           { return true }

func contentBelow(share float64) func(message) bool {
	return func(m message) bool { return m.content < share }
}

func byChance(share float64) func(message) bool {
	return func(m message) bool { return m.luck < share }
}

// handled returns a run of a handler, as the outcome counter records it.
func handled(h handler, id string, seed uint64, source *rand.Rand) *result.Result {
	s := &gatetest.Service{Pair: 1, Handler: 0.02, CPU: 0.002, Commits: 1}
	s.Runs(gatetest.SQLPrice, 1, 3, 0)
	r := s.Result(id, source)
	r.Run.Seed = seed
	r.Observed = result.SeeAll
	r.Checks = result.Checks{{Name: result.CheckLoss, Status: result.CheckPass}}
	r.Profile = json.RawMessage(`{"service":{"queue":"orders","writes":{"effects":["invoices.total"]}}}`)
	r.Service.Commits = &result.Commits{Count: gatetest.Messages}
	contents := rand.New(rand.NewPCG(seed, 0))
	labels := []string{"parked", "vanished", "effect"}
	var each [][]string
	for seq := range gatetest.Messages {
		each = append(each, h(message{seq, contents.Float64(), source.Float64()}))
		for _, label := range each[seq] {
			if !slices.Contains(labels, label) {
				labels = append(labels, label)
			}
		}
	}
	for _, label := range labels {
		kind, name, _ := strings.Cut(label, " ")
		o := result.Outcome{Kind: result.OutcomeKind(kind), Name: name, Of: gatetest.Messages, Listed: name == "invoices" || name == "bills"}
		for _, has := range each {
			mark := result.OutcomeLacks
			if slices.Contains(has, label) {
				mark = result.OutcomeHas
				o.Messages++
			}
			o.Each += string(mark)
		}
		r.Service.Outcomes = append(r.Service.Outcomes, o)
		if o.Kind == result.OutcomeTable {
			r.Commits().Schema = append(r.Commits().Schema, result.TableSchema{Name: name, Columns: []string{"id", strings.TrimSuffix(name, "_v2")}})
		}
	}
	r.Service.EventsCounted = true
	return r
}

// gatedHandlers gates a change from one handler to another. edit may be nil.
func gatedHandlers(t *testing.T, testSeed uint64, was, now handler, edit func(*result.Result), trailers ...string) *gate.Report {
	t.Helper()
	source := rand.New(rand.NewPCG(testSeed, 1))
	g := gate.Gate{Policy: gate.Default(), Counts: true, StopEarly: true, AcceptFor: []string{"never an outcome"}}
	for i, value := range trailers {
		g.Allowances = append(g.Allowances, gate.Trailer{Value: value, Commit: fmt.Sprint("c0ffee", i)})
	}
	seeds := map[uint64]uint64{} // the gate draws its own, so the test replaces each by one that it can repeat
	r := must.Get(g.Run(t.Context(), compare.Loop{Pairs: 15, Run: func(_ context.Context, step compare.Step) (*result.Result, error) {
		if seeds[step.Seed] == 0 {
			seeds[step.Seed] = source.Uint64()
			seeds[seeds[step.Seed]] = seeds[step.Seed]
		}
		if step.Side == compare.A {
			return handled(was, fmt.Sprint(step), seeds[step.Seed], source), nil
		}
		r := handled(now, fmt.Sprint(step), seeds[step.Seed], source)
		if edit != nil {
			edit(r)
		}
		return r, nil
	}}))(t)
	r.Base = "main"
	return r
}

func listsBills(r *result.Result) {
	r.Profile = json.RawMessage(`{"service":{"queue":"orders","writes":{"effects":["bills"]}}}`)
}

func keepsInbox(r *result.Result) {
	r.Commits().Schema = append(r.Commits().Schema, result.TableSchema{Name: "inbox"})
}

func ignoresInbox(r *result.Result) {
	r.Profile = json.RawMessage(`{"service":{"queue":"orders","writes":{"effects":["invoices.total"],"ignore":["inbox"]}}}`)
}

func TestOutcomes(t *testing.T) {
	t.Parallel()
	base := handler(bills)
	ignoresSome := base.unless(everyTwentieth, inbox)
	renamed := base.unless(always, inbox, "table bills", "effect", billed)
	for name, row := range map[string]struct {
		was, now handler
		edit     func(*result.Result)
		status   gate.Status
		pairs    int
		says     string
	}{
		"unchanged":               {base, base, nil, gate.Pass, 4, "OK to merge; no worse"},
		"both ignore some":        {ignoresSome, ignoresSome, nil, gate.Pass, 4, "OK to merge; no worse"},
		"drops after the claim":   {base, ignoresSome, nil, gate.Fail, 2, "regression; 5 % of the messages no longer write invoices; in the base all did"},
		"drops before the claim":  {base, base.unless(everyTwentieth, "vanished"), nil, gate.Fail, 2, "regression; 5 % of the messages now leave the queue without a trace; in the base none did"},
		"parks":                   {base, base.unless(everyTwentieth, "parked"), nil, gate.Fail, 2, "regression; 5 % of the messages now get parked; in the base none did"},
		"loses an event":          {base, base.unless(everyTwentieth, inbox, invoices, "effect"), nil, gate.Fail, 2, "no longer publish to shop/billed"},
		"drops a single message":  {base, base.unless(func(m message) bool { return m.seq == 3 }, inbox), nil, gate.Fail, 2, "0.5 % of the messages no longer write invoices"},
		"ignores one more":        {ignoresSome, ignoresSome.unless(func(m message) bool { return m.seq == 3 }, inbox), nil, gate.Fail, 2, "in the base 95 % did"},
		"ignores as many others":  {ignoresSome, base.unless(func(m message) bool { return m.seq%20 == 8 }, inbox), nil, gate.Fail, 2, "5 % of the messages no longer write invoices"},
		"drops by chance":         {base, base.unless(byChance(0.05), inbox), nil, gate.Fail, 3, "no longer write invoices; in the base all did"},
		"ignores them earlier":    {ignoresSome, base.unless(everyTwentieth, "vanished"), nil, gate.Pass, 4, "they had no effect in the base either"},
		"discards what it parked": {base.unless(everyTwentieth, "parked"), base.unless(everyTwentieth, "vanished"), nil, gate.Fail, 2, "without a trace"},
		"ignores fewer":           {ignoresSome, base, nil, gate.Pass, 4, "all messages write invoices; in the base 95 % did"},
		"adds a table":            {base, base.unless(always, inbox, invoices, "effect", billed, "table audit"), nil, gate.Pass, 4, "all messages now write audit; in the base none did"},
		"drops a table":           {base, base.unless(always, invoices, "effect", billed), nil, gate.Pass, 4, "; no longer written: inbox"},
		"ignores a table":         {base, base.unless(always, invoices, "effect", billed), ignoresInbox, gate.Pass, 4, "outcome table inbox not checked"},
		"renames a table":         {base, renamed, listsBills, gate.Pass, 4, "invoices is compared with its successor bills"},
		"lists the old name":      {base, renamed, nil, gate.Undecided, 4, "no message writes invoices any more, but service.writes.effects still lists it"},
		"renames and drops":       {base, renamed.unless(everyTwentieth, inbox, "effect", billed), listsBills, gate.Fail, 2, "5 % of the messages no longer write bills"},
		"renames a route":         {base, base.unless(always, inbox, invoices, "effect", "event shop/invoiced"), nil, gate.Fail, 2, "no longer publish to shop/billed at all"},
		"stops publishing":        {base, base.unless(always, inbox, invoices, "effect"), nil, gate.Fail, 2, "no longer publish to shop/billed at all"},
		"leaves a table empty":    {base, base.unless(always, invoices, "effect", billed), keepsInbox, gate.Fail, 2, "no longer write inbox at all"},
		"renames it too": {base, base.unless(always, invoices, "effect", billed), func(r *result.Result) {
			r.Commits().Schema = append(r.Commits().Schema, result.TableSchema{Name: "seen", Columns: []string{"a", "b", "c", "id", "inbox"}})
		}, gate.Fail, 2, "no longer write inbox at all"},
		"drops a listed table":    {base, base.unless(always, inbox, "effect", billed), listsBills, gate.Fail, 2, "no longer write invoices at all"},
		"ignores another table":   {base, base.unless(always, "effect", billed), ignoresInbox, gate.Fail, 2, "no longer write invoices at all"},
		"ignores them and others": {ignoresSome, base.unless(everyTwentieth, "vanished").unless(func(m message) bool { return m.seq == 3 }, "vanished"), nil, gate.Fail, 2, "without a trace"},
	} {
		r := gatedHandlers(t, 1, row.was, row.now, row.edit)
		text := headlineOf(r) + "\n" + notesOf(r)
		if r.Status != row.status || len(r.Comparison.AllA) != row.pairs || !strings.Contains(text, row.says) {
			t.Errorf("%s: %s after %d pairs, want %s after %d with %q:\n%s", name, r.Status, len(r.Comparison.AllA), row.status, row.pairs, row.says, text)
		}
	}
}

func TestOutcomes_thatOneSideLacksAreNotChecked(t *testing.T) {
	t.Parallel()
	for want, edit := range map[string]func(*result.Result){
		inbox: func(r *result.Result) { r.Service.Outcomes = nil },
		billed: func(r *result.Result) {
			r.Service.EventsCounted = false
			r.Service.Outcomes = slices.DeleteFunc(r.Service.Outcomes, func(o result.Outcome) bool { return o.Kind == result.OutcomeEvent })
		},
	} {
		r := gatedHandlers(t, 1, bills, bills, edit)
		i := slices.IndexFunc(r.Checks, func(c gate.Check) bool { return c.Name == "outcomes" })
		if i < 0 || r.Checks[i].Status != gate.Unknown || r.Checks[i].Reason != "only one side has counted "+want {
			t.Errorf("%s: the checks are %+v", want, r.Checks)
		}
	}
}

func TestOutcomes_aPairSharesItsSeed(t *testing.T) {
	t.Parallel()
	c := gatedHandlers(t, 1, bills, bills, nil).Comparison
	seen := map[uint64]bool{}
	for i, a := range c.AllA {
		if seed := c.AllB[i].Run.Seed; seed != a.Run.Seed || seen[seed] {
			t.Errorf("pair %d has the seeds %d and %d, want one that is new", i+1, a.Run.Seed, seed)
		}
		seen[a.Run.Seed] = true
	}
}

func TestOutcomes_chanceIsNotBlamed(t *testing.T) {
	t.Parallel()
	const gates = 60
	for _, share := range []float64{0.002, 0.02, 0.1, 0.5} {
		h := handler(bills).unless(contentBelow(0.05), inbox).unless(byChance(share), inbox)
		statuses := map[gate.Status]int{}
		for seed := range uint64(gates) {
			statuses[gatedHandlers(t, seed, h, h, nil).Status]++
		}
		if statuses[gate.Pass] < gates-1 || statuses[gate.Fail] > 0 {
			t.Errorf("with a share of %v: %v", share, statuses)
		}
	}
}

func TestOutcomes_storedRunsNeedASignificantDifference(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(3, 3))
	stored := func(h handler, earlierRelease bool) (side compare.Side) {
		for range 5 {
			seed := source.Uint64()
			r := handled(h, fmt.Sprint(seed), seed, source)
			r.Messages.WithoutEffect = new(gatetest.Messages - r.Service.Outcomes[2].Messages)
			if earlierRelease {
				r.Service.Outcomes = nil
			}
			side.Runs = append(side.Runs, r)
		}
		return side
	}
	ignoresSome := handler(bills).unless(contentBelow(0.05), inbox)
	for name, row := range map[string]struct {
		was, now compare.Side
		says     string
	}{
		"both ignore some":        {stored(ignoresSome, false), stored(ignoresSome, false), "PASS"},
		"a new loss":              {stored(bills, false), stored(ignoresSome, false), "no longer write invoices"},
		"an earlier release":      {stored(ignoresSome, true), stored(ignoresSome, false), "PASS"},
		"a new loss against that": {stored(bills, true), stored(ignoresSome, false), "no longer have an effect"},
	} {
		if r := must.Get(gate.Gate{Policy: gate.Default()}.Judge(row.was, row.now, false))(t); !strings.Contains(headlineOf(r), row.says) {
			t.Errorf("%s: %s, want %q", name, headlineOf(r), row.says)
		}
	}
}

func TestOutcomes_ofOtherMessagesAreNotCompared(t *testing.T) {
	t.Parallel()
	r := gatedHandlers(t, 1, bills, handler(bills).unless(everyTwentieth, inbox), func(r *result.Result) {
		r.Profile = json.RawMessage(`{"service":{"queue":"orders"},"message":{"body":"other.json"}}`)
	})
	if r.Status != gate.Invalid || r.HasDefect() {
		t.Error(headlineOf(r))
	}
}

func TestAllow_hidesNoSmallerLossOfOtherMessages(t *testing.T) {
	t.Parallel()
	isReviewed := func(m message) bool { return m.seq%20 == 1 || m.seq == 2 }
	was := handler(bills).unless(isReviewed, inbox, invoices, "effect", billed, "table reviews")
	now := was.unless(everyTwentieth, "vanished").unless(func(m message) bool { return m.seq == 2 }, bills(message{})...)
	if r := gatedHandlers(t, 1, was, now, nil, "vanished by 10%"); r.Status != gate.Fail || !strings.Contains(headlineOf(r), "no longer write reviews") {
		t.Error(headlineOf(r))
	}
}

func TestOutcomes_aServiceThatStopsIsUndecided(t *testing.T) {
	t.Parallel()
	r := gatedHandlers(t, 1, bills, bills, func(r *result.Result) {
		o := &r.Service.Outcomes[len(r.Service.Outcomes)-1]
		o.Messages, o.Of, o.Open = 50, 50, gatetest.Messages-50
		o.Each = o.Each[:50]
	})
	if r.Status != gate.Undecided || !strings.Contains(headlineOf(r), "the last 75 % of the messages did not publish to shop/billed") {
		t.Error(headlineOf(r))
	}
}

// printedTrailers returns the values of the trailers that a report suggests.
func printedTrailers(r *gate.Report) (values []string) {
	trailers := r.SuggestedTrailers()
	for _, line := range trailers {
		values = append(values, strings.TrimPrefix(line, gate.AllowTrailer+": "))
	}
	return values
}

func TestAllow_acceptsOneOutcomeUpToItsBound(t *testing.T) {
	t.Parallel()
	skips := handler(bills).unless(contentBelow(0.05), "vanished")
	trailers := printedTrailers(gatedHandlers(t, 1, bills, skips, nil))
	if len(trailers) != 1 || !strings.HasPrefix(trailers[0], "vanished by ") {
		t.Fatalf("trailers %q, want one for the messages that vanish", trailers)
	}
	for seed := range uint64(10) {
		r := gatedHandlers(t, seed+2, bills, skips, nil, trailers...)
		if r.Status != gate.Pass || !strings.Contains(headlineOf(r), "with an accepted outcome; ") || !strings.Contains(headlineOf(r), "now leave the queue") {
			t.Errorf("with %q: %s", trailers, headlineOf(r))
		}
	}
	for name, now := range map[string]handler{
		"more":    skips.unless(contentBelow(0.3), "vanished"),
		"another": skips.unless(everyTwentieth, "parked"),
		"a table": skips.unless(everyTwentieth, inbox, "effect", billed),
	} {
		if r := gatedHandlers(t, 1, bills, now, nil, trailers...); r.Status != gate.Fail {
			t.Errorf("%s: %s", name, headlineOf(r))
		}
	}
}

// The runs cannot check the loss of messages without a commit, which must not make the gate invalid.
func TestAllow_failsJustBeyondItsBound(t *testing.T) {
	t.Parallel()
	r := gatedHandlers(t, 1, bills, handler(bills).unless(everyTwentieth, "vanished"), func(r *result.Result) {
		r.Checks = result.Checks{{Name: result.CheckLoss, Status: result.CheckUnknown}}
	}, "vanished by 4.9%")
	if r.Status != gate.Fail || !strings.Contains(headlineOf(r), "more than the trailer's 4.9%") {
		t.Error(headlineOf(r))
	}
}

func TestAllow_saysWhyATrailerHasNoEffect(t *testing.T) {
	t.Parallel()
	skips := handler(bills).unless(everyTwentieth, "vanished")
	for value, want := range map[string]string{
		"we skip some":           `it must read "NAME by BOUND; REASON"`,
		"vanished by 7,5%":       "it must read",
		"vanished by 10":         "is a percentage",
		"table orders by 10%":    "it names no cost, and no outcome",
		"messages.parked by 10%": "it names no cost",
	} {
		r := gatedHandlers(t, 1, bills, skips, nil, value)
		if ignored := r.IgnoredTrailers(); r.Status != gate.Fail || len(ignored) != 1 || !strings.Contains(ignored[0], want) {
			t.Errorf("%q: %s, with %q, want %q", value, r.Status, ignored, want)
		}
	}
	if r := gatedHandlers(t, 1, bills, skips, nil, "vanished by 1%; newer", "vanished by 50%; older"); r.Status != gate.Fail {
		t.Errorf("the older trailer has counted: %s", headlineOf(r))
	}
}

func TestAllow_isPrintedBesideAnInconclusiveDrill(t *testing.T) {
	t.Parallel()
	drills := scripted(t, map[string]string{"b one": "www", "a one": "ppp"}, "one")
	r := must.Get(gated(t, gate.Gate{Drills: drills}, func(s compare.Step, r *result.Result) error {
		if s.Side == compare.B {
			r.Work.CommitsPerMessage = new(2.0)
		}
		return nil
	}))(t)
	r.Base = "main"
	if got := printedTrailers(r); !slices.Equal(got, []string{"work.commits_per_message by 1.5; REASON"}) {
		t.Errorf("trailers %q for %s", got, headlineOf(r))
	}
}

func TestAllow_aLaterLoopStillFails(t *testing.T) {
	t.Parallel()
	gated := func(change func(*gatetest.Service), trailers []string) *gate.Report {
		source := rand.New(rand.NewPCG(1, 1))
		g := gate.Gate{Policy: gate.Default(), Counts: true, StopEarly: true}
		for _, value := range trailers {
			g.Allowances = append(g.Allowances, gate.Trailer{Value: value, Commit: "c0ffee"})
		}
		r := must.Get(g.Run(t.Context(), compare.Loop{Pairs: 15, Run: func(_ context.Context, step compare.Step) (*result.Result, error) {
			s := &gatetest.Service{Pair: 1, Handler: 0.02, CPU: 0.002, Commits: 1}
			s.Runs(gatetest.SQLPrice, 1, 3, 0)
			if step.Side == compare.B {
				change(s)
			}
			return s.Result(fmt.Sprint(step), source), nil
		}}))(t)
		r.Base = "main"
		return r
	}
	audits := func(s *gatetest.Service) {
		s.Runs("insert into audit values ($1)", 1, 4, 0)
		s.CPU *= 2
	}
	trailers := printedTrailers(gated(audits, nil))
	if len(trailers) != 3 || trailers[0] != "work.statements_per_message by 1.5; REASON" || trailers[1] != "work.rows_per_message by 1.5; REASON" ||
		!strings.HasPrefix(trailers[2], "service.cpu_seconds_per_message by 1") {
		t.Fatalf("trailers %q, want those of statements, rows and CPU time", trailers)
	}
	if r := gated(audits, trailers); r.Status != gate.Pass || len(r.Comparison.AllA) < 4 || len(r.AcceptedFor) != 3 {
		t.Errorf("with the trailers: %s", headlineOf(r))
	}
	r := gated(func(s *gatetest.Service) { audits(s); gatetest.NPlusOne(s) }, trailers)
	if r.Status != gate.Fail || !strings.Contains(headlineOf(r), "now runs 11 times per message") || !strings.Contains(headlineOf(r), "more than the trailer's 1.5") {
		t.Errorf("with a loop: %s", headlineOf(r))
	}
}

func TestAllow_skippedMessagesExplainOnlyTheGoodput(t *testing.T) {
	t.Parallel()
	skips := handler(bills).unless(func(m message) bool { return m.seq%2 == 0 }, "vanished")
	for commits, want := range map[float64]int{1: 0, 1.8: 1} {
		r := gatedHandlers(t, 1, bills, skips, func(r *result.Result) {
			*r.Rates.Applied /= 2
			r.Work.CommitsPerMessage = &commits
		}, "vanished by 50%")
		if slowdowns := slices.DeleteFunc(r.Checks, func(c gate.Check) bool { return c.Row == nil || c.Status != gate.Accepted }); len(slowdowns) != want {
			t.Errorf("with %v commits, %d slowdowns need a trailer, want %d", commits, len(slowdowns), want)
		}
	}
}

func TestAllow_anyTrailerOfASquashedCommitCounts(t *testing.T) {
	t.Parallel()
	g := gate.Gate{Allowances: []gate.Trailer{{Value: "work.commits_per_message by 0.7"}, {Value: "work.commits_per_message by 1.5"}}}
	r := must.Get(gated(t, g, func(s compare.Step, r *result.Result) error {
		if s.Side == compare.B {
			r.Work.CommitsPerMessage = new(2.0)
		}
		return nil
	}))(t)
	if r.Status != gate.Pass {
		t.Error(headlineOf(r))
	}
}

func TestOutcomes_vanishingFailsIfTheEffectsAreUnknown(t *testing.T) {
	t.Parallel()
	r := gatedHandlers(t, 1, handler(bills).unless(everyTwentieth, inbox), handler(bills).unless(everyTwentieth, "vanished"), func(r *result.Result) {
		r.Service.Outcomes = slices.DeleteFunc(r.Service.Outcomes, func(o result.Outcome) bool { return o.Kind == result.OutcomeEffect })
	})
	if r.Status != gate.Fail {
		t.Error(headlineOf(r))
	}
}

func TestOutcomes_needFivePairsWithAFault(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(4, 4))
	var sides [2]compare.Side
	for pairs := 1; pairs <= 5; pairs++ {
		for i, h := range []handler{bills, handler(bills).unless(byChance(0.2), "parked")} {
			r := handled(h, fmt.Sprint(pairs, i), uint64(pairs), source)
			r.Faults = []result.Fault{{}}
			sides[i].Runs = append(sides[i].Runs, r)
		}
		if r := must.Get(gate.Gate{Policy: gate.Default()}.Judge(sides[0], sides[1], true))(t); r.HasDefect() != (pairs == 5) {
			t.Errorf("after %d pairs: %s", pairs, headlineOf(r))
		}
	}
}

func TestOutcomes_vanishingFailsIfItLosesEvents(t *testing.T) {
	t.Parallel()
	publishesWithoutEffect := handler(bills).unless(everyTwentieth, inbox, billed)
	r := gatedHandlers(t, 1, publishesWithoutEffect, handler(bills).unless(everyTwentieth, "vanished"), nil)
	if r.Status != gate.Fail || !strings.Contains(headlineOf(r), "without a trace") {
		t.Error(headlineOf(r))
	}
}
