package auditor

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/result"
)

// Account is the auditor's count of the messages in each final state, with their sequence numbers.
type Account struct{ counts []namedCount }

// namedCount is one count of the account, such as "applied".
type namedCount struct {
	name string
	n    int64
	ids  []int64 // sequence numbers of the counted messages; nil if not applicable
}

// buildAccount computes the totals. A message counts under the first place that has it: effect log,
// parking queue, other queues. A message in none of them is lost if the broker confirmed any
// publish of it.
//
// held is the number of messages that the broker has but does not deliver, such as delayed ones. The broker does not
// say which they are. So with 5 missing messages and 3 held, 3 count as queued and 2 as lost, and the ids of "lost"
// list all 5.
func (ev evidence) buildAccount(held int64) *Account {
	a := &Account{}
	missing := ev.missingMessages()
	undelivered := min(held, int64(len(missing)))
	a.countWhere(ev, "offered", func(m *message) bool { return m.offered })
	a.countWhere(ev, "confirmed", func(m *message) bool { return m.confirmed })
	a.countWhere(ev, "applied", func(m *message) bool { return m.applied > 0 })
	a.countWhere(ev, "refused", func(m *message) bool { return m.applied == 0 && m.refused > 0 })
	a.countWhere(ev, "ignored", func(m *message) bool { return m.applied+m.refused == 0 && m.ignored > 0 })
	a.countWhere(ev, "parked", func(m *message) bool { return m.effectLogRows() == 0 && m.parked })
	queued := ev.messagesWhere(func(m *message) bool { return m.effectLogRows() == 0 && !m.parked && m.queued })
	a.addCount("queued", int64(len(queued))+undelivered, queued)
	a.addCount("expired", 0, nil) // the auditor assumes a parking queue without a TTL
	a.addCount("lost", int64(len(missing))-undelivered, missing)
	a.sumOver(ev, "duplicate effects", func(m *message) int64 { return max(0, m.effectLogRows()-1) })
	a.countWhere(ev, "missing effects", func(m *message) bool { return m.claimed && m.effectLogRows() == 0 })

	// Only some runs have the remaining counts. An event that is still unsent in the outbox is not missing.
	a.countWhere(ev, "orders without an event", func(m *message) bool { return m.hasOrder && !m.confirmed && !m.unsent })
	// "The service" in these names is the downstream.
	a.sumOver(ev, "duplicates at the service", func(m *message) int64 { return max(0, m.downstreamEffects-1) })
	a.countWhere(ev, "missing at the service", func(m *message) bool { return m.applied > 0 && m.downstreamEffects == 0 && !m.effectPending })
	a.countWhere(ev, "pending at the service", func(m *message) bool { return m.applied > 0 && m.downstreamEffects == 0 && m.effectPending })
	return a
}

// effectLogRows returns the number of the message's rows in the effect log.
func (m *message) effectLogRows() int64 { return m.applied + m.refused + m.ignored }

// missingMessages returns the confirmed messages that were not found.
func (ev evidence) missingMessages() []int64 {
	return ev.messagesWhere(func(m *message) bool {
		isFound := m.effectLogRows() != 0 || m.parked || m.queued
		return m.confirmed && !isFound
	})
}

func (ev evidence) messagesWhere(match func(*message) bool) (ids []int64) {
	for seq, m := range ev {
		if match(m) {
			ids = append(ids, seq)
		}
	}
	slices.Sort(ids)
	return ids
}

func (a *Account) addCount(name string, n int64, ids []int64) {
	a.counts = append(a.counts, namedCount{name, n, ids})
}

func (a *Account) countWhere(ev evidence, name string, match func(*message) bool) {
	ids := ev.messagesWhere(match)
	a.addCount(name, int64(len(ids)), ids)
}

func (a *Account) sumOver(ev evidence, name string, valueOf func(*message) int64) {
	n := int64(0)
	for _, m := range ev {
		n += valueOf(m)
	}
	a.addCount(name, n, ev.messagesWhere(func(m *message) bool { return valueOf(m) > 0 }))
}

// String formats the counts that every run has as one line.
func (a *Account) String() string {
	var parts []string
	for _, c := range a.counts[:commonCounts] {
		parts = append(parts, fmt.Sprintf("%d %s", c.n, c.name))
	}
	return strings.Join(parts, ", ")
}

// commonCounts is the number of counts that every run has: those of buildAccount up to "missing effects".
const commonCounts = 11

// Diff compares the account with the run's own. It returns a readable line with the counts that
// differ, or "" if none does.
func (a *Account) Diff(r *result.Result) string {
	reported := countsOf(r)
	a.resolveUnaudited(reported, r.Messages.NotAudited)
	var parts []string
	for _, c := range a.counts {
		if n, has := reported[c.name]; has && n != c.n {
			parts = append(parts, fmt.Sprintf("%s: %d and not %d%s", c.name, c.n, n, c.samplesText(n)))
		}
	}
	return strings.Join(parts, ", ")
}

// resolveUnaudited corrects the run's reported counts, in which countsOf treats unaudited messages as lost. The run
// does not claim that they are, so the auditor may find them in queues. For example, if the run has 10 queued and 4
// unaudited, and the auditor finds 13 queued, the run's counts become 13 queued and 1 lost.
func (a *Account) resolveUnaudited(reported map[string]int64, notAudited int64) {
	i := slices.IndexFunc(a.counts, func(c namedCount) bool { return c.name == "queued" })
	found := min(max(0, a.counts[i].n-reported["queued"]), notAudited)
	reported["queued"] += found
	reported["lost"] -= found
}

// maxSamples is the maximum number of messages that Diff lists for one count.
const maxSamples = 5

// samplesText lists some of the counted messages by their x-seq header. It returns "" if the run reported a higher
// count, since the difference then lies in messages that the auditor has not counted.
func (c *namedCount) samplesText(reported int64) string {
	if c.n < reported || len(c.ids) == 0 {
		return ""
	}
	return fmt.Sprintf(" (x-seq %v)", c.ids[:min(maxSamples, len(c.ids))])
}

// countsOf returns a run's own account, keyed by the auditor's names. Unaudited messages count as
// lost.
func countsOf(r *result.Result) map[string]int64 {
	m := &r.Messages
	counts := map[string]int64{
		"offered": m.Offered, "confirmed": m.Confirmed, "applied": m.Applied, "refused": m.Refused, "ignored": m.Ignored, "parked": m.Parked,
		"queued": m.QueuedAtEnd + result.OrZero(m.GivenUp), "expired": m.Expired, "lost": m.Lost + m.NotAudited, "duplicate effects": m.DuplicateEffects,
		"missing effects": m.MissingEffects,
	}
	if n := r.Publish.OrdersWithoutEvent; n != nil {
		counts["orders without an event"] = *n
	}
	if r.Effect != nil && r.Effect.Service != nil {
		s := r.Effect.Service
		counts["duplicates at the service"] = s.Duplicates
		counts["missing at the service"] = s.Missing
		counts["pending at the service"] = s.Pending
	}
	return counts
}
