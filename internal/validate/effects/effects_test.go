package effects

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/validate/account"
)

// effectsRun has three confirmed messages, and their effects in one source.
type effectsRun struct {
	mails      string // a word for each message, and in it a letter for each effect, or "-" for none; a capital has a key, and "!" that of another message
	http       bool   // they are calls instead
	inbox      bool   // a query has found all messages; otherwise the source leads
	perMessage int
	without    *int64
	queued     bool // a queue holds the last message
	bad        bool // the last message is invalid
	busy       bool // effects appeared until the service was stopped
	err        error
	doubt      string
	typeOf     func(seq int64) int
}

func (r *effectsRun) count(seq int64) (c Count) {
	word := strings.Trim(strings.Fields(r.mails)[seq], "-")
	word, c.KeyTaken = strings.CutSuffix(word, "!")
	for i := range word {
		if strings.Contains(word[:i], word[i:i+1]) {
			c.Repeats++
		}
	}
	c.Effects, c.Keyed = len(word), word != strings.ToLower(word)
	return c
}

// judge returns the counts that are not 0, and the codes of the diagnoses.
func (r *effectsRun) judge() string {
	p := &profile.Profile{Expect: profile.Expect{WithoutEffect: r.without}}
	p.Service.Queue, p.Service.Done.PerMessage.Mail = "work", r.perMessage
	s := Source{Name: profile.SourceMail, Count: r.count, PerMessage: r.perMessage, Leads: !r.inbox, Err: r.err, Doubt: r.doubt}
	if r.http {
		s.Name = profile.SourceHTTP
	}
	if !r.busy {
		s.Quiet = time.Minute
	}
	truth := account.NewTruth(3)
	for seq := range truth.Span() {
		if r.inbox || r.count(seq).Effects > 0 {
			truth.Effects(seq, 1, 0)
		}
	}
	if r.err != nil && !r.inbox {
		truth.Unaudited(r.err.Error())
	}
	if r.queued {
		truth.Stored(2, account.InTier)
	}
	log := account.Log{Offered: 3, Entry: func(int64) account.Entry { return account.Entry{Offered: true, Outcome: broker.Confirmed} }}
	j := Judge(Evidence{Profile: p, Sources: []Source{s}, Messages: log, Leading: !r.inbox, TypeOf: r.typeOf, IsBad: func(seq int64) bool { return r.bad && seq == 2 }}, truth)
	a := log.Account(truth)
	var facts []string
	for i, n := range []int64{a.Lost, a.DuplicateEffects, a.MissingEffects, a.WithoutEffect, int64(len(a.Unaudited))} {
		if n > 0 {
			facts = append(facts, fmt.Sprint(n, " ", []string{"lost", "doubled", "missing", "without", "unaudited"}[i]))
		}
	}
	for _, d := range j.Diagnoses(&a) {
		facts = append(facts, d.Code)
	}
	for x := range j.Unexplained(log.Exceptions(truth, a)) {
		if x.Problems&account.Duplicated != 0 {
			facts = append(facts, "unexplained")
		}
	}
	if j.Doubtful {
		facts = append(facts, "doubtful")
	}
	return strings.Join(facts, ", ")
}

func TestJudge(t *testing.T) {
	t.Parallel()
	errRead := errors.New("failed")
	for name, row := range map[string]struct {
		effectsRun
		want string
	}{
		"two different mails each":      {effectsRun{mails: "ab ab ab", inbox: true}, ""},
		"an identical one":              {effectsRun{mails: "a a aa", inbox: true}, "1 doubled, not-idempotent"},
		"a different one":               {effectsRun{mails: "a a ab", inbox: true}, "doubtful"},
		"one more than each has":        {effectsRun{mails: "a a ab", inbox: true, perMessage: 1}, "1 doubled, not-idempotent"},
		"one in place of another":       {effectsRun{mails: "ab ab aa", inbox: true, perMessage: 2}, "1 doubled, not-idempotent"},
		"identical ones by design":      {effectsRun{mails: "aa aa aa", inbox: true, perMessage: 2}, ""},
		"none, which may be meant":      {effectsRun{mails: "a a -", inbox: true}, "1 without"},
		"one of two is missing":         {effectsRun{mails: "ab ab a", inbox: true, perMessage: 2}, "1 missing, claimed-without-effect"},
		"all are missing":               {effectsRun{mails: "- - -", inbox: true, perMessage: 1}, "3 missing, 3 without, claimed-without-effect"},
		"all may have been missed":      {effectsRun{mails: "- - -", inbox: true, perMessage: 1, doubt: "unnamed"}, "3 without, 1 unaudited"},
		"none, which is allowed":        {effectsRun{mails: "a a -", inbox: true, perMessage: 1, without: new(int64(1))}, "1 without"},
		"a retry may send it yet":       {effectsRun{mails: "a a -", inbox: true, perMessage: 1, queued: true}, ""},
		"an invalid message needs none": {effectsRun{mails: "a a -", inbox: true, perMessage: 1, bad: true}, "1 without"},
		"it may have been missed":       {effectsRun{mails: "a a -", inbox: true, perMessage: 1, doubt: "huge"}, "1 without, 1 unaudited"},
		"the source failed":             {effectsRun{mails: "a a -", inbox: true, perMessage: 1, err: errRead}, "1 unaudited, doubtful"},

		"no trace, which may be meant": {effectsRun{mails: "a a -"}, "1 unaudited"},
		"no trace, which is allowed":   {effectsRun{mails: "a a -", without: new(int64(1))}, "1 without"},
		"no trace of a due mail":       {effectsRun{mails: "a a -", perMessage: 1}, "1 lost"},
		"no trace, with a doubt":       {effectsRun{mails: "a a -", perMessage: 1, doubt: "huge"}, "1 unaudited"},
		"no trace in a failed source":  {effectsRun{mails: "a a -", perMessage: 1, err: errRead}, "1 unaudited, doubtful"},

		"a call without a key":       {effectsRun{mails: "a a aa", http: true}, "1 doubled, no-idempotency-key"},
		"a call with a new key":      {effectsRun{mails: "A A AA", http: true}, "1 doubled, key-changes-on-retry"},
		"a call with another's key":  {effectsRun{mails: "A ! !", http: true, doubt: "unnamed"}, "2 missing, key-shared"},
		"mails were still coming":    {effectsRun{mails: "a a -", perMessage: 1, busy: true}, "1 unaudited"},
		"an invalid message has one": {effectsRun{mails: "a a a", inbox: true, bad: true}, ""},
	} {
		if got := row.judge(); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}
