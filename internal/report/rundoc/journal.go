package rundoc

import (
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/report/document"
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

// addJournal names the messages with a problem, such as lost or duplicated ones, and the commands that investigate them.
func addJournal(s *document.Section, run *Run, charts *chartSet) {
	if run.Journal == nil {
		return
	}

	commands := []string{journal.Command(run.Result.Dir)}
	problems := document.Table{Head: []string{"problem", "messages", "first ids"}}
	for _, p := range run.Journal.Problems {
		s.Note(document.Detail, "", p.Sentence())
		problems.Rows = append(problems.Rows, append(document.Cells(p.Name, format.Count(p.Count)), document.Prose(strings.Join(p.FirstIDs, ", "))))
		if len(commands) == 1 && len(p.FirstIDs) > 0 {
			commands = append(commands, commands[0]+" "+profile.ShellWord(p.FirstIDs[0]))
		}
	}
	s.Add(charts.place(placeProblems), problems)

	s.Note(document.Detail, "List", journal.FileMessages+" in the run's directory")
	s.Note(document.Detail, "Service's logs", strings.Join(run.Logs, ", "))
	s.Add(document.Note{Label: "Explain", Texts: []string{"for a summary, and for the timeline of one message, run:"}, Code: commands})
	s.Note(document.Detail, "Notes", run.Journal.Notes...)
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
