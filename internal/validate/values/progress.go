package values

import (
	"slices"

	"spillway/internal/validate/rows"
)

// progress is which messages have written what, and when, without the values.
type progress struct {
	writers map[string]map[int64]bool // by table; they include rows.Unowned
	updated map[string]bool           // the tables in which a row was updated or deleted
	changes map[string]int            // by table
	commits map[int64][]int           // by message
	order   []int64                   // the messages, by their first commit
}

func progressOf(run *rows.Run) *progress {
	p := &progress{writers: map[string]map[int64]bool{}, updated: map[string]bool{}, changes: map[string]int{}, commits: map[int64][]int{}}
	for i := range run.Changes {
		c := &run.Changes[i]
		if p.writers[c.Table] == nil {
			p.writers[c.Table] = map[int64]bool{}
		}
		p.writers[c.Table][c.Owner] = true
		p.changes[c.Table]++
		p.updated[c.Table] = p.updated[c.Table] || c.Old != nil
		if c.Owner == rows.Unowned {
			continue
		}
		commits := p.commits[c.Owner]
		if commits == nil {
			p.order = append(p.order, c.Owner)
		}
		if len(commits) == 0 || commits[len(commits)-1] != c.Commit {
			p.commits[c.Owner] = append(commits, c.Commit)
		}
	}
	return p
}

// isOfTimer reports whether a timer seems to update a table: its changes name no message, unlike those elsewhere.
func (p *progress) isOfTimer(table string) bool {
	return len(p.order) > 0 && p.updated[table] && p.namesNone(table)
}

func (p *progress) namesNone(table string) bool {
	return len(p.writers[table]) == 1 && p.writers[table][rows.Unowned]
}

// lostWriters returns the messages that write a table only in the other run, if all its writers are known.
func (p *progress) lostWriters(other *progress, table string) (messages []int64) {
	ours := p.writers[table]
	theirs := other.writers[table]
	if ours == nil || ours[rows.Unowned] || theirs[rows.Unowned] {
		return nil
	}
	for message := range theirs {
		if !ours[message] {
			messages = append(messages, message)
		}
	}
	return messages
}

// incomparable returns the messages that only one run has applied, and those that a job had yet to finish.
func (p *progress) incomparable(base *progress) (messages []int64) {
	for table := range base.writers {
		messages = slices.Concat(messages, p.lostWriters(base, table), base.lostWriters(p, table))
	}
	messages = slices.DeleteFunc(messages, func(m int64) bool { return p.commits[m] != nil && base.commits[m] != nil })
	return slices.Concat(messages, p.unfinished(base), base.unfinished(p))
}

// unfinished returns the messages that a background job had not reached when the run ended: they have fewer commits
// than in the other run, and follow the last message that has all of its several commits. If there is no such complete
// message, the service may simply commit less often, and the result is nil.
func (p *progress) unfinished(other *progress) (last []int64) {
	for _, message := range slices.Backward(p.order) {
		switch theirs := len(other.commits[message]); {
		case len(p.commits[message]) < theirs:
			last = append(last, message)
		case theirs > 1:
			return last
		}
	}
	return nil
}

// reorderedFrom returns the kept messages whose place in the commit order differs from the other run, or nil if the
// order is unknown. For 1 2 3 4 5 and 1 3 2 4 5, those are 2 and 3, and also 4, whose direct predecessor differs.
func (p *progress) reorderedFrom(other *progress, isKept func(message int64) bool) map[int64]bool {
	isLeftOut := func(m int64) bool { return !isKept(m) || p.commits[m] == nil || other.commits[m] == nil }
	ours := slices.DeleteFunc(slices.Clone(p.order), isLeftOut)
	theirs := slices.DeleteFunc(slices.Clone(other.order), isLeftOut)
	if len(ours) == 0 {
		return nil
	}
	place := map[int64]int{}
	for i, message := range theirs {
		place[message] = i
	}
	reordered := map[int64]bool{}
	furthest := 0
	for i, message := range ours {
		furthest = max(furthest, place[message])
		wasOvertaken := furthest > i // some message so far comes after position i in the other run
		if previous := max(0, i-1); wasOvertaken || theirs[i] != message || theirs[previous] != ours[previous] {
			reordered[message] = true
		}
	}
	return reordered
}
