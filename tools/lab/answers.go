package main

import (
	"context"
	"fmt"
	"os"

	"spillway/tools/lab/evidence"
	"spillway/tools/lab/simulated"
)

// trials is how often a question with a Cost of 1 is simulated. Costlier questions get
// proportionally fewer trials.
const trials = 600

// score sums up the answers of one spillway command.
type score struct {
	command   string
	questions int
	answers   int
	runs      int
	right     float64 // lowest share of right answers to any question
	wrong     float64 // highest share of wrong answers to any question
	missed    bool    // some question missed its target
}

// checkAnswers runs the code of gate, sweep, search and plan on simulated runs with a known truth.
// It logs each question and returns one row per command.
func checkAnswers(ctx context.Context, _ options) (table string, complete bool, err error) {
	caption, err := simulatedCaption(ctx)
	if err != nil {
		return "", false, err
	}

	var scores []*score
	for _, q := range simulated.Questions() {
		t, err := ask(&q, max(1, trials/q.Cost))
		if err != nil {
			return "", false, fmt.Errorf("%s, %s: %w", q.Command, q.Truth, err)
		}
		fmt.Fprintf(os.Stderr, "%s, %s: right %s (at least %s), wrong %s (at most %s): %s\n", q.Command, q.Truth,
			percent(t.Share(simulated.Right)), percent(q.MinRight), percent(t.Share(simulated.Wrong)), percent(q.MaxWrong), grade(q.Met(t)))
		if len(scores) == 0 || scores[len(scores)-1].command != q.Command {
			scores = append(scores, &score{command: q.Command, right: 1})
		}
		scores[len(scores)-1].add(&q, t)
	}
	rows := [][]string{{"command", "questions", "right", "wrong", "runs per answer", evidence.TargetColumn}}
	for _, s := range scores {
		rows = append(rows, s.row())
	}
	return evidence.Table(caption+" *Right* and *wrong* are the shares for the hardest question.", rows), true, nil
}

// ask runs a question the given number of times.
func ask(q *simulated.Question, times int) (*simulated.Tally, error) {
	type answer struct {
		verdict simulated.Verdict
		runs    int
	}
	all, err := inParallel(times, func(i int) (a answer, err error) {
		a.verdict, a.runs, err = q.Ask(i)
		return a, err
	})
	t := &simulated.Tally{}
	for _, a := range all {
		t.Add(a.verdict, a.runs)
	}
	return t, err
}

func (s *score) add(q *simulated.Question, t *simulated.Tally) {
	s.questions++
	s.answers += t.Trials
	s.runs += t.Runs
	s.right, s.wrong = min(s.right, t.Share(simulated.Right)), max(s.wrong, t.Share(simulated.Wrong))
	s.missed = s.missed || !q.Met(t)
}

func (s *score) row() []string {
	return []string{
		s.command, fmt.Sprint(s.questions), percent(s.right), percent(s.wrong),
		fmt.Sprintf("%.1f", float64(s.runs)/float64(s.answers)), grade(!s.missed),
	}
}
