package auditor

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/result"
)

// Account is the auditor's count of the messages in each final state, with their sequence numbers.
type Account struct{ figures []figure }

// figure is one count of the account, such as "applied".
type figure struct {
	name string
	n    int64
	ids  []int64 // sequence numbers of the counted messages; nil if not applicable
}

// account computes the totals. A message counts under the first place that has it: effect log,
// parking queue, other queues. A message in none of them is lost if the broker confirmed any
// publish of it.
//
// The parameter held is the number of messages that the broker has but does not deliver. Up to that
// many of the missing messages count as queued instead of lost.
func (ev evidence) account(held int64) *Account {
	a, missing := &Account{}, ev.missing()
	late := min(held, int64(len(missing)))
	a.count(ev, "offered", func(m *message) bool { return m.offered })
	a.count(ev, "confirmed", func(m *message) bool { return m.confirmed })
	a.count(ev, "applied", func(m *message) bool { return m.applied > 0 })
	a.count(ev, "refused", func(m *message) bool { return m.applied == 0 && m.refused > 0 })
	a.count(ev, "ignored", func(m *message) bool { return m.applied+m.refused == 0 && m.ignored > 0 })
	a.count(ev, "parked", func(m *message) bool { return m.rows() == 0 && m.parked })
	a.count(ev, "queued", func(m *message) bool { return m.rows() == 0 && !m.parked && m.queued })
	a.figures[len(a.figures)-1].n += late
	a.add("expired", 0, nil) // the auditor assumes a parking queue without a TTL
	a.add("lost", int64(len(missing))-late, missing)
	a.sum(ev, "duplicate effects", func(m *message) int64 { return max(0, m.rows()-1) })
	a.count(ev, "missing effects", func(m *message) bool { return m.claimed && m.rows() == 0 })
	a.count(ev, "orders without an event", func(m *message) bool { return m.ordered && !m.confirmed && !m.unsent })
	a.sum(ev, "duplicates at the service", func(m *message) int64 { return max(0, m.effects-1) })
	a.count(ev, "missing at the service", func(m *message) bool { return m.applied > 0 && m.effects == 0 && !m.intended })
	a.count(ev, "pending at the service", func(m *message) bool { return m.applied > 0 && m.effects == 0 && m.intended })
	return a
}

// rows returns the number of the message's rows in the effect log.
func (m *message) rows() int64 { return m.applied + m.refused + m.ignored }

// missing returns the confirmed messages that were not found.
func (ev evidence) missing() []int64 {
	return ev.filter(func(m *message) bool { return m.confirmed && m.rows() == 0 && !m.parked && !m.queued })
}

func (ev evidence) filter(match func(*message) bool) (ids []int64) {
	for seq, m := range ev {
		if match(m) {
			ids = append(ids, seq)
		}
	}
	slices.Sort(ids)
	return ids
}

func (a *Account) add(name string, n int64, ids []int64) {
	a.figures = append(a.figures, figure{name, n, ids})
}

func (a *Account) count(b evidence, name string, match func(*message) bool) {
	ids := b.filter(match)
	a.add(name, int64(len(ids)), ids)
}

func (a *Account) sum(b evidence, name string, of func(*message) int64) {
	n := int64(0)
	for _, m := range b {
		n += of(m)
	}
	a.add(name, n, b.filter(func(m *message) bool { return of(m) > 0 }))
}

// String formats the counts that every run has as one line.
func (a *Account) String() string {
	var parts []string
	for _, f := range a.figures[:commonFigures] {
		parts = append(parts, fmt.Sprintf("%d %s", f.n, f.name))
	}
	return strings.Join(parts, ", ")
}

// commonFigures is the number of counts, at the start of an account, that every run has.
const commonFigures = 11

// Diff compares the account with the run's own. It returns a readable line with the counts that
// differ, or "" if none does.
func (a *Account) Diff(r *result.Result) string {
	theirs := figuresOf(r)
	a.resolveUnaudited(theirs, r.Messages.NotAudited)
	var parts []string
	for _, f := range a.figures {
		if n, has := theirs[f.name]; has && n != f.n {
			parts = append(parts, fmt.Sprintf("%s: %d and not %d%s", f.name, f.n, n, f.samples(n)))
		}
	}
	return strings.Join(parts, ", ")
}

// resolveUnaudited corrects the run's reported counts, in which countsOf treats unaudited messages
// as lost. As many of those as the auditor found in queues move to "queued", because the run does
// not claim that they are lost.
func (a *Account) resolveUnaudited(theirs map[string]int64, doubtful int64) {
	i := slices.IndexFunc(a.figures, func(f figure) bool { return f.name == "queued" })
	found := min(max(0, a.figures[i].n-theirs["queued"]), doubtful)
	theirs["queued"] += found
	theirs["lost"] -= found
}

// maxSamples is the maximum number of messages that Diff lists for one count.
const maxSamples = 5

// samples lists some of the counted messages, or returns "" if the run reported a higher count.
func (f *figure) samples(theirs int64) string {
	if f.n < theirs || len(f.ids) == 0 {
		return ""
	}
	return fmt.Sprintf(" (x-seq %v)", f.ids[:min(maxSamples, len(f.ids))])
}

// figuresOf returns a run's own account, keyed by the auditor's names. Unaudited messages count as
// lost.
func figuresOf(r *result.Result) map[string]int64 {
	m := &r.Messages
	all := map[string]int64{
		"offered": m.Offered, "confirmed": m.Confirmed, "applied": m.Applied, "refused": m.Refused, "ignored": m.Ignored, "parked": m.Parked,
		"queued": m.QueuedAtEnd, "expired": m.Expired, "lost": m.Lost + m.NotAudited, "duplicate effects": m.DuplicateEffects,
		"missing effects": m.MissingEffects,
	}
	if n := r.Publish.OrdersWithoutEvent; n != nil {
		all["orders without an event"] = *n
	}
	if r.Effect != nil && r.Effect.Service != nil {
		s := r.Effect.Service
		all["duplicates at the service"], all["missing at the service"], all["pending at the service"] = s.Duplicates, s.Missing, s.Pending
	}
	return all
}
