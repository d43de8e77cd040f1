package completion

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/standin"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/effects"
)

// letters is a Counter with a word for each message, and in it a letter for each effect, or "-" for none.
type letters struct {
	Counter
	words []string
	err   error
	doubt string
}

func (l *letters) Poll(context.Context, bool) ([]Row, error) { return nil, l.err }
func (l *letters) Doubt() result.Finding                     { return result.Finding{What: l.doubt} }

func (l *letters) Count(seq int64) (c effects.Count) {
	word := strings.Trim(l.words[seq], "-")
	for i := range word {
		if c.Effects++; strings.Contains(word[:i], word[i:i+1]) {
			c.Repeats++
		}
	}
	return c
}

// effectsRun has three confirmed messages, and their mails.
type effectsRun struct {
	mails      string
	inbox      bool // a query has found all messages; otherwise the mails lead
	perMessage int
	without    *int64
	queued     bool // a queue holds the last message
	bad        bool // the last message is invalid
	err        error
	doubt      string
}

func (r *effectsRun) start() (*Effects, *letters, *ledger.Ledger) {
	messages, p := ledger.New(nil, 0, 0), &profile.Profile{Expect: profile.Expect{WithoutEffect: r.without}, Drain: profile.Drain{Timeout: time.Minute}}
	for seq := range int64(3) {
		messages.Arrived(event.Arrival{Seq: seq})
		messages.Settled(event.Settled{Seq: seq, Outcome: broker.Confirmed, Final: true})
	}
	if p.Service.Queue, p.Service.Done.PerMessage.Mail = "work", r.perMessage; r.inbox {
		p.Service.Done.SQL = "select"
	}
	mails := &letters{words: strings.Fields(r.mails), err: r.err, doubt: r.doubt}
	return NewEffects(EffectsConfig{
		Profile: p, Counters: map[string]Counter{profile.SourceMail: mails}, Messages: messages,
		IsBad: func(seq int64) bool { return r.bad && seq == 2 }, RowsCount: func() bool { return false },
	}), mails, messages
}

// audit returns the counts that are not 0, and the codes of the diagnoses.
func (r *effectsRun) audit(ctx context.Context) string {
	e, _, messages := r.start()
	e.Await(ctx, false)
	e.poll(ctx, true)
	truth := account.NewTruth(3)
	if r.inbox {
		for seq := range truth.Span() {
			truth.Effects(seq, 1, 0)
		}
	} else if err := e.Done().Audit(ctx, truth); err != nil {
		truth.Unaudited(err.Error())
	}
	if r.queued {
		truth.Stored(2, account.InTier)
	}
	e.reconcile(truth, !r.inbox)
	a := messages.Account(truth)
	var facts []string
	for i, n := range []int64{a.Lost, a.DuplicateEffects, a.MissingEffects, a.WithoutEffect, int64(len(a.Unaudited))} {
		if n > 0 {
			facts = append(facts, fmt.Sprint(n, " ", []string{"lost", "doubled", "missing", "without", "unaudited"}[i]))
		}
	}
	for _, d := range e.Judgement().Diagnoses(&a) {
		facts = append(facts, d.Code)
	}
	if e.Doubtful() {
		facts = append(facts, "doubtful")
	}
	return strings.Join(facts, ", ")
}

// The rules have their test in package effects. This one checks that the evidence reaches them.
func TestEffects_audit(t *testing.T) {
	t.Parallel()
	errRead := errors.New("failed")
	for name, row := range map[string]struct {
		effectsRun
		want string
	}{
		"an identical one":              {effectsRun{mails: "a a aa", inbox: true}, "1 doubled, not-idempotent"},
		"none, which is allowed":        {effectsRun{mails: "a a -", inbox: true, perMessage: 1, without: new(int64(1))}, "1 without"},
		"a retry may send it yet":       {effectsRun{mails: "a a -", inbox: true, perMessage: 1, queued: true}, ""},
		"an invalid message needs none": {effectsRun{mails: "a a -", inbox: true, perMessage: 1, bad: true}, "1 without"},
		"it may have been missed":       {effectsRun{mails: "a a -", inbox: true, perMessage: 1, doubt: "huge"}, "1 without, 1 unaudited"},
		"the source failed":             {effectsRun{mails: "a a -", inbox: true, perMessage: 1, err: errRead}, "1 unaudited, doubtful"},
		"no trace, which is allowed":    {effectsRun{mails: "a a -", without: new(int64(1))}, "1 without"},
		"no trace of a due mail":        {effectsRun{mails: "a a -", perMessage: 1}, "1 lost"},
		"no trace in a failed source":   {effectsRun{mails: "a a -", perMessage: 1, err: errRead}, "1 unaudited, doubtful"},
	} {
		if got := row.audit(t.Context()); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestEffects_awaitsWhatFollowsTheAck(t *testing.T) {
	t.Parallel()
	for perMessage, want := range []time.Duration{5 * time.Second, 20 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			e, mails, _ := (&effectsRun{mails: "a a -", inbox: true, perMessage: perMessage}).start()
			e.expect(0)
			e.expect(2)
			defer time.AfterFunc(20*time.Second-time.Millisecond, func() {
				e.mu.Lock()
				defer e.mu.Unlock()
				mails.words[2] = "a"
			}).Stop()
			start := time.Now()
			if e.Await(t.Context(), true); time.Since(start) != want {
				t.Errorf("with %d per message, it waited %v, want %v", perMessage, time.Since(start), want)
			}
		})
	}
}

func TestEffects_neitherAwaitsNorDoubtsAStandInThatOnlyServesReads(t *testing.T) {
	t.Parallel()
	api := must.Get(standin.StartDependency(standin.DependencyConfig{}))(t)
	t.Cleanup(func() { _ = api.Close() })
	api.Watch(func(string) ([]int64, bool) { return nil, false })
	counter := StandIn{Tally: api.Tally, Source: profile.SourceHTTP}
	e := NewEffects(EffectsConfig{
		Profile: &profile.Profile{Service: profile.UserService{Done: profile.Done{SQL: "select"}}}, Counters: map[string]Counter{profile.SourceHTTP: counter},
		IsBad: func(int64) bool { return false },
	})
	e.expect(0)
	for _, wantsDoubt := range []bool{true, false} { // before and after the first read
		var f validate.Findings
		counter.Report(nil, nil, &f)
		e.sources[0].changedAt = time.Now()
		if awaits := e.awaits(time.Now()); awaits != wantsDoubt || (len(f.All()) > 0) != wantsDoubt {
			t.Errorf("it waits: %t, and finds %+v", awaits, f.All())
		}
		request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, api.URL, http.NoBody))(t)
		request.Close = true
		must.Do(t, must.Get(http.DefaultClient.Do(request))(t).Body.Close()) //nolint:bodyclose // it is closed here
	}
}
