package report

import (
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// maxConditionTexts limits the variants of a load or a fault that the page lists.
const maxConditionTexts = 4

// sweepConditions states the load and the faults that the runs of a sweep had.
func sweepConditions(r *sweep.Report) []Note {
	var loads, faults []string
	for _, run := range r.Results {
		if len(run.Profile) > 0 {
			p := profile.Recorded(run.Profile)
			loads = append(loads, plannedLoadText(p))
			faults = append(faults, plannedFaultsText(p))
		}
	}
	var notes noteList
	notes.add("Load", variantsText(loads))
	notes.add("Fault", variantsText(faults))
	return notes
}

// variantsText lists the distinct texts.
func variantsText(texts []string) string {
	var distinct []string
	for _, text := range texts {
		if !slices.Contains(distinct, text) {
			distinct = append(distinct, text)
		}
	}
	if len(distinct) > maxConditionTexts {
		distinct = append(distinct[:maxConditionTexts], "others, as in the table of all cells")
	}
	return strings.Join(distinct, "; or ")
}

func plannedLoadText(p *profile.Profile) string {
	load := &p.Load
	rate := format.Rate(load.Rate)
	if p.SendsRequests() {
		rate = result.NumberText(load.Rate) + " requests/s"
	}
	switch {
	case load.BacklogOnly():
		return "a backlog of " + result.Plural(int(load.TotalBacklog()), "message")
	case load.Closed():
		rate = "as fast as the broker confirms"
	case load.ReplaysOnly():
		rate = "replayed arrivals"
	case len(load.Shape) > 0:
		rate = "a load.shape based on " + rate
	}
	text := rate + " for " + result.DurationText(load.Duration.Seconds())
	if load.TotalBacklog() > 0 {
		text += ", after a backlog of " + result.Plural(int(load.TotalBacklog()), "message")
	}
	return text
}

func plannedFaultsText(p *profile.Profile) string {
	if len(p.Faults) == 0 {
		return "none"
	}
	texts := make([]string, len(p.Faults))
	for i, f := range p.Faults {
		texts[i] = f.Kind + " for " + result.DurationText(f.For.Seconds()) + ", " + result.DurationText(f.From.Seconds()) + " into the load"
	}
	return strings.Join(texts, " and ")
}
