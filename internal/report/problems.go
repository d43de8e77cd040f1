package report

import (
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/journal"
)

const dueChartTitle = "Messages with a problem, by due time"

// problemLines holds the line style of each kind of problem in dueChart.
var problemLines = map[string]line{
	journal.Lost:          {Colour: "orange"},
	journal.NotAudited:    {Colour: "grey"},
	journal.Duplicated:    {Colour: "teal"},
	journal.WithoutEffect: {Colour: "orange", Dash: true},
	journal.Stuck:         {Colour: "blue"},
	journal.Parked:        {Colour: "purple"},
	journal.Unacked:       {Colour: "sky", Dash: true},
	journal.WritesDiffer:  {Colour: "teal", Dash: true},
}

// followUp is the section "Messages with a problem", such as lost or duplicated ones, with the
// commands that investigate them.
type followUp struct {
	When     []string // when the messages with each problem were due
	Problems []problemRow
	Command  string // the command that explains the run
	Example  string // the command that explains one message; "" if no message id is known
	List     string // name of the file that lists the messages
	Logs     string // the service's log files; "" if there are none
	Notes    []string
}

type problemRow struct {
	Name, Count string
	IDs         []string
}

func followUpOf(r *Run) *followUp {
	if r.Journal == nil {
		return nil
	}
	f := &followUp{
		Command: journal.Command(r.Result.Dir),
		List:    journal.FileMessages,
		Logs:    strings.Join(r.Logs, ", "),
		Notes:   r.Journal.Notes,
	}
	for _, p := range r.Journal.Problems {
		f.When = append(f.When, p.Sentence()+".")
		f.Problems = append(f.Problems, problemRow{Name: p.Name, Count: format.Count(p.Count), IDs: p.FirstIDs})
		if f.Example == "" && len(p.FirstIDs) > 0 {
			f.Example = f.Command + " " + profile.ShellWord(p.FirstIDs[0])
		}
	}
	return f
}

// dueChart draws a histogram of the times at which the messages with a problem were due. A step
// line holds each value up to its point, so each count is placed at the end of its bucket.
func dueChart(s *journal.Summary) (chart, bool) {
	if s == nil || len(s.Problems) == 0 {
		return chart{}, false
	}
	buckets := s.Problems[0].DueHistogram
	xs := make([]float64, len(buckets.Counts)+1)
	for i := range xs {
		xs[i] = buckets.StartSeconds + float64(i)*buckets.StepSeconds
	}
	c := chart{
		Place:  placeProblems,
		Title:  dueChartTitle,
		Unit:   "messages",
		YTitle: "messages due per " + result.NumberText(buckets.StepSeconds) + " s",
	}
	var columns [][]float64
	for _, p := range s.Problems {
		l, known := problemLines[p.Name]
		if !known || p.FirstDueSeconds == nil || len(p.DueHistogram.Counts) != len(buckets.Counts) {
			continue
		}
		ys := []float64{0}
		for _, n := range p.DueHistogram.Counts {
			ys = append(ys, float64(n))
		}
		l.Label = p.Name
		l.Step = true
		c.Series = append(c.Series, l)
		columns = append(columns, ys)
	}
	c.Data = chartData(xs, columns)
	return c, len(columns) > 0
}
