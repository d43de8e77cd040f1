package gate

import (
	"fmt"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// thresholds looks at what the candidate's profile asks for, in the runs of both sides: its thresholds, and what it expects of the account.
// One without samples decides nothing. One that the candidate misses more often fails when chance does not explain it (Fisher's exact test,
// corrected for the number of them), whatever the size of the change; when chance may have done it, and most runs miss what most of the
// baseline's held, it is undecided.
func thresholds(c *compare.Comparison) []Check {
	if len(c.A.Runs) == 0 || len(c.B.Runs) == 0 {
		return nil
	}
	var asked []counted
	for _, t := range c.B.Runs[0].Thresholds {
		asked = append(asked, counted{t.Expression, count(c.A.Runs, t.Expression), count(c.B.Runs, t.Expression)})
	}
	if e := (counted{"expectations", surprises(c.A.Runs), surprises(c.B.Runs)}); e.was.missed+e.now.missed > 0 {
		asked = append(asked, e)
	}
	p := make([]float64, len(asked))
	for i := range asked {
		p[i] = asked[i].p()
	}
	p = stats.Holm(p)
	out := make([]Check, len(asked))
	for i := range asked {
		out[i] = asked[i].check(p[i])
	}
	return out
}

// outcomes counts the runs of a side by what came of a threshold.
type outcomes struct {
	missed, empty, runs int
	example             string // of what was missed, where the name does not say it
}

func count(runs []*result.Result, expression string) outcomes {
	o := outcomes{runs: len(runs)}
	for _, r := range runs {
		switch t := r.Threshold(expression); {
		case t.Observed == nil && t.Word == "":
			o.empty++
		case !t.OK:
			o.missed++
		}
	}
	return o
}

// surprises counts the runs whose account was not what their profile expects.
func surprises(runs []*result.Result) outcomes {
	o := outcomes{runs: len(runs)}
	for _, r := range runs {
		if message, said := r.Said(result.CodeExpectation); said {
			o.missed, o.example = o.missed+1, message
		}
	}
	return o
}

func (o outcomes) maxMissed() bool { return 2*o.missed > o.runs }

// counted is a threshold on both sides.
type counted struct {
	name     string
	was, now outcomes
}

func (c counted) p() float64 {
	return stats.Fisher(c.was.missed, c.was.runs-c.was.missed, c.now.missed, c.now.runs-c.now.missed)
}

func (c counted) check(p float64) Check {
	check := Check{Name: c.name, Status: Pass}
	said := fmt.Sprintf("missed in %d of %d runs, and in %d of %d of the baseline", c.now.missed, c.now.runs, c.was.missed, c.was.runs)
	if c.now.example != "" {
		said += ": " + c.now.example
	}
	more := c.now.missed*c.was.runs > c.was.missed*c.now.runs
	check.Sure = !more
	switch {
	case c.now.empty > 0:
		check.Status, check.Reason = Invalid, fmt.Sprintf("no samples in %d of %d runs", c.now.empty, c.now.runs)
	case c.was.empty > 0 && c.now.missed > 0:
		check.Status, check.Reason = Invalid, fmt.Sprintf("missed in %d of %d runs, and %d of %d of the baseline have no samples to tell whether that is new", c.now.missed, c.now.runs, c.was.empty, c.was.runs)
	case more && p < stats.Alpha:
		check.Status, check.Reason = Fail, said
	case c.now.maxMissed() && !c.was.maxMissed():
		check.Status, check.Reason = Undecided, said+", which may be chance"
	case more:
		check.Reason = said + ", which may be chance"
	case c.now.maxMissed():
		check.Reason = said + ", so it tells nothing of the change: ask for what the baseline meets"
	}
	return check
}
