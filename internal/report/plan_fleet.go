package report

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// fleetPage shows a fleet plan. It begins with what a budget decision needs: the number of
// instances, one chart, and the assumptions. The settings for an engineer follow.
func fleetPage(a *plan.Plan) *answerPage {
	f := a.Fleet
	p := &answerPage{
		Verdict:  a.Verdict(),
		Headline: asSentence(a.Headline()),
		Name:     f.Name,
		Details:  fleetDetails(a),
		Timeline: newTimeline(chartInput{
			moments:      f.Timeline,
			name:         "fixed fleet",
			hasInstances: true,
			objective:    f.ObjectiveSeconds,
			outageFrom:   f.OutageFromSeconds,
			outage:       a.Asked.OutageSeconds,
		}),
	}
	if len(a.MissingRunSets) > 0 {
		p.Next = a.Next
		p.NextFirst = true
	}
	measured := "Instances: " + strings.Join(table.InstanceTexts(a), "; ") + ". All else is simulated from that."
	p.addSections(
		section{Title: "Assumptions", List: slices.Concat(f.Assumptions, asSentences(a.Caveats()))},
		trafficSection(a.Asked.TrafficFile),
		section{Title: "What to set", Table: gridOf(table.Fleet(a)), List: fleetSettings(a)},
		section{Title: "What breaks first", List: asSentences(table.HeadroomTexts(a))},
		section{
			Title: "Demand on the shared servers",
			Table: gridOf(table.Demand(a)),
			List:  asSentences(table.DiskTexts(a)),
		},
		section{Title: "Measured", List: slices.Concat(
			[]string{measured + " The test machine: " + a.Certainty.Hardware + "."},
			verificationSentences(a.Verification),
			prefixedSentences("Excluded: ", a.Certainty.Excluded),
		)},
	)
	return p
}

func asSentences(texts []string) (out []string) {
	for _, text := range texts {
		out = append(out, asSentence(text))
	}
	return out
}

func fleetDetails(a *plan.Plan) []string {
	lines := asSentences(slices.Concat(a.Misses, a.Notes))
	f := a.Fleet
	if a.Undecided != "" {
		lines = append(lines, "Not confirmed: "+a.Undecided+".")
	}
	if len(f.Sizes) == 2 {
		lines = append(lines, fmt.Sprintf("Without the outage, %s would be enough.", format.Count(f.Sizes[0].Instances)))
	}
	if s := f.Scaler; s != nil && s.Min < s.Max {
		lines = append(lines, fmt.Sprintf("An autoscaler runs %s at quiet times, and %s on average over the chart.",
			format.Count(s.Min), result.NumberText(s.MeanInstances)))
	}
	return lines
}

func fleetSettings(a *plan.Plan) (lines []string) {
	for _, item := range [][2]string{
		{"Prefetch: ", table.PrefetchText(a.Fleet)}, {"Database connections: ", a.ConnectionsText()}, {"Autoscaler: ", table.ScalerText(a.Fleet)},
		{"To deploy, next to this page: ", strings.Join(a.Fleet.Files, ", ")},
	} {
		if item[1] != "" {
			lines = append(lines, item[0]+item[1]+".")
		}
	}
	return lines
}

// verificationSentences says in one sentence what the scaled-down run measured, if there was one.
func verificationSentences(v *plan.Verification) []string {
	if v == nil {
		return nil
	}
	var figures []string
	for _, row := range v.Rows {
		cells := row.Cells()
		figures = append(figures, row.Name+" "+cells[2]+" (predicted "+cells[1]+")")
	}
	return []string{"In a run of " + v.Run + ": " + strings.Join(figures, "; ") + "."}
}
