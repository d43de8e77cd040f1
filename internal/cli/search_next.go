package cli

import (
	"path/filepath"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// suggestAfterSearch returns the commands to suggest after a search. For an incomplete search, that is the
// command to resume it.
func suggestAfterSearch(s *search.Series, typed commandLine, f *searchFlags, complete bool) []series.Next {
	last := s.Searches[len(s.Searches)-1]
	if s.BrokenDir != "" {
		return []series.Next{{Why: "Inspect the run that broke a guarantee", Command: shellCommand("report", s.BrokenDir)}}
	}
	if s.TooBusy() {
		return []series.Next{
			{Why: acceptNoise, Command: typed.withSets(compare.SetBusyMachine).formatAs("search")},
			{Why: "Or continue when the machine is less busy", Command: typed.withFlag("out", s.Dir).formatAs("search")},
		}
	}
	if !complete || len(last.Probes) == 0 {
		return []series.Next{{Why: "Continue the search", Command: typed.withFlag("out", s.Dir).formatAs("search")}}
	}
	if typed.profile == loader.Stdin { // standard input cannot be read again, but each run has a copy of the profile
		typed.profile = filepath.Join(s.Dir, last.Probes[0].Dir, result.FileProfile)
	}
	next := suggestFurtherSearch(last, typed, f)
	p := last.ProfileFor(last.First)
	canPlan := p.Broker == profile.BrokerRabbitMQ && !p.Service.Configured()
	if low, _ := last.Answer(); low > 0 && f.goal == forRate && canPlan {
		twice := new(search.Search).Clamp(2 * low) // only rounded, since --max-rate does not limit a plan
		args := []string{"plan", "--from", s.Dir, "--rate", plainNumber(twice)}
		for _, slo := range s.SLOs {
			if model.Predicts(slo.Path) { // a plan refuses the others
				args = append(args, "--slo", profile.WithShortNames(slo.Text))
			}
		}
		next = append(next, series.Next{Why: "Size the system for twice this rate, or for your own", Command: shellCommand(args...)})
	}
	if len(next) > 0 {
		return next
	}
	_, high := last.Answer()
	failed := max(0, slices.IndexFunc(last.Probes, func(p search.Probe) bool { return p.Value == high && !p.Holds }))
	probe := last.Probes[failed]
	return []series.Next{{Why: "Inspect the run at " + last.ValueText(probe.Value), Command: shellCommand("report", filepath.Join(s.Dir, probe.Dir))}}
}

// suggestFurtherSearch returns a search that may get further than this one, if there is any.
func suggestFurtherSearch(finished *search.Search, typed commandLine, f *searchFlags) []series.Next {
	low, high := finished.Answer()
	bottleneck, _ := finished.Bottleneck()
	var why string
	switch unbounded := result.Number(high) == nil; {
	case finished.NoRate() != nil: // the answer names the key, whose value only the user can choose
		return nil
	case finished.LongerRuns() > 0:
		why = "Test lower rates with longer runs"
		typed = typed.withSets("load.duration=" + finished.LongerRuns().String())
	case unbounded && f.goal == forOutage:
		why = "Test longer outages"
		typed = typed.withFlag("longest", (2 * f.longest).String())
	case unbounded && low == finished.Max: // only the user knows whether the broker may take more
		return nil
	case unbounded:
		why = "Test higher rates"
		typed = typed.withSets("load.rate=" + plainNumber(finished.Clamp(2*low)))
	case bottleneck != nil && len(bottleneck.Set) > 0:
		why = "Search again with the advised setting"
		typed = typed.withSets(bottleneck.Set...)
		if f.goal == forRate {
			typed = typed.withSets("load.rate=" + plainNumber(high))
		}
	default:
		return nil
	}
	return []series.Next{{Why: why, Command: typed.formatAs("search")}}
}
