package plandoc

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// maxMetFigures is the number of figures without a miss that the opening has. Each of 32 classes may have an objective.
const maxMetFigures = 6

// mainFigures compares the current settings with the new ones, in every objective and in their cost. No screen leaves out a
// miss of either side.
func mainFigures(p *plan.Plan) []document.Block {
	main := document.Figures{Importance: document.Essential}
	var others document.Figures

	met := 0
	for _, o := range p.Outcomes() {
		f := figureOf(p, &o)
		if f.Tone != document.Bad && f.CurrentTone != document.Bad {
			met++
		}

		if met > maxMetFigures && f.Tone != document.Bad && f.CurrentTone != document.Bad {
			others.Items = append(others.Items, f)
		} else {
			main.Items = append(main.Items, f)
		}
	}

	if n, noun := p.TotalWorkers(); n > 0 {
		cost := document.Figure{Name: result.Capitalised(noun) + "s", Value: format.Count(n)}
		if current := p.Current().Instances; current > 0 {
			cost.Current = format.Count(current)
		}
		main.Items = append(main.Items, cost)
	}
	return []document.Block{main, others, document.Note{Importance: document.Important, Label: "Range", Texts: rangeTexts(p)}, chanceNote(p)}
}

// chanceNote says how many messages fail every attempt without an outage, if that is one a day or more on either side.
func chanceNote(p *plan.Plan) document.Note {
	current := p.Current().Simulated.ParkedPerDay
	planned := p.Simulated.ParkedPerDay
	if result.OrZero(current) < 1 && result.OrZero(planned) < 1 {
		return document.Note{}
	}

	text := "messages parked per day: " + words.Or("not known", planned, perDayText) + ", and currently " + words.Or("not known", current, perDayText)
	return document.Note{Importance: document.Essential, Label: "By chance", Texts: []string{text}}
}

func figureOf(p *plan.Plan, o *plan.Outcome) document.Figure {
	f := document.Figure{
		Name:    result.NameOf(o.Path),
		Value:   cmp.Or(valueText(o.Path, o.After), "not known"),
		Current: valueText(o.Path, o.Before),
		Limit:   words.Limit(o.Threshold),
	}
	if p.IsMissed() && o.Measured != nil && !o.IsMet && o.IsWithinLimit(o.After) { // only the run explains the miss
		f.Value = result.ValueText(o.Path, *o.Measured) + " in the run"
	}
	if o.HasLimit() {
		status := result.ThresholdOutcome{OK: o.IsMet, Undecided: p.Undecided != ""}
		f.Status = status.Status()
		f.Tone = words.ToneOf(status)
	}

	switch {
	case p.Baseline().FallsBehind:
		f.Current = "falls behind"
		f.CurrentTone = document.Warn // the same for every figure
	case o.HasLimit() && f.Current != "" && !o.IsWithinLimit(o.Before):
		f.Current += ", missed"
		f.CurrentTone = document.Bad
	}
	return f
}

// valueText returns "" for an unknown figure.
func valueText(path string, o result.ThresholdOutcome) string {
	if o.Text() != "" && strings.HasSuffix(path, "_per_second") {
		return o.Text() + "/s"
	}
	return o.Text()
}

// rangeTexts gives the range of the age and of each objective, if that varies widely between simulations.
func rangeTexts(p *plan.Plan) (texts []string) {
	for _, o := range p.Outcomes() {
		if middle := p.Simulated.At(o.Path); middle != nil && (o.HasLimit() || o.Path == model.OldestPath) {
			if from, to := model.ReportedRange(*middle, p.Least.At(o.Path), p.Greatest.At(o.Path)); from != to {
				show := func(x float64) string { return result.ValueText(o.Path, x) }
				texts = append(texts, words.Figure(o.Path)+" may be "+model.RangeText(from, to, show))
			}
		}
	}
	return texts
}

// quantity is a predicted figure, which has a row in the tables of a plan.
type quantity struct {
	name  string
	show  func(float64) string
	value func(*model.Figures) *float64
}

func quantityAt(path string) quantity {
	return quantity{
		name:  result.NameOf(path),
		show:  func(x float64) string { return result.ValueText(path, x) },
		value: func(f *model.Figures) *float64 { return f.At(path) },
	}
}

