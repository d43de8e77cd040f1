// Package simulated tests gate, sweep, search and plan on simulated runs with a known truth: a limit, a
// best setting, a slowdown or none. The runs have the noise, outliers and ties of real
// machines; the answers come from the commands' own code.
package simulated

import "math/rand/v2"

// Verdict grades an answer.
type Verdict int

// The verdicts.
const (
	Right Verdict = iota
	Undecided
	Wrong
)

// Question is put to a command many times, each time with different runs.
type Question struct {
	Command  string
	Truth    string  // describes the known truth
	Cost     int     // cost of one trial, relative to other questions
	MinRight float64 // required share of right answers
	MaxWrong float64 // tolerated share of wrong answers

	answer func(source *rand.Rand) (Verdict, int, error)
}

// Ask runs trial n, and returns its verdict and the number of runs that the command used. The same
// n gives the same runs.
func (q *Question) Ask(n int) (Verdict, int, error) {
	return q.answer(rand.New(rand.NewPCG(1, uint64(n))))
}

// Questions returns all questions.
func Questions() []Question {
	var out []Question
	for _, more := range [][]Question{gates(), sweeps(), searches(), outages(), plans()} {
		out = append(out, more...)
	}
	return out
}

// Tally counts the verdicts of many trials.
type Tally struct {
	Answers [3]int // counts, indexed by Verdict
	Runs    int
	Trials  int
}

// Add records one trial.
func (t *Tally) Add(v Verdict, runs int) {
	t.Answers[v]++
	t.Runs += runs
	t.Trials++
}

// Share returns the share of trials with a verdict.
func (t *Tally) Share(v Verdict) float64 { return float64(t.Answers[v]) / float64(t.Trials) }

// Met reports whether the shares of right and wrong answers meet the question's targets.
func (q *Question) Met(t *Tally) bool {
	return t.Share(Right) >= q.MinRight && t.Share(Wrong) <= q.MaxWrong
}
