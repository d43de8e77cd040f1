package terminal

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// minDrainRows is the number of worker counts whose drain time a full screen keeps.
const minDrainRows = 4

// PlanScreen returns the answer that fits a screen, without its links. run is the one that was to
// verify the plan, or nil; it was passed to Check.Judge or to NoteUnusable. columns is the width of
// the terminal, or 0.
func PlanScreen(p *plan.Plan, run *result.Result, columns int) Screen {
	s := Screen{Verdict: p.Verdict(), Headline: p.Headline(), Question: p.Question()}
	notes := p.Notes
	unusable := run != nil && p.Verification == nil
	if run != nil {
		s.Fields = busyFields(compare.BusyOf(run), run.InvalidOnlyByHost())
	}
	if unusable {
		s.Headline = p.HeadlineWith(plan.NotVerified(run))
		notes = notes[:len(notes)-1]
	}
	if unusable && !run.InvalidOnlyByHost() {
		s.Fields = slices.Insert(s.Fields, 0, listField("Run", 3, run.FirstError()))
	}
	if p.Fleet != nil {
		s.Fields = slices.Concat(fleetFields(p, columns), s.Fields, []Field{notesField(p, notes)})
		return s
	}
	retries := table.RetriesOfWorstClasses(p, table.WorstShown)
	s.Fields = slices.Concat(tableFields(drainTable(p), minDrainRows, columns, 3, 2), wholeTable(retries, columns), s.Fields, []Field{
		wholeField("Outage", 2, outageText(p)),
		missedField(p),
		wholeField("Why", 3, table.WhyTexts(p)...),
		listField("Objectives", 3, objectiveTexts(p)...),
		wholeField("Offer", 2, table.OptionText(p.Offer)),
		wholeField("Backlog", 1, table.PeakBacklogText(p)),
		{Label: "Settings", Text: settingsText(p), Lines: 5, Whole: p.HasOutageTable() || len(p.ClassesWithObjective()) > 0},
		wholeField("Or", 2, alternativeText(p)),
		listField("Instances", 0, table.InstanceTexts(p)...),
		figuresField(p),
		wholeField("Headroom", 2, table.HeadroomTexts(p)...),
		listField("Demand", 0, table.DemandText(p)),
		listField("Day", 0, dayText(p)),
		limitField(p),
		confidenceField(p),
		wholeField("Not checked", 2, planUnchecked(p, unusable)...),
		notesField(p, notes),
	})
	return s
}

// wholeTable returns the fields of a table that is never cut.
func wholeTable(rows [][]string, columns int) []Field {
	fields := tableFields(rows, len(rows), columns)
	for i := range fields {
		fields[i].Whole = true
	}
	return fields
}

// notesField does not cut the notes on a user's service or on an outage, which qualify the advice.
func notesField(p *plan.Plan, notes []string) Field {
	if len(p.Instances) > 0 || p.HasOutageTable() {
		return wholeField("Notes", 2, notes...)
	}
	return listField("Notes", 1, notes...)
}

// fleetFields returns the fields of a plan for varying traffic.
func fleetFields(p *plan.Plan, columns int) []Field {
	sizes := table.Fleet(p)
	connections := "" // the table has their number
	if p.Demand != nil && p.Demand.LimitIsGiven {
		connections = p.ConnectionsText()
	}
	var verified []Field
	if p.Verification != nil {
		verified = append(verified, figuresField(p))
		verified[0].Whole = true
	}
	return slices.Concat(wholeTable(sizes, columns), []Field{
		missedField(p),
		wholeField("Why", 3, table.WhyTexts(p)...),
		listField("Given", 1, table.SetFlags(givenSets(p))),
		wholeField("Headroom", 2, table.HeadroomTexts(p)...),
		wholeField("Autoscaler", 2, table.ScalerText(p.Fleet), filesText(p.Fleet)),
	}, verified, []Field{
		confidenceField(p),
		listField("Measured", 1, table.InstanceTexts(p)...),
		listField("Prefetch", 1, table.PrefetchText(p.Fleet)),
		listField("Connections", 1, connections),
		listField("At the peak", 0, table.DemandText(p)),
	})
}

func filesText(f *plan.Fleet) string {
	if len(f.Files) == 0 {
		return ""
	}
	return "see " + strings.Join(f.Files, ", ")
}

// alternativeText has no flags, which would take several lines. The full text has them.
func alternativeText(p *plan.Plan) string {
	if p.Alternative == nil {
		return ""
	}
	return p.Alternative.Name + ": " + p.Alternative.Outcome
}

// missedField has the worst objectives that have made the plan missed, and is never cut.
func missedField(p *plan.Plan) Field {
	if len(p.Misses) == 0 {
		return Field{}
	}

	var texts []string
	for _, o := range p.ObjectiveOutcomes() {
		if !o.IsMet {
			texts = append(texts, outcomeText(p, &o))
		}
	}
	for _, implied := range p.ImpliedObjectives() {
		if !implied.OK {
			texts = append(texts, "implied: "+implied.Text)
		}
	}

	field := listField("Missed", 3, table.WorstAndCount(texts)...)
	field.Whole = true
	return field
}

// objectiveTexts returns the objectives that missedField lacks, the worst first.
func objectiveTexts(p *plan.Plan) (texts []string) {
	for _, o := range p.ObjectiveOutcomes() {
		if o.IsMet || len(p.Misses) == 0 {
			texts = append(texts, table.ObjectiveStatus(p, o.After)+": "+outcomeText(p, &o))
		}
	}
	texts = table.WorstAndCount(texts)

	// The verdict of a plan that only keeps up needs no explanation, and the field "Not checked" names the latency.
	for _, implied := range p.ImpliedObjectives() {
		isTelling := p.HasVaryingTraffic() || (len(p.Misses) > 0 && len(p.Implied) == 0)
		if implied.OK && isTelling {
			texts = append(texts, "implied: "+implied.Text)
		}
	}
	return texts
}