// quantities returns all that a plan predicts, with those of the classes that an objective names.
func quantities(p *plan.Plan) []quantity {
	backlog := "Largest backlog"
	if p.Asked.OutageSeconds > 0 && !p.IsForFleet() {
		backlog = "Backlog after the outage"
	}

	all := []quantity{
		{"Utilization", format.Percent, func(f *model.Figures) *float64 { return f.Utilisation }},
		quantityAt(model.P99Path),
		quantityAt(model.OldestPath),
		{backlog, format.Count[float64], func(f *model.Figures) *float64 { return f.BacklogMessages }},
		{"Broker's disk, with its log", format.Bytes, func(f *model.Figures) *float64 { return f.DiskBytes }},
		quantityAt(model.StormPath),
		quantityAt(model.DrainPath),
		quantityAt(model.ParkedPath),
		{"Parked per day by chance", perDayText, func(f *model.Figures) *float64 { return f.ParkedPerDay }},
	}
	for _, class := range p.ClassesWithObjective() {
		for _, path := range []string{model.P99Path, model.OldestPath, model.DrainPath, model.ParkedPath} {
			all = append(all, quantityAt(result.ClassPath(class, path)))
		}
	}
	return all
}

func perDayText(n float64) string {
	if n > 0 && n < 0.01 {
		return "below 0.01"
	}
	return result.NumberText(n)
}

// rangeText formats the quantity, or its range if that is wide.
func (q quantity) rangeText(middle, least, greatest *model.Figures) string {
	if q.value(middle) == nil {
		return document.NoValue
	}
	from, to := model.ReportedRange(*q.value(middle), q.value(least), q.value(greatest))
	return model.RangeText(from, to, q.show)
}

// addRowIfKnown appends a row, unless all its values are missing.
func addRowIfKnown(t *document.Table, name string, values ...string) {
	if slices.ContainsFunc(values, func(value string) bool { return value != document.NoValue }) {
		t.AddRow(append([]string{name}, values...)...)
	}
}

// addExpected has every predicted figure, and the retries on which those rest.
func addExpected(s *document.Section, p *plan.Plan) {
	current := p.Current()
	table := document.Table{Head: []string{"", "current", "new", "if " + format.Percent(p.Certainty.Margin) + " slower", "by formulas"}}
	for _, q := range quantities(p) {
		addRowIfKnown(&table, q.name, q.rangeText(&current.Simulated, &current.Least, &current.Greatest), q.rangeText(&p.Simulated, &p.Least, &p.Greatest),
			words.OrDash(q.value(&p.Pessimistic), q.show), words.OrDash(q.value(&p.Formulas), q.show))
	}
	s.Add(table.WithoutEmptyColumns())

	s.Note(document.Important, "Backlog", peakBacklogText(p))
	if p.HasOutageTable() || p.ChangesRetries() {
		s.Note(document.Important, "Retries", retriesTexts(p)...)
	}
	s.Note(document.Detail, "Estimates", p.Differences...)
}

// retriesTexts describes the planned retries, and the current ones if they differ.
func retriesTexts(p *plan.Plan) []string {
	describe := func(r *plan.RetryRow) string {
		survives := r.SurvivesText()
		if p.IsForWorkers() {
			survives = format.SurvivedOutage(r.SurvivesSeconds, r.Breaker)
		}

		settings := []string{r.AttemptsText() + " attempts", "delays of " + cmp.Or(r.DelaysText(), "0s")}
		if r.Breaker {
			settings = append(settings, "the breaker")
		}
		return format.List(settings) + " survive an outage of " + survives
	}

	rows := p.ComparedRetries()
	texts := []string{describe(&rows[len(rows)-1])}
	if p.ChangesRetries() {
		texts = append(texts, "currently, "+describe(&rows[0]))
	}
	return texts
}

// peakBacklogText gives the backlog of the built-in workers in varying traffic, and its drain time. It is "" for other plans.
func peakBacklogText(p *plan.Plan) string {
	figures := &p.Simulated
	if !p.HasVaryingTraffic() || figures.BacklogMessages == nil {
		return ""
	}

	when := " at its largest"
	if p.Asked.OutageSeconds > 0 {
		when = " at the end of the outage"
	}

	backlog := result.Plural(int(*figures.BacklogMessages), "message") + when
	switch drain := figures.DrainSeconds; {
	case drain == nil:
		return backlog + ", not yet drained when the simulation ends"
	case *drain == 0:
		return backlog + ", with none left in the work queue"
	default:
		return backlog + ", drained " + quantityAt(model.DrainPath).rangeText(figures, &p.Least, &p.Greatest) + " later"
	}
}
