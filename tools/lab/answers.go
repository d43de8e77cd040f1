package main

import (
	"context"
	"fmt"
	"os"

	"spillway/tools/lab/evidence"
	"spillway/tools/lab/known"
)

// trials is how often each question is asked. Those that take long are asked less often.
const trials = 600

// score is how a command of spillway answered its questions.
type score struct {
	command   string
	questions int
	answers   int
	runs      int
	right     float64 // share of the answers to the question with the fewest
	wrong     float64 // share of the answers to the question with the most
	missed    bool    // some question was not answered as well as it has to be
}

// answers asks the code of gate, sweep, search and plan about simulated runs whose truth is known. It prints what came of each question and
// returns a table with a row for each command.
func answers(context.Context, options) (table string, complete bool, err error) {
	var scores []*score
	for _, q := range known.Questions() {
		t, err := ask(&q, max(1, trials/q.Costs))
		if err != nil {
			return "", false, fmt.Errorf("%s, %s: %w", q.Verb, q.Known, err)
		}
		fmt.Fprintf(os.Stderr, "%s, %s: right %s (at least %s), wrong %s (at most %s): %s\n", q.Verb, q.Known,
			percent(t.Share(known.Right)), percent(q.Min), percent(t.Share(known.Wrong)), percent(q.Max), verdict(q.Met(t)))
		if len(scores) == 0 || scores[len(scores)-1].command != q.Verb {
			scores = append(scores, &score{command: q.Verb, right: 1})
		}
		scores[len(scores)-1].add(&q, t)
	}
	rows := [][]string{{"command", "questions", "right", "wrong", "runs per answer", evidence.TargetColumn}}
	for _, s := range scores {
		rows = append(rows, s.row())
	}
	return evidence.Table("Simulated, so every machine gives the same figures. *Right* and *wrong* are the shares for the hardest question.", rows), true, nil
}

// ask asks a question so many times.
func ask(q *known.Question, times int) (*known.Tally, error) {
	type answer struct {
		verdict known.Verdict
		runs    int
	}
	all, err := inParallel(times, func(i int) (a answer, err error) {
		a.verdict, a.runs, err = q.Ask(i)
		return a, err
	})
	t := &known.Tally{}
	for _, a := range all {
		t.Add(a.verdict, a.runs)
	}
	return t, err
}

func (s *score) add(q *known.Question, t *known.Tally) {
	s.questions++
	s.answers += t.Trials
	s.runs += t.Runs
	s.right, s.wrong = min(s.right, t.Share(known.Right)), max(s.wrong, t.Share(known.Wrong))
	s.missed = s.missed || !q.Met(t)
}

func (s *score) row() []string {
	return []string{
		s.command, fmt.Sprint(s.questions), percent(s.right), percent(s.wrong),
		fmt.Sprintf("%.1f", float64(s.runs)/float64(s.answers)), verdict(!s.missed),
	}
}
