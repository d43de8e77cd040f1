package sweep

import (
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// addConditions sets Report.Loads, Report.Faults and Report.Arrivals from the runs.
func (r *Report) addConditions() {
	withText := func(texts []string, text string) []string {
		if text == "" || slices.Contains(texts, text) {
			return texts
		}
		return append(texts, text)
	}

	for _, run := range r.Results {
		if len(run.Profile) > 0 {
			p := profile.Recorded(run.Profile)
			r.Loads = withText(r.Loads, plannedLoadText(p))
			r.Faults = withText(r.Faults, plannedFaultsText(p))
			r.Arrivals = withText(r.Arrivals, p.Load.ArrivalProcess())
		}
	}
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