func outcomeText(p *plan.Plan, o *plan.Outcome) string {
	if p.Verification != nil { // the prediction would contradict a status that the run decided
		return o.Text
	}
	_, text := objectiveText(p, o.After)
	return text
}

func givenSets(p *plan.Plan) (sets []string) {
	for _, s := range p.Given {
		sets = append(sets, s.Path+"="+s.Value)
	}
	return sets
}

// settingsText leaves out what a table has, and only counts the settings of many queues.
func settingsText(p *plan.Plan) string {
	var words []string
	ofQueues := 0
	for _, s := range p.AllSettings() {
		isGiven := s.Reason == plan.GivenReason
		inTable := slices.Contains([]string{"workers.count", "service.count", "topology.tiers", "retry.attempts", "workers.breaker.enabled"}, s.Path)
		onlyIfChanged := !isGiven && (s.Queue != "" || p.HasOutageTable())
		switch {
		case s.Path == "":
			words = append(words, s.Value+";")
		case p.HasOutageTable() && inTable:
		case onlyIfChanged && !p.Changes(s):
		case s.Queue != "" && len(p.QueueNames()) > format.MaxQueuesNamed:
			ofQueues++
		default:
			words = append(words, profile.ShellWord(s.Key()+"="+s.Value))
		}
	}

	if ofQueues > 0 {
		words = append(words, "("+result.Plural(ofQueues, "change")+" for the queues: see Details)")
	}
	if p.Connections != nil && !p.HasOutageTable() {
		words = append(words, "(database connections: "+p.ConnectionsText()+")")
	}
	return strings.Join(words, " ")
}

// verifiedField returns what the verification run measured.
func verifiedField(p *plan.Plan) Field {
	v := p.Verification
	if p.HasOutageTable() || len(p.ClassesWithObjective()) > 0 { // their table has the figures
		return Field{Label: verificationWord(v), Text: "by a run: " + v.Run, Lines: 2}
	}
	var figures []string
	for _, row := range v.Rows {
		switch cells := row.Cells(); {
		case row.Measured != nil && row.Predicted != nil:
			figures = append(figures, cells[0]+" "+cells[2]+" (predicted "+cells[1]+")")
		case row.Measured != nil:
			figures = append(figures, cells[0]+" "+cells[2])
		}
	}
	return Field{
		Label: verificationWord(v),
		Text:  "by a run: " + v.Run + ". " + strings.Join(figures, "; "),
		Lines: 3,
	}
}

// figuresField returns what the verification run measured, or else what the plan predicts.
func figuresField(p *plan.Plan) Field {
	if p.Verification != nil {
		return verifiedField(p)
	}
	var figures []string
	for i, row := range table.Expected(p) {
		isInBacklogField := p.HasVaryingTraffic() && (row[0] == "largest backlog" || row[0] == "drain time")
		isShownElsewhere := p.HasOutageTable() || isInBacklogField
		hasValue := i > 0 && row[1] != "-" && row[1] != "0"
		if hasValue && !isShownElsewhere {
			figures = append(figures, row[0]+" "+row[1])
		}
	}
	return listField("Expected", 0, figures...)
}

func dayText(p *plan.Plan) string {
	if len(p.Day) == 0 {
		return ""
	}
	byWorkers := func(a, b plan.DayInterval) int { return a.Workers - b.Workers }
	return fmt.Sprintf("%d to %d workers are needed", slices.MinFunc(p.Day, byWorkers).Workers, slices.MaxFunc(p.Day, byWorkers).Workers)
}

// limitField keeps the alarms, which the user has asked for, beside the table of retries.
func limitField(p *plan.Plan) Field {
	if alarms := table.Alarms(p.Alarms); len(alarms) > 0 && p.HasOutageTable() {
		return wholeField("Limit", 2, alarms...)
	}
	return listField("Limit", 0, limitTexts(p)...)
}

// limitTexts returns the limit that is reached first, and the broker's alarms.
func limitTexts(p *plan.Plan) []string {
	if len(p.Limits) == 0 {
		return table.Alarms(p.Alarms)
	}
	return append([]string{"above " + format.Rate(p.Limits[0].RatePerSecond) + ", " + p.Limits[0].What}, table.Alarms(p.Alarms)...)
}

// confidenceField is never cut if two estimates disagree.
func confidenceField(p *plan.Plan) Field {
	reasons := format.AllNames(p.Caveats())
	if len(reasons) == 0 {
		return listField("Confidence", 3, p.Certainty.Level)
	}
	reasons[0] = p.Certainty.Level + ": " + reasons[0]
	field := listField("Confidence", 3, reasons...)
	field.brief = p.Certainty.Level
	field.Whole = p.EstimatesDisagree()
	return field
}

func outageText(p *plan.Plan) string {
	if p.Scenario == nil {
		return ""
	}
	return p.Scenario.Outage
}

func planUnchecked(p *plan.Plan, runFailed bool) (out []string) {
	if p.IsUntried() && !runFailed {
		out = append(out, "these settings have not been run")
	}
	if onlyKeepsUp(p) {
		out = append(out, "latency, since there is no --slo")
	}
	if n := len(p.Certainty.Excluded); n > 0 {
		out = append(out, result.RunsText(n)+" excluded, first "+p.Certainty.Excluded[0])
	}
	return out
}

// onlyKeepsUp reports whether a plan is met although nothing limits its latency.
func onlyKeepsUp(p *plan.Plan) bool { return p.Met && len(p.Objectives) == 0 && p.Asked.Backlog == 0 }
