package effects

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/validate/account"
)

const (
	steadyMessages, drillMessages = 90, 150
	messageTypes                  = 3
)

// callPatterns return the calls of a sound service for a message, which comes at a position in its run.
var callPatterns = []struct {
	name   string
	varies bool
	calls  func(drillSeq, position int64, r *rand.Rand) int
}{
	{"one each", false, func(int64, int64, *rand.Rand) int { return 1 }},
	{"a fan-out", false, func(drillSeq, _ int64, _ *rand.Rand) int { return 1 + int(drillSeq%4) }},
	{"only some types", false, func(drillSeq, _ int64, _ *rand.Rand) int { return int(drillSeq % messageTypes) }},
	{"a rare second call", false, func(drillSeq, _ int64, _ *rand.Rand) int { return 1 + int(drillSeq/(drillMessages-1)) }},
	{"at random", true, func(_, _ int64, r *rand.Rand) int { return 1 + r.IntN(2) }},
	{"an alert for the last of the stock", true, func(_, position int64, _ *rand.Rand) int { return 1 + int(min(1, position/20)) }},
}

// caller is a generated service in a drill.
type caller struct {
	seed    uint64
	pattern int
	leads   bool          // only its calls show which messages it has handled
	defects map[int64]int // calls more or fewer, by message
	job     account.Job
	expect  profile.Expect
	late    map[int64]bool
	policy  string // service.late_events
}

// run handles the messages in an order.
func (c *caller) run(order []int64, defects map[int64]int, r *rand.Rand) (Evidence, *account.Truth) {
	calls := make([]int, len(order))
	truth := account.NewTruth(int64(len(order)))
	for position, drillSeq := range order {
		calls[drillSeq] = callPatterns[c.pattern].calls(drillSeq, int64(position), r) + defects[drillSeq]
		if !c.leads || calls[drillSeq] > 0 {
			truth.Effects(drillSeq, 1, 0)
		}
	}
	source := Source{Name: profile.SourceHTTP, Count: func(seq int64) Count { return Count{Effects: calls[seq]} }, Leads: c.leads, Quiet: time.Minute}
	return Evidence{
		Profile:  &profile.Profile{Service: profile.UserService{Queue: "work", LateEvents: c.policy}, Expect: c.expect},
		Sources:  []Source{source},
		Leading:  c.leads,
		Messages: account.Log{Offered: truth.Span(), Entry: func(int64) account.Entry { return account.Entry{Offered: true, Outcome: broker.Confirmed} }},
		IsBad:    func(int64) bool { return false },
		TypeOf:   func(seq int64) int { return int(seq % messageTypes) },
	}, truth
}

func firstMessages(n int64) (order []int64) {
	for drillSeq := range n {
		order = append(order, drillSeq)
	}
	return order
}

func (c *caller) reference(request *Request, r *rand.Rand) *Run {
	order := firstMessages(request.Messages)
	if request.Reversed {
		slices.Reverse(order)
	}
	e, truth := c.run(order, nil, r)
	run := e.AsReference(truth, func(seq int64) int64 { return seq })
	run.Reversed = request.Reversed
	return run
}

// drill returns the verdict and its text. Retries have shuffled the messages.
func (c *caller) drill(referencesFail bool) (verdict, text string) {
	r := rand.New(rand.NewPCG(c.seed, 1))
	order := firstMessages(drillMessages)
	r.Shuffle(len(order), func(a, b int) { order[a], order[b] = order[b], order[a] })
	e, truth := c.run(order, c.defects, r)
	truth.Job = c.job
	truth.Late = c.late
	e.Reference = e.Reference.With(c.reference(&Request{Messages: steadyMessages}, r))
	for needs := e.Needs(truth); needs != nil; needs = e.Needs(truth) {
		run := c.reference(needs, r)
		if referencesFail {
			run.Records = nil
		}
		e.Reference = e.Reference.With(run)
	}
	j := Judge(e, truth)
	a := e.Messages.Account(truth)
	for _, f := range append(j.Diagnoses(&a), j.Doubts()...) {
		text += f.Message()
	}
	switch {
	case a.Lost+a.DuplicateEffects+a.MissingEffects > 0:
		return "fail", text
	case len(j.Doubts()) > 0 || a.NotAudited > 0:
		return "unknown", text
	case !j.Totals(0).Compared:
		return "named", j.Totals(0).NotCompared
	default:
		return "pass", text
	}
}

// drawCaller returns a sound service, and two messages of the last type.
func drawCaller(seed uint64) (c caller, first, second int64) {
	r := rand.New(rand.NewPCG(seed, 0))
	c = caller{seed: seed, pattern: r.IntN(len(callPatterns)), defects: map[int64]int{}}
	c.leads = r.IntN(2) == 0 && callPatterns[c.pattern].name != "only some types"
	orders := r.Perm(drillMessages/messageTypes - 1)
	return c, int64(orders[0]*messageTypes + 2), int64(orders[1]*messageTypes + 2)
}

func TestJudge_generatedCallers(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		c, first, second := drawCaller(seed)
		pattern := callPatterns[c.pattern]
		expect := func(what, want string) {
			if pattern.varies {
				want = "named"
			}
			if got, text := c.drill(false); got != want && (!pattern.varies || got != "unknown" || len(c.defects) == 0) {
				t.Errorf("seed %d, %s, %s: %s (%s), want %s", seed, pattern.name, what, got, text, want)
			}
		}
		expect("sound", "pass")
		c.defects[first] = []int{-1, 1}[seed%2]
		expect("one defect", "fail")
		c.defects[second] = -c.defects[first]
		expect("a second defect, which leaves the total right", "fail")
	}
}

func TestJudge_generatedLeases(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		c, leased, other := drawCaller(seed)
		if c.leads || callPatterns[c.pattern].varies {
			continue
		}
		expect := func(want, says string) {
			if got, text := c.drill(false); got != want || !strings.Contains(text, says) || strings.Contains(text, "outbox") {
				t.Errorf("seed %d, %+v: %s (%s), want %s (%s)", seed, c, got, text, want, says)
			}
		}
		c.defects[leased] = -1
		c.job = account.Job{Exists: true, Unfinished: map[int64]bool{leased: true}, TimeIsUp: true}
		expect("fail", "outlasted drain.timeout")
		c.job.TimeIsUp = false
		expect("unknown", "set drain.timeout")
		c.expect.WithoutEffect = new(int64(0))
		expect("unknown", "set drain.timeout")
		c.expect.WithoutEffect = nil
		c.defects[other] = -1
		expect("fail", "mark it as done only")
	}
}

func TestJudge_differenceWithoutReferenceRunIsUnknown(t *testing.T) {
	t.Parallel()
	c := caller{defects: map[int64]int{drillMessages - 1: -1}}
	if got, text := c.drill(true); got != "unknown" || !strings.Contains(text, "per_message.http") {
		t.Errorf("%s (%s), want unknown", got, text)
	}
}

func TestJudge_lateEventWithoutCall(t *testing.T) {
	t.Parallel()
	const late, punctual = 3, 4
	for policy, want := range map[string]string{"": "unknown", profile.LateEventsSkip: "pass", profile.LateEventsApply: "fail"} {
		c := caller{defects: map[int64]int{late: -1}, late: map[int64]bool{late: true}, policy: policy}
		if got, text := c.drill(false); got != want {
			t.Errorf("late_events %q: %s (%s), want %s", policy, got, text, want)
		}
		c.defects[punctual] = -1
		if got, _ := c.drill(false); got != "fail" {
			t.Errorf("late_events %q, and a lost call: %s", policy, got)
		}
	}
}
