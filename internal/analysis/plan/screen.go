package plan

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// minDrainRows is the number of worker counts whose drain time a full screen keeps.
const minDrainRows = 4

// Screen returns the answer that fits a screen, without its links. run is the one that was to verify
// the plan, or nil; it was passed to Check.Judge or to NoteUnusable. columns is the width of the
// terminal, or 0.
func (p *Plan) Screen(run *result.Result, columns int) result.Screen {
	s, notes, unusable := result.Screen{Verdict: p.Verdict(), Headline: p.Headline()}, p.Notes, run != nil && p.Verification == nil
	if run != nil {
		s.Fields = compare.BusyOf(run).Fields(run.InvalidOnlyByHost())
	}
	if unusable {
		s.Headline, notes = s.Headline+"; "+notVerified(run), notes[:len(notes)-1]
	}
	if unusable && !run.InvalidOnlyByHost() {
		s.Fields = slices.Insert(s.Fields, 0, format.List("Run", 3, run.FirstError()))
	}
	s.Fields = slices.Concat(format.Table(p.drainTable(), minDrainRows, columns, 3, 2), s.Fields, []result.Field{
		format.List("Why", 3, append(p.otherMisses(), p.Undecided)...),
		format.List("Objectives", 2, p.objectiveTexts()...),
		format.List("Settings", 5, p.settingsText()),
		format.List("Instances", 0, p.instanceTexts()...),
		p.figuresField(),
		format.List("Day", 0, p.dayText()),
		format.List("Limit", 0, p.limitTexts()...),
		format.List("Confidence", 2, p.confidenceText()),
		format.List("Not checked", 2, p.unchecked(unusable)...),
		format.List("Notes", 1, notes...),
	})
	return s
}

// NoteUnusable adds a note that the run which was to verify the plan is invalid or broke a
// guarantee, and why.
func (p *Plan) NoteUnusable(r *result.Result) {
	why := r.FirstError()
	if r.InvalidOnlyByHost() {
		why = compare.BusyOf(r).Notes()[0]
	}
	p.Notes = append(p.Notes, notVerified(r)+": "+why)
}

func notVerified(r *result.Result) string {
	if r.BrokeGuarantee() {
		return "NOT VERIFIED, the run broke a guarantee"
	}
	return "NOT VERIFIED, the run is invalid"
}

// objectiveTexts returns the objectives, those that are not met first.
func (p *Plan) objectiveTexts() []string {
	var met, others []string
	for _, o := range p.Objectives {
		status, text := p.objectiveText(o)
		if p.Verification != nil { // the prediction would contradict a status that the run decided
			text = o.Expression
		}
		if o.OK {
			met = append(met, status+": "+text)
		} else {
			others = append(others, status+": "+text)
		}
	}
	return append(others, met...)
}

func (p *Plan) settingsText() string {
	var words []string
	for _, s := range p.Settings {
		if s.Path == "" {
			words = append(words, s.Value+";")
		} else {
			words = append(words, profile.ShellWord(s.Path+"="+s.Value))
		}
	}
	if p.Connections != nil {
		words = append(words, "(database connections: "+format.Count(*p.Connections)+")")
	}
	return strings.Join(words, " ")
}

func (p *Plan) instanceTexts() (out []string) {
	for _, row := range p.Instances {
		verb := "kept up with"
		if row.Saturated {
			verb = "reached"
		}
		out = append(out, fmt.Sprintf("%d %s %s", row.Count, verb, format.Rate(row.RatePerSecond)))
	}
	return out
}

// figuresField returns what the verification run measured, or else what the plan predicts.
func (p *Plan) figuresField() result.Field {
	var figures []string
	if v := p.Verification; v != nil {
		for _, row := range v.Rows {
			switch cells := row.Cells(); {
			case row.Measured != nil && row.Predicted != nil:
				figures = append(figures, cells[0]+" "+cells[2]+" (predicted "+cells[1]+")")
			case row.Measured != nil:
				figures = append(figures, cells[0]+" "+cells[2])
			}
		}
		return result.Field{Label: v.word(), Text: "by a run: " + v.Run + ". " + strings.Join(figures, "; "), Lines: 3}
	}
	for i, row := range p.Expected() {
		if i > 0 && row[1] != "-" && row[1] != "0" {
			figures = append(figures, row[0]+" "+row[1])
		}
	}
	return format.List("Expected", 0, figures...)
}

func (p *Plan) dayText() string {
	if len(p.Day) == 0 {
		return ""
	}
	byWorkers := func(a, b DayInterval) int { return a.Workers - b.Workers }
	return fmt.Sprintf("%d to %d workers are needed", slices.MinFunc(p.Day, byWorkers).Workers, slices.MaxFunc(p.Day, byWorkers).Workers)
}

// limitTexts returns the limit that is reached first, and the broker's alarms.
func (p *Plan) limitTexts() []string {
	if len(p.Limits) == 0 {
		return p.Alarms.texts()
	}
	return append([]string{"above " + format.Rate(p.Limits[0].RatePerSecond) + ", " + p.Limits[0].What}, p.Alarms.texts()...)
}

// Caveats returns the reasons for the level of confidence, the decisive one first. It leaves out
// Plan.Undecided.
func (p *Plan) Caveats() []string {
	reasons := slices.DeleteFunc(slices.Clone(p.Certainty.Reasons), func(reason string) bool { return reason == p.Undecided })
	if len(p.Certainty.Ignored) > 0 { // it comes last, but decides the level
		slices.SortStableFunc(reasons, func(a, b string) int {
			return strings.Count(b, ignoresPrefix) - strings.Count(a, ignoresPrefix)
		})
	}
	return reasons
}

func (p *Plan) confidenceText() string {
	reasons := p.Caveats()
	if len(reasons) == 0 {
		return p.Certainty.Level
	}
	return p.Certainty.Level + ": " + format.Names(strings.Join(reasons, "; "))
}

func (p *Plan) unchecked(runFailed bool) (out []string) {
	if p.Verification == nil && p.Verifiable() && !runFailed {
		out = append(out, "these settings have not been run")
	}
	if p.Met && len(p.Objectives) == 0 && p.Asked.Backlog == 0 {
		out = append(out, "latency, since there is no --slo")
	}
	if n := len(p.Certainty.Excluded); n > 0 {
		out = append(out, result.RunsText(n)+" excluded, first "+p.Certainty.Excluded[0])
	}
	return out
}
