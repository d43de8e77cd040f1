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

// addFleetSections adds the details of a fleet plan, for an engineer.
func (p *answerPage) addFleetSections(a *plan.Plan) {
	p.NextFirst = len(a.MissingRunSets) > 0
	if !p.NextFirst {
		p.Next = nil
	}

	measured := "Instances: " + strings.Join(table.InstanceTexts(a), "; ") + ". All else is simulated from that."
	p.addSections(
		section{Title: "The fleet", Table: gridOf(table.Fleet(a)), List: slices.Concat(furtherMisses(a), fleetDetails(a.Fleet), fleetSettings(a))},
		section{Title: "What breaks first", List: asSentences(table.HeadroomTexts(a))},
		section{
			Title: "Demand on the shared servers",
			Table: gridOf(table.Demand(a)),
			List:  asSentences(table.DiskTexts(a)),
		},
		section{Title: "Measured", List: append([]string{measured}, verificationSentences(a.Verification)...)},
	)
}

func asSentences(texts []string) (out []string) {
	for _, text := range texts {
		out = append(out, asSentence(text))
	}
	return out
}

func fleetDetails(f *plan.Fleet) (lines []string) {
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
