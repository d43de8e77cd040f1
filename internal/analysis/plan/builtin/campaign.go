package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file plans a campaign: the backlog of a class, which the user has given with --set.

func classBacklogKey(i int) string { return fmt.Sprintf("load.classes.%d.backlog", i) }

// plannedLoad returns the load without the backlogs of the measured profile, and with a share of each campaign.
func plannedLoad(req *plan.Request, given *profile.Load, share float64) profile.Load {
	load := *given
	load.DropBacklogs()
	for i, c := range given.Classes {
		if req.SetByUser(classBacklogKey(i)) {
			load.Classes[i].Backlog = int64(math.Ceil(share * float64(c.Backlog)))
		}
	}
	return load
}

func campaignSize(load *profile.Load) float64 { return float64(load.TotalBacklog() - load.Backlog) }

func (m *model) hasCampaign() bool { return campaignSize(&m.profile.Load) > 0 }

// ofCampaign returns the model with the campaign's mix of classes, for formulas.
func (m *model) ofCampaign() *model {
	other := m.clone()
	load := &other.profile.Load
	load.Classes = slices.Clone(load.Classes)
	for i := range load.Classes {
		load.Classes[i].Share = float64(load.Classes[i].Backlog)
	}
	return other
}

// campaignRate returns the highest rate at which the campaign's messages can be handled.
func (m *model) campaignRate() float64 {
	campaign := m.ofCampaign()
	return campaign.attemptCapacity() / campaign.attemptRate(1)
}

// campaignSeconds returns how long the campaign takes at most, if it gets only the capacity that new messages leave. It is
// infinite if they leave none.
func (m *model) campaignSeconds() float64 {
	if !m.hasCampaign() {
		return 0
	}
	busy := m.attemptRate(m.profile.Load.Rate) / tightestOf(m.sharedBounds()).rate
	for _, q := range m.byQueue() {
		if q.hasCampaign() {
			busy = max(busy, q.utilisationAt(q.profile.Load.Rate))
		}
	}
	return campaignSize(&m.profile.Load) / m.campaignRate() / max(0, 1-busy)
}

// drainObjective returns the shortest time that an objective gives the backlog of a class, in seconds, or 0 if none does.
func drainObjective(req *plan.Request, class string) float64 {
	return req.LimitOn(result.ClassPath(class, plan.DrainPath))
}

// longestCampaign returns how old a message of a campaign may be at its first attempt: as old as its objective allows, or
// else as with these workers.
func longestCampaign(m *model) (longest time.Duration) {
	for _, c := range m.profile.Load.Classes {
		if c.Backlog > 0 {
			limit := cmp.Or(drainObjective(&m.req, c.Name), m.pessimisticCase().campaignSeconds())
			longest = max(longest, seconds(min(plan.Day.Seconds(), limit)))
		}
	}
	return longest
}

// workersForCampaign returns the fewest workers with which each campaign can meet its objective.
func workersForCampaign(m *model) (workers int) {
	for _, c := range m.profile.Load.Classes {
		limit := drainObjective(&m.req, c.Name)
		if limit == 0 || c.Backlog == 0 {
			continue
		}

		if m.outageStops(c.Name) && limit > m.req.Outage.Seconds() {
			limit -= m.req.Outage.Seconds()
		}

		alone := m.clone()
		alone.profile.Load.Classes = []profile.Class{c}

		// A drain may use the workers fully, so multiply by the MaxUtilisation that workersFor divides by.
		workers = max(workers, workersFor(alone, plan.MaxUtilisation*float64(c.Backlog)/limit))
	}

	return workers
}

// simulateOutageInCampaign returns the worse of two forecasts. An outage at the start of the campaign meets the most
// messages, and one at its end delays the last of them the longest.
func simulateOutageInCampaign(m *model, how simulator, events, runs float64) (*Forecast, error) {
	const roughEvents = plan.SearchEvents / 16
	const nearEnd = 0.98
	early, err := how.repeat(m.profile, m.calibration, events, runs)
	if err != nil || (len(findMisses(m, early)) > 0 && runs == 1) { // a search needs no second miss
		return early, err
	}

	p := *m.profile
	p.Faults = nil
	undisturbed, err := how.once(&p, m.calibration, 0, roughEvents)
	if err != nil {
		return nil, err
	}

	late := undisturbed
	for range 2 { // the rough end may be too late, and then the outage has missed the campaign
		p.Faults = []profile.Fault{outageFault(&m.req)}
		p.Faults[0].From = scaleDuration(late.campaignEnd(), nearEnd).Truncate(time.Second)
		if late, err = how.repeat(&p, m.calibration, events, runs); err != nil {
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

// earliestDrainText names the limit that keeps a backlog from draining in time although the workers could, and the
// earliest time that it allows. It returns "" if there is no such limit.
func earliestDrainText(m *model, e evidence) string {
	_, path := result.SplitClass(e.objective.Path)
	isOfBacklog := path == plan.DrainPath || (e.kind == slowDrain && m.req.Backlog > 0)
	if m.hasCampaign() {
		m = m.ofCampaign()
	}

	limit := m.tightestBound()
	if !isOfBacklog || math.IsInf(e.figure, 1) || limit == m.workerBound() {
		return ""
	}
	return fmt.Sprintf("the limit of %s is %s with any number of workers, so %s drains in %s at the earliest",
		limit.name, format.Rate(m.capacity()), cmp.Or(e.miss.class, "the backlog"), result.DurationText(e.figure))
}
