package workermodel

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file plans a campaign: the backlog of a class, which the user has given with --set.

// ClassBacklogKey returns the key of the backlog of the i-th class.
func ClassBacklogKey(i int) string { return fmt.Sprintf("load.classes.%d.backlog", i) }

// PlannedLoad returns the load without the backlogs of the measured profile, and with a share of each campaign.
func PlannedLoad(req *model.Scenario, given *profile.Load, share float64) profile.Load {
	load := *given
	load.DropBacklogs()
	for i, c := range given.Classes {
		if req.SetByUser(ClassBacklogKey(i)) {
			load.Classes[i].Backlog = int64(math.Ceil(share * float64(c.Backlog)))
		}
	}
	return load
}

// CampaignSize returns the messages in the backlogs of all classes.
func CampaignSize(load *profile.Load) float64 { return float64(load.TotalBacklog() - load.Backlog) }

// HasCampaign reports whether a class has a backlog.
func (m *Model) HasCampaign() bool { return CampaignSize(&m.Profile.Load) > 0 }

// OfCampaign returns the model with the campaign's mix of classes, for formulas.
func OfCampaign(m *Model) *Model {
	other := m.Clone()
	load := &other.Profile.Load
	load.Classes = slices.Clone(load.Classes)
	for i := range load.Classes {
		load.Classes[i].Share = float64(load.Classes[i].Backlog)
	}
	return other
}

// campaignRate returns the highest rate at which the campaign's messages can be handled.
func campaignRate(m *Model) float64 {
	campaign := OfCampaign(m)
	return campaign.AttemptCapacity() / campaign.AttemptRate(1)
}

// campaignSeconds returns how long the campaign takes at most, if it gets only the capacity that new messages leave. It is
// infinite if they leave none.
func campaignSeconds(m *Model) float64 {
	if !m.HasCampaign() {
		return 0
	}
	busy := m.AttemptRate(m.Profile.Load.Rate) / TightestOf(m.SharedBounds()).Rate
	for _, q := range m.ByQueue() {
		if q.HasCampaign() {
			busy = max(busy, q.UtilisationAt(q.Profile.Load.Rate))
		}
	}
	return CampaignSize(&m.Profile.Load) / campaignRate(m) / max(0, 1-busy)
}

// DrainObjective returns the shortest time that an objective gives the backlog of a class, in seconds, or 0 if none does.
func DrainObjective(req *model.Scenario, class string) float64 {
	return req.LimitOn(result.ClassPath(class, model.DrainPath))
}

// LongestCampaign returns how old a message of a campaign may be at its first attempt: as old as its objective allows, or
// else as with these workers.
func LongestCampaign(m *Model) (longest time.Duration) {
	for _, c := range m.Profile.Load.Classes {
		if c.Backlog > 0 {
			limit := cmp.Or(DrainObjective(&m.Scenario, c.Name), campaignSeconds(m.PessimisticCase()))
			longest = max(longest, model.Seconds(min(model.Day.Seconds(), limit)))
		}
	}
	return longest
}

// simulateOutageInCampaign returns the worse of two forecasts. An outage at the start of the campaign meets the most
// messages, and one at its end delays the last of them the longest.
func simulateOutageInCampaign(m *Model, how simulator, events, runs float64) (*Forecast, error) {
	const roughEvents = model.SearchEvents / 16
	const nearEnd = 0.98
	early, err := how.repeat(m.Profile, m.Calibration, events, runs)
	if err != nil || (countMisses(m, early) > 0 && runs == 1) { // a search needs no second miss
		return early, err
	}

	p := *m.Profile
	p.Faults = WithWorkerFault(&m.Scenario)
	undisturbed, err := how.once(&p, m.Calibration, 0, roughEvents)
	if err != nil {
		return nil, err
	}

	late := undisturbed
	for range 2 { // the rough end may be too late, and then the outage has missed the campaign
		p.Faults = WithWorkerFault(&m.Scenario, OutageFault(&m.Scenario))
		p.Faults[0].From = scaleDuration(late.campaignEnd(), nearEnd).Truncate(time.Second)
		if late, err = how.repeat(&p, m.Calibration, events, runs); err != nil {
			return nil, err
		}
		if late.campaignEnd() > p.Faults[0].From {
			break
		}
	}
	return slices.MaxFunc([]*Forecast{early, late}, m.compareSeverity), nil
}

// campaignEnd returns when the backlog of the last class had drained.
func (f *Forecast) campaignEnd() (end time.Duration) {
	for _, class := range f.FirstRun.Classes {
		end = max(end, class.Drained)
	}
	return end
}
