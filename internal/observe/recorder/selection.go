package recorder

import (
	"cmp"
	"iter"
	"math/bits"
	"slices"

	"spillway/internal/result/journal"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate/account"
)

// problemNames has the name of each account.Problem, indexed by its bit position, the worst first.
var problemNames = [...]string{
	journal.Lost, journal.NotAudited, journal.Duplicated, journal.WithoutEffect, journal.Stuck, journal.Parked, journal.Unacked, journal.WritesDiffer,
	journal.OrderWithoutEvent, journal.EventWithoutOrder, journal.AcceptedWithoutOrder, journal.ChangedEventID, journal.EventPending,
}

// perProblem has a count for each problem, indexed like problemNames.
type perProblem [len(problemNames)]int64

// problemIndexes yields the index in problemNames of each problem in the set, the worst first.
func problemIndexes(problems account.Problem) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range problemNames {
			if problems&(1<<i) != 0 && !yield(i) {
				return
			}
		}
	}
}

func worstProblem(problems account.Problem) int { return bits.TrailingZeros16(uint16(problems)) }

// selection holds the messages with a problem, and the subset that the journal lists with a
// timeline.
type selection struct {
	problems sparse.Table[account.Problem]
	total    int64
	counts   perProblem
	listed   []account.Exception // in sequence order
}

// selectMessages lists at most limit messages: the earliest ones of each problem, in equal shares, so
// that a large backlog cannot displace a few lost ones.
func selectMessages(exceptions iter.Seq[account.Exception], limit int64) *selection {
	s := &selection{}
	var byWorst perProblem
	for e := range exceptions {
		s.problems.Set(e.Seq, e.Problems)
		s.total++
		byWorst[worstProblem(e.Problems)]++
		for i := range problemIndexes(e.Problems) {
			s.counts[i]++
		}
	}
	quotas := fairShares(byWorst, limit)
	s.listed = make([]account.Exception, 0, min(s.total, limit))
	for e := range exceptions {
		if quota := &quotas[worstProblem(e.Problems)]; *quota > 0 {
			*quota--
			e.Queues = slices.Clone(e.Queues)
			s.listed = append(s.listed, e)
		}
	}
	return s
}

// indexOf returns the position of a message in listed.
func indexOf(listed []account.Exception, seq int64) (i int, found bool) {
	if len(listed) == 0 || seq < listed[0].Seq || seq > listed[len(listed)-1].Seq { // as most entries of a block are
		return 0, false
	}
	if i := seq - listed[0].Seq; i < int64(len(listed)) && listed[i].Seq == seq { // the messages of a backlog are consecutive
		return int(i), true
	}
	return slices.BinarySearchFunc(listed, seq, func(e account.Exception, seq int64) int { return cmp.Compare(e.Seq, seq) })
}

// fairShares divides total equally among the demands. The unused part of a small demand's share
// goes to the larger ones: a total of 100 for demands of 10, 200 and 900 gives 10, 45 and 45.
func fairShares(demands perProblem, total int64) (shares perProblem) {
	const allProblems = 1<<len(problemNames) - 1
	order := slices.SortedFunc(problemIndexes(allProblems), func(a, b int) int { return cmp.Compare(demands[a], demands[b]) })
	for n, i := range order {
		shares[i] = min(demands[i], total/int64(len(order)-n))
		total -= shares[i]
	}
	return shares
}
